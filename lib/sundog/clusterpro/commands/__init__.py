"""CLUSTERPRO's commands, as clients of the control socket (docs/reference/clusterpro-commands.md).

Each module named clp* is one command. Scripts call them often, so they import no library and no part of the daemon.
"""
