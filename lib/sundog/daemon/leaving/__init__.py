"""The end of a coordinator."""
