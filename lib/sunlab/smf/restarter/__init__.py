"""svc.startd's state machine, and the execution of methods."""
