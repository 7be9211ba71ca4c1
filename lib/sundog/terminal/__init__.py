"""Renders the status and tables as text, for the command and for support bundles."""
