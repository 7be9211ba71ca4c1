"""Recovery on this host: the restart budget, and the steps that follow a failed health check."""
