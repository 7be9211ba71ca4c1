"""The host's zones and their brands."""
