"""The coordinator, sundogd: feeds events to the core and carries out its effects."""
