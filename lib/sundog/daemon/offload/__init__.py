"""Runs slow work of the coordinator in child processes, so that it cannot delay heartbeats."""
