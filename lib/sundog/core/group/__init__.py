"""Groups: where they run, how they move, and what their owner does."""
