"""svc.configd: the repository, and manifests on their way into it."""
