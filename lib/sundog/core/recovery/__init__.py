"""Recovery from failed health checks: local restarts, the restart limit, failure records and host monitors."""
