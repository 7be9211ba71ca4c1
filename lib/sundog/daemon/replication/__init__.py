"""Connects the core with this host's replication service, and shares the state of replicas with the other nodes."""
