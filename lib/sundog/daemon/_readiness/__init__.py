"""Keeps this node's findings on whether each group could start here."""
