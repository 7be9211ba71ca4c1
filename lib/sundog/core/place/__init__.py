"""Placement of all groups at once: what starts where, what a failure would do, what would even out the load."""
