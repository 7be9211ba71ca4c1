"""What the leader decides."""
