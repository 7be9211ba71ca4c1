"""A zone's files: its root, its boot environments, and the brand's operations on them."""
