"""The names under which the client judge counts the statements and figures that it excuses.

Each follows from an injected fault or command. docs/developer/virtual-time.md gives their time limits.
"""

LOST_REPORT = "lost report"
SUSPENSION = "suspension"
REQUESTED_STOP = "requested stop"
UNSEEN_DOWNTIME = "unseen downtime"
UNPROVEN_SERVICE = "unproven service"
AWAITED_CHECK = "awaited check"
SET_CLOCK = "set clock"
NO_SENDER = "no sender"
PLANNED_WAIT = "planned wait"
FAULTY_HOST = "faulty host"
LOST_VOTES = "lost votes"
FLAPPING = "flapping"
UNDETECTED_CUT = "undetected cut"
