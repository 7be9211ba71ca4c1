"""Refuses a configuration that a member with an earlier version of Sundog could not read.

The schema declares the format of each setting, and the parser collects them in `Cluster.setting_formats`.
"""

from sundog.config.model import Cluster
from sundog.core.ledger._features import is_newest, supports
from sundog.core.ledger.ledger import Ledger
from sundog.errors import ConfigProblem
from sundog.messages import msg

_REMEDY = msg(
    "start or upgrade the nodes that 'sundog log' names under FORMAT-WAITS; just after a start, wait a few seconds"
)


def check_readable_by_all_nodes(new: Cluster, ledger: Ledger, active: Cluster | None = None) -> None:
    """Raise ConfigProblem if a member may run an earlier version, which would refuse the configuration.

    A setting that the `active` configuration has is accepted. `sundog init` may write one, and the format of a new
    cluster stays low until its last node has started.
    """
    if is_newest(ledger.format):
        return
    in_use = active.setting_formats if active else {}
    for setting, since in new.setting_formats.items():
        if not supports(ledger.format, since) and setting not in in_use:
            raise ConfigProblem(
                msg("{key}: not every node is known to run a version that has this", key=setting), _REMEDY
            )
