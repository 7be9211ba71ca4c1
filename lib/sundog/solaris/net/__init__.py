"""The host's datalinks, IP addresses and address conflicts."""
