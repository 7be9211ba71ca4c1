"""Sends what is to be told of incidents, in a process of its own: monitord begins it when something has happened."""
