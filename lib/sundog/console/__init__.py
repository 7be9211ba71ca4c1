"""The web console: an API over the control sockets of clusters, and pages on it. No cluster function needs it."""
