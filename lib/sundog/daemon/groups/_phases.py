"""The phases of a group on this node."""

#: The phases of a group without an operation. HELD: resources may be active although the group is not online.
IDLE = "idle"
HELD = "held"
ACTIVE = "active"

ACTIVATING = "activating"
DEACTIVATING = "deactivating"
#: A resource and its dependents are stopping.
RESTARTING = "restarting"
#: Some resources are stopped for a configuration change, and the others keep running.
PAUSED = "paused"
#: The stopped resources are starting again: in a restart, after a change, or after an aborted stop.
RETURNING = "returning"
