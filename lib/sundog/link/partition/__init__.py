"""A shared raw partition as vote holder and heartbeat path."""
