"""Adapters for the commands and facilities of Solaris and illumos."""
