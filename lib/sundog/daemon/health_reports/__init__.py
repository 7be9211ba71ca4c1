"""Gathers this node's evidence for the health model (sundog/health), and exchanges it with the other nodes."""
