"""Carries requests to the leader, from other nodes, and to child processes."""
