"""What the coordinator does with the verdicts of monitors, besides daemon/groups/watched.py."""
