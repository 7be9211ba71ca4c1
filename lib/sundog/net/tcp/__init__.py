"""Authenticated TCP connections between hosts."""
