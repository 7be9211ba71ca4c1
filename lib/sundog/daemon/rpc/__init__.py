"""Carries requests to the leader, and from other nodes."""
