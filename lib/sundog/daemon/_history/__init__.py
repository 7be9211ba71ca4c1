"""Stores the cluster history, and records this node's observations in it."""
