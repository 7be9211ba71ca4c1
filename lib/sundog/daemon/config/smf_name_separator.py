"""Chooses the separator that this node uses in the names of its SMF instances (fmris.py)."""

import contextlib
import os

from sundog import fmris
from sundog.config.install import write_atomically
from sundog.daemon.groups.state_machine_types import DISABLED, States

#: A file below /var/sundog. It preserves the dotted form while the node has no instances.
DOTTED_MARKER = "dotted-instances"


def instance_separator(states: States, var: str) -> str:
    """Return the separator of the existing instances. If both forms exist, return that of the instances in use."""
    marker = os.path.join(var, DOTTED_MARKER)
    resources = [fmri for fmri in states if fmri.startswith(fmris.RESOURCE_PREFIX)]
    if not resources:
        return fmris.DOT if os.path.exists(marker) else fmris.COMMA
    in_use = [fmri for fmri in resources if states[fmri].state != DISABLED or states[fmri].in_transition]
    dotted = any(fmris.separator_of(fmri) == fmris.DOT for fmri in in_use or resources)
    with contextlib.suppress(OSError):  # a full file system must not keep the coordinator from starting
        if dotted and not os.path.exists(marker):
            write_atomically(marker, b"")
        elif not dotted and os.path.exists(marker):
            os.unlink(marker)
    return fmris.DOT if dotted else fmris.COMMA
