"""The coordinator's support for the SMF methods of this host: permits, restart limits, suspensions and timeouts."""
