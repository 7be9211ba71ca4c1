"""What zoneadmd sets up when a zone boots."""
