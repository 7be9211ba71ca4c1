"""Blocking TLS connections between the replication services of two nodes, authenticated by the cluster key."""
