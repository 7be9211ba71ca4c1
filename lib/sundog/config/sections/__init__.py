"""The sections of cluster.yaml: the shape of each, its checks, and the model that is read from it."""
