"""The web console: an HTTP API over the control sockets of clusters, and a web page. The cluster works without it."""
