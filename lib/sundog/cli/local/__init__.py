"""Access to this host's cluster.yaml, for the commands that read or change it."""
