"""The coordinator's side of health checks: tells monitord what to check, and handles the results."""
