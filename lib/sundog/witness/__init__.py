"""sundogd --witness: a vote on a third host."""
