"""The host's data links, addresses and neighbours."""
