"""Since when nodes and groups are as they are: kept for the operator, nothing is decided by it."""
