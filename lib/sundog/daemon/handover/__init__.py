"""Hands over a node's groups and vote when its coordinator shuts down. daemon/shutdown.py drives these steps."""
