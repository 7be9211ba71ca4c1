"""What the monitors are to look at, and what the coordinator does with their verdicts."""
