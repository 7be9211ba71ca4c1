"""zonecfg(8): its language, checks and output."""
