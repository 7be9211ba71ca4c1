"""Writes the journal of a coordinator or a console. incident/ reads journals."""
