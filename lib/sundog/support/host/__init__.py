"""The checks behind `sundog check --here`. They change nothing on the host.

support/host/table.py lists Sundog's requirements for any host. support/host/outputs.py checks the output of the host's
commands, and support/host/system.py its settings. support/host/lacks.py finds missing prerequisites for a
configuration, and support/host/groups.py the groups that could not start here now.
"""
