"""svc.configd: the repository and the import of manifests."""
