"""Runs the commands that operators supply: their variables, and the scripts that the configuration distributes."""
