"""The groups of this host, carried through SMF."""
