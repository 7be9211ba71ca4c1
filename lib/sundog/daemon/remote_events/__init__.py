"""Named events between clusters (`cluster_links`), which are delivered at least once and carried out once."""
