"""A zone's files: root, boot environments, and what its brand does to them."""
