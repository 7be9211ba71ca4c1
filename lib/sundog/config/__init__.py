"""Reads, validates, compares and edits cluster.yaml."""
