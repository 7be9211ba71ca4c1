"""Self-protection of this host: the link to failfast, host health checks, and the final log lines before a reset."""
