"""The coordinator's control socket: what can be asked there, and how it is asked."""
