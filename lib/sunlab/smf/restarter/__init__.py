"""svc.startd's decisions, and the methods that it runs."""
