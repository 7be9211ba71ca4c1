"""Who belongs to the cluster, who is heard, and whom a node follows."""
