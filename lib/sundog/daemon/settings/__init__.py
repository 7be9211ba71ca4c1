"""The configuration in force, and the next one on its way."""
