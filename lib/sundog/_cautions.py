"""Adds to a remedy the harm that it does on a node that runs groups, or how to avoid that harm.

An operator types a remedy as it is printed. test/unit/test_harmful_remedies.py therefore rejects a text that names a
disruptive command, unless it passes through one of these functions or is listed with the reason why it needs none.
"""

from sundog.messages import msg


def after_drain(remedy: str) -> str:
    return msg("{remedy}; if that host runs groups, drain it first with 'sundog node drain'", remedy=remedy)


def with_orderly_reboot(remedy: str) -> str:
    """reboot(8) bypasses SMF, so the node would neither stop its groups nor pass its vote on."""
    return msg("{remedy}; in a cluster, drain the node first, and reboot it with 'init 6'", remedy=remedy)


def stopping_groups(remedy: str) -> str:
    return msg("{remedy}; this stops every group that runs there", remedy=remedy)


def interrupting_users(remedy: str) -> str:
    return msg("{remedy}; this interrupts everything that uses it", remedy=remedy)


def costing_a_vote(remedy: str) -> str:
    return msg("{remedy}; a cluster that needs this device's vote for quorum then stops all groups", remedy=remedy)


def forcing_a_stop(remedy: str) -> str:
    return msg("{remedy}; a forced stop ends blocking processes, and may reset the host", remedy=remedy)
