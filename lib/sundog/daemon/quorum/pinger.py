"""Pings the targets of the ping tie-breaker (rule 9) at each heartbeat, and floating addresses while the peer is
silent.

Times are seconds on the loop's clock. Memory use is bounded: a few rounds, and one time for each address.
"""

import asyncio
import ipaddress
from collections.abc import Callable, Iterable, Mapping

from sundog.config.fields import Cidr
from sundog.config.model import Cluster, PingArbiter
from sundog.control.replies.status import ArbiterStatus
from sundog.core.messages.events import PingTargetsReached
from sundog.messages import join, msg, strerror
from sundog.net.echo import EchoSockets

_ROUNDS = 8  # rounds whose replies still count
_ANSWERED_BEATS = 5  # an address counts as responding for this many heartbeat intervals after its last reply

LogFunction = Callable[[str, str, str], None]  # code, severity, text


def floating_addresses(cluster: Cluster) -> dict[str, str]:
    """Return the group of each floating address."""
    return {
        value.address: group.name
        for group in cluster.groups.values()
        for resource in group.resources
        for site in resource.site_params or ("",)
        for value in resource.at_site(site).param_values
        if isinstance(value, Cidr)
    }


class Pinger:
    """`silent` returns whether the other node is silent, and `here` returns the groups that are active on this node.

    `locate` returns the tie-breaker, which may vote although the configuration no longer has it.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        cluster: Cluster,
        submit: Callable[[PingTargetsReached], None],
        log: LogFunction,
        silent: Callable[[], bool],
        here: Callable[[], Iterable[str]],
        locate: Callable[[], PingArbiter | None],
    ) -> None:
        self._locate = locate
        self.loop = loop
        self.submit = submit
        self.log = log
        self._silent = silent
        self._here = here
        self.replied_at: dict[str, float] = {}  # by address: time of its last reply
        self.reached_at: float | None = None  # the newest round that reached enough targets
        self._echo = EchoSockets(loop, self._handle_reply)
        self._sequence = 0
        self._rounds: dict[int, tuple[float, set[str]]] = {}  # by sequence: start time, and the targets that replied
        self._timer: asyncio.TimerHandle | None = None
        self._since = loop.time()
        self._lost = False
        self._last_error = ""
        self.cluster: Cluster = cluster
        self._addresses = floating_addresses(cluster)

    def configure(self, cluster: Cluster) -> None:
        """Follow a change of the configuration or the ledger."""
        if cluster is not self.cluster:
            self.cluster = cluster
            self._addresses = floating_addresses(cluster)
        self.start()

    def start(self) -> None:
        if self._timer is None and self._locate() is not None:
            self._since = self.loop.time()
            self._send_round()

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._echo.close()

    # ---- sending

    def _send_round(self) -> None:
        arbiter = self._locate()
        if arbiter is None:
            self._timer = None
            self.reached_at = None
            self._lost = False
            return
        self._timer = self.loop.call_later(self.cluster.timing.beat_s, self._send_round)
        self._sequence = (self._sequence + 1) & 0xFFFF
        self._rounds[self._sequence] = (self.loop.time(), set())
        if len(self._rounds) > _ROUNDS:
            del self._rounds[next(iter(self._rounds))]
        probed: list[str] = []
        if self._silent():
            here = set(self._here())
            probed = [address for address, group in self._addresses.items() if group not in here]
        for address in (*arbiter.targets, *probed):
            self._send(address)
        self._log_reachability()

    def _send(self, address: str) -> None:
        try:
            self._echo.send(address, self._sequence)
        except OSError as error:
            if str(error) != self._last_error:
                self._last_error = str(error)
                self.log(
                    "ARBITER-NO-SOCKET",
                    "error",
                    msg("cannot open a socket to reach the ping targets: {error}", error=strerror(error)),
                )

    def _log_reachability(self) -> None:
        """Log when the targets are lost, and when they are back."""
        reached = self._since if self.reached_at is None else self.reached_at
        lost = self.loop.time() - reached > self.cluster.timing.timeout_s
        if lost != self._lost:
            self._lost = lost
            if lost:
                self.log(
                    "TARGETS-LOST",
                    "warning",
                    msg(
                        "too few ping targets answer ({targets}): if the other node is lost now, this node "
                        "resets itself",
                        targets=self.describe_targets(),
                    ),
                )
            else:
                self.log(
                    "TARGETS-REACHED",
                    "notice",
                    msg("the ping targets answer again: {targets}", targets=self.describe_targets()),
                )

    # ---- receiving

    def _handle_reply(self, address: str, sequence: int) -> None:
        arbiter = self._locate()
        ping_round = self._rounds.get(sequence)
        if arbiter is None or ping_round is None:
            return
        began_at, answered = ping_round
        self.replied_at[address] = self.loop.time()
        targets = {str(ipaddress.ip_address(target)) for target in arbiter.targets}
        if address not in targets or address in answered:
            return
        answered.add(address)
        if len(answered) == arbiter.threshold:
            self.reached_at = began_at
            self.submit(PingTargetsReached(began_at, self.responding_groups()))

    # ---- results

    def responding_groups(self) -> Mapping[str, str]:
        """Return, for each group that is not active here, its floating address if that has replied recently."""
        here = set(self._here())
        since = self.loop.time() - _ANSWERED_BEATS * self.cluster.timing.beat_s
        return {
            group: address
            for address, group in self._addresses.items()
            if group not in here and self.replied_at.get(str(ipaddress.ip_address(address)), float("-inf")) >= since
        }

    def describe_targets(self) -> str:
        return join(
            ", ",
            (
                msg("{host} answers", host=target) if state["answers"] else msg("{host} is silent", host=target)
                for target, state in self.state().get("targets", {}).items()
            ),
        )

    def state(self) -> ArbiterStatus:
        """Return the state for the status. Ages are in seconds, and None means that the target has never replied."""
        now = self.loop.time()
        arbiter = self._locate()
        timeout_s = self.cluster.timing.timeout_s
        if arbiter is None:
            return {}
        ages = {
            target: None if at is None else round(now - at, 3)
            for target, at in (
                (target, self.replied_at.get(str(ipaddress.ip_address(target)))) for target in arbiter.targets
            )
        }
        return {
            "threshold": arbiter.threshold,
            "reached": not self._lost and self.reached_at is not None,
            "targets": {
                target: {"answers": age is not None and age <= timeout_s, "answered_s": age}
                for target, age in ages.items()
            },
        }
