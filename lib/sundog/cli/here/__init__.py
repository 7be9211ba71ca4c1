"""`sundog check --here`: this host, looked at without changing anything.

table.py: what Sundog assumes of any host, by outputs.py (its commands) and system.py (itself).
lacks.py: what it lacks to be a node of the cluster that a configuration describes; groups.py: which groups of that
could not come to it now. configuration.py: its cluster.yaml, for other commands.
"""
