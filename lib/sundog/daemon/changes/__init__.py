"""Planned changes: what one will do, what each host says to it, and the restarts that it needs."""
