"""Measures the downtime of the groups on this node, and explains it."""
