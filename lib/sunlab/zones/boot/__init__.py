"""The setup that zoneadmd does when a zone boots."""
