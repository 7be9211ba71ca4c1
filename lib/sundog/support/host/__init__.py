"""The checks behind `sundog check --here`. They change nothing on the host.

support/host/requirements.py lists Sundog's requirements for any host. support/host/command_checks.py checks the output
of the host's
commands, and support/host/system_checks.py its settings. support/host/prerequisites.py finds missing prerequisites for
a configuration, and support/host/group_readiness.py the groups that could not start here now.
"""
