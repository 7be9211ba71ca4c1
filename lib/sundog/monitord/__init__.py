"""sundog-monitord: runs the health checks of this node and reports their results."""
