"""Builds the status of the cluster, its voters and its links, as plain values for JSON."""
