"""The owner's side of a group: starts and stops, permits, the failfast deadline, and exclusive resources."""
