"""Finds out whether clients can reach this node in the networks of its groups."""
