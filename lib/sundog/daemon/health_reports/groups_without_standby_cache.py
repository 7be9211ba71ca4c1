"""Caches the list of groups without a standby, so that the leader's event loop does not compute it for every status.

In a large cluster whose nodes are full, the search takes a noticeable part of the lease. It is therefore repeated only
when one of its inputs has changed, and a slow search only after a pause.
"""

from collections.abc import Callable, Mapping

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.placement.constraints import NodeConditions
from sundog.health.core_evidence import groups_without_standby

#: A search that takes more CPU time than this is followed by a pause of so many times its duration, up to a limit.
_SLOW_S = 0.05
_PAUSE_FACTOR = 20
_MAX_PAUSE_S = 10.0


class StandbySearch:
    """`clock` is the event loop's clock, and `cpu_clock` measures the duration of the search."""

    def __init__(self, clock: Callable[[], float], cpu_clock: Callable[[], float]) -> None:
        self._clock = clock
        self._cpu_clock = cpu_clock
        self._inputs: tuple[object, ...] = ()
        self._result: Mapping[str, str] = {}
        self._paused_until = float("-inf")

    def find(self, cluster: Cluster, nodes: NodeConditions, ledger: Ledger) -> Mapping[str, str]:
        """Return the result of `groups_without_standby`, from the cache if possible."""
        inputs = cluster, ledger, nodes.down, nodes.not_ready, nodes.awaited, nodes.blocked_groups, nodes.lost_networks
        if self._clock() >= self._paused_until and inputs != self._inputs:
            began = self._cpu_clock()
            self._result = groups_without_standby(cluster, nodes, ledger)
            self._inputs = inputs
            took_s = self._cpu_clock() - began
            if took_s > _SLOW_S:
                self._paused_until = self._clock() + min(took_s * _PAUSE_FACTOR, _MAX_PAUSE_S)
        return self._result
