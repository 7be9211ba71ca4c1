"""The lab's imitation of SMF: the repository, the restarter and their commands."""
