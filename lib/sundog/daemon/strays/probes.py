"""Runs operators' probe commands where their resources are stopped, and collects the facts that trust.py needs."""

import asyncio
import contextlib
from functools import partial
from typing import Any, Iterable, Optional

from sundog.config.model import Group, Resource
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.groups.host import Surroundings
from sundog.daemon.groups.track import ACTIVE
from sundog.daemon.strays.trust import LOCAL, ProbeTrust, names_floating_address, only_tests_a_file, probe_key
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.peers import Peers
from sundog.resource.parts.activity import probe_command

_AT_ONCE = 8
_EXCHANGE_AGAIN_S = 60.0
_SPARE_S = 5.0
_SAVED_WITHIN_S = 1.0
UNTRUSTED = (
    "its probe says yes on a node where it is stopped, so Sundog cannot use it to find a second copy or to "
    "confirm a stop; make the probe ask only its own host, or set 'watch: {standby: off}'"
)
LINGERS = (
    "its probe still says yes on this node after the resource has ended, perhaps because of a file that was "
    "left behind, so Sundog ignores it here until it says no; make sure that the server has ended, and make "
    "the probe ask the server itself"
)


class StandbyProbes:
    def __init__(self, daemon: Coordinator, host: Surroundings, peers: Peers, path: str) -> None:
        self._daemon = daemon
        self._host = host
        self._peers = peers
        self.trust = ProbeTrust(path)
        self._running = asyncio.Semaphore(_AT_ONCE)
        self._exchanging = asyncio.Lock()
        self._comparing: set[str] = set()
        self._exchanged: dict[str, tuple[int, frozenset[str], float]] = {}  # epoch, facts, when
        self._warned: set[str] = set()
        self._saving = asyncio.Lock()
        self._ended_suspended: set[str] = set()  # since their last start

    def is_trusted(self, group: str, one: Resource) -> bool:
        """Would a yes on this host count now?"""
        key = probe_key(group, one)
        return (
            bool(probe_command(one))
            and self.trust.is_trusted(key, self._is_alone(group))
            and not self.trust.lingers(key)
        )

    def is_proven(self, group: str, one: Resource) -> bool:
        """Does a yes count wherever the group is?"""
        return self.trust.is_trusted(probe_key(group, one), False)

    def is_suspect(self, group: str, one: Resource) -> bool:
        return bool(probe_command(one)) and self.trust.is_suspect(probe_key(group, one))

    def is_settled(self, group: str, one: Resource) -> bool:
        """Is there nothing more to learn about the probe for now?"""
        key = probe_key(group, one)
        return LOCAL in self.trust.facts(key) or self.trust.is_suspect(key)

    def untrusted(self, group: Group) -> list[str]:
        """Return the resources whose probes an operator should be warned of."""
        return [one.name for one in group.resources if self.is_suspect(group.name, one)]

    async def run(self, one: Resource) -> Optional[bool]:
        """Run the probe now. None: it cannot tell."""
        with contextlib.suppress(SundogError):
            says_yes: Optional[bool] = await in_thread(self._daemon.loop, partial(self._host.run_probe, one))
            return says_yes
        return None

    async def run_in_turn(self, one: Resource) -> Optional[bool]:
        async with self._running:
            return await self.run(one)

    def judge(self, group: str, one: Resource, says_yes: bool) -> Optional[bool]:
        """Take an answer from this host, where the resource is stopped. Return whether it runs; None: not known."""
        key = probe_key(group, one)
        daemon = self._daemon
        if says_yes and daemon.node.leader is None and not self.trust.is_trusted(key, False):
            return None  # without a leader the ledger may be too old to say where the group runs
        has_failed = any(failure.node == daemon.name for failure in self._entry(group).failures)
        runs = self.trust.record_answer(key, says_yes, self._is_alone(group), has_failed)
        if says_yes and not runs:
            self._warn(group, one)
        if key not in self._comparing and self._entry(group).state == ONLINE and not self._is_alone(group):
            self._comparing.add(key)
            daemon.begin(self._compare_with_owner(group, one, says_yes))
        return runs

    def judge_after_end(self, group: str, one: Resource, says_yes: Optional[bool], gentle: bool = False) -> bool:
        """Take a trusted probe's answer after the cluster's own copy has ended. Return whether another one runs."""
        key = probe_key(group, one)
        if says_yes is False:
            self.trust.record_no(key, gentle)
        runs = bool(says_yes) and self.trust.record_yes(key)
        if says_yes and not runs:
            self._warn(group, one)
        return runs

    async def record_start(self, group: str, one: Resource) -> None:
        """The record is to be on disk before the server leaves a file there, but a slow disk holds up no start."""
        key = probe_key(group, one)
        self._ended_suspended.discard(key)
        self.trust.record_start(key)
        await asyncio.wait([self._daemon.loop.create_task(self.save())], timeout=_SAVED_WITHIN_S)

    def notice_suspended_ends(self) -> None:
        """Find the resources that have stopped during a suspension, and probe each once."""
        for group, track in self._daemon.execution.tracks.items():
            for one in track.group.resources if track.starts.suspended else ():
                key = probe_key(group, one)
                if probe_command(one) and key not in self._ended_suspended and track.is_down_suspended(one.name):
                    self._ended_suspended.add(key)
                    self.trust.record_suspended_end(key, only_tests_a_file(one))
                    self._daemon.begin(self._probe_suspended(key, one))

    async def save(self) -> None:
        async with self._saving:
            unsaved = self.trust.take_unsaved()
            if unsaved:
                with contextlib.suppress(SundogError):
                    await in_thread(self._daemon.loop, partial(self.trust.save, unsaved))

    async def _probe_suspended(self, key: str, one: Resource) -> None:
        if await self.run(one) is False and key in self._ended_suspended:
            self.trust.record_no(key)

    def _warn(self, group: str, one: Resource) -> None:
        key = probe_key(group, one)
        if key not in self._warned:
            self._warned.add(key)
            text = LINGERS if self.trust.lingers(key) else UNTRUSTED
            self._daemon.tell("PROBE-UNTRUSTED", "warning", f"{one.name} of group {group}: {text}", group)

    async def answer_standby(self, group: str, key: str, facts: Iterable[str], run: bool) -> dict[str, Any]:
        """Exchange facts with a standby and, if it asks, run the probe here as the owner."""
        configured = self._daemon.settlement.cluster.groups.get(group)
        one = (
            next((one for one in configured.resources if probe_command(one) and probe_key(group, one) == key), None)
            if configured
            else None
        )
        if one is None:
            return {"facts": [], "online": False}
        self.trust.learn(key, facts)
        online = run and self._is_online_here(group) and bool(await self.run(one)) and self._is_online_here(group)
        return {"facts": sorted(self.trust.facts(key)), "online": online}

    async def _compare_with_owner(self, group: str, one: Resource, said_yes: bool) -> None:
        key = probe_key(group, one)
        entry = self._entry(group)
        now = self._daemon.loop.time()
        try:
            async with self._exchanging:
                if not said_yes and LOCAL not in self.trust.facts(key) and await self._differs(group, one, entry):
                    self.trust.learn(key, {LOCAL})
                epoch, facts, at = self._exchanged.get(key, (0, frozenset(), now))
                is_due = now >= at + _EXCHANGE_AGAIN_S and not self.trust.is_trusted(key, False)
                if is_due or (epoch, facts) != (entry.epoch, self.trust.facts(key)):
                    await self._ask_owner(group, one, entry, run=False)
        except SundogError:
            pass  # the owner is away or of an earlier version: the next check tries again
        finally:
            self._comparing.discard(key)

    async def _differs(self, group: str, one: Resource, entry: GroupEntry) -> bool:
        """Does the probe say no here between two yeses on the owner, while nothing else explains that?"""
        daemon = self._daemon
        links = daemon.node.link_states(daemon.loop.time(), entry.owner or "")
        if {"lost", "down"} & set(links.values()) or names_floating_address(daemon.settlement.cluster, one):
            return False
        return (
            await self._ask_owner(group, one, entry, run=True)
            and await self.run(one) is False
            and await self._ask_owner(group, one, entry, run=True)
            and self._entry(group).epoch == entry.epoch
        )

    async def _ask_owner(self, group: str, one: Resource, entry: GroupEntry, run: bool) -> bool:
        """Exchange facts. Return whether the probe was run there and said yes. Raises SundogError."""
        key = probe_key(group, one)
        request = {
            "op": "probe-facts",
            "group": group,
            "probe": key,
            "facts": sorted(self.trust.facts(key)),
            "run": run,
        }
        answer = await self._peers.ask(entry.owner or "", request, one.watch.within_s * run + _SPARE_S)
        self.trust.learn(key, answer["facts"])
        self._exchanged[key] = (entry.epoch, frozenset(answer["facts"]), self._daemon.loop.time())
        return answer["online"] is True

    def _entry(self, group: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(group, NEW)

    def _is_alone(self, group: str) -> bool:
        entry = self._entry(group)
        return entry.state == OFFLINE or entry.is_with(self._daemon.name, self._daemon.boot.boot_id)

    def _is_online_here(self, group: str) -> bool:
        track = self._daemon.execution.tracks.get(group)
        return track is not None and track.phase == ACTIVE
