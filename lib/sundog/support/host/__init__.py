"""The checks behind `sundog check --here`. They change nothing on the host.

table.py lists what Sundog assumes of any host; outputs.py checks the output of its commands, and system.py its
settings. lacks.py finds missing prerequisites for a configuration, and groups.py the groups that could not start here
now.
"""
