"""Cluster links: named events between clusters, delivered at least once and carried out once."""
