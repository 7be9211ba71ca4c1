"""Keeps this node's key on the disks of fence devices of type scsi, and acts when it is taken away.

A node that has come into the cluster claims the disks of all nodes, before anything starts here: no start method gets
a permit while a disk of this node's answers and has not its key. From then on it looks every 10 s.
"""

import asyncio
from typing import Callable, Collection, Mapping, Optional, Sequence, Union

from sundog.config.model import Cluster
from sundog.config.sections import scsi
from sundog.daemon.tasks import in_thread
from sundog.errors import NoThread, NotPermitted
from sundog.fence.parts.claim import BARRED, HELD, OPEN, Claim, Claimant, claim_all
from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.solaris.run import Run, run

LOOK_EACH_S = 10.0
#: A disk that waits for the key of another node is looked at sooner.
AGAIN_S = 1.0
#: For all disks together; a start method waits for its permit for 15 s, and for a look that is under way.
WITHIN_S = 5.0
#: Beside the states of a claim: the disk does not answer; it is not as it has to be.
SILENT = "silent"
FAILED = "failed"

Tell = Callable[[str, str, str], None]  # code, severity, text


class Reservations:
    """`lease`: when the lease of this boot ends, if it has its place in the cluster. `members`: who is in that.
    `running`: groups that are, or may be, active here. `condemn` ends the host now. `changed`: the disks are other than
    they were last. `leased_from`: when the heartbeat left that the lease answers."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        name: str,
        cluster: Callable[[], Cluster],
        lease: Callable[[], Optional[float]],
        leased_from: Callable[[], float],
        members: Callable[[], Collection[str]],
        running: Callable[[], Collection[str]],
        condemn: Callable[[], None],
        changed: Callable[[], None],
        tell: Tell,
        run: Run = run,
    ) -> None:
        self.loop = loop
        self.name = name
        self.cluster = cluster
        self.lease = lease
        self.members = members
        self.running = running
        self.condemn = condemn
        self.changed = changed
        self.tell = tell
        self.run = run
        self.leased_from = leased_from
        self._states: dict[str, tuple[str, str]] = {}  # disk -> how it is, and what was said of it
        self._writers: set[str] = set()  # groups that had their permit, or were found running
        self._keyed: set[str] = set()  # disks on which our key has been seen
        self._had_right = False
        self._renewals: list[tuple[float, "asyncio.Future[None]"]] = []
        self._condemned = False
        self._wake = asyncio.Event()
        self._one = asyncio.Lock()

    def adopt(self, groups: Collection[str]) -> None:
        """What ran here before the daemon started may write."""
        self._writers.update(groups)

    @property
    def right(self) -> bool:
        """Has this boot a lease, and its place in the cluster?"""
        until = self.lease()
        return until is not None and self.loop.time() < until

    def obstacles(self) -> list[str]:
        """What the last look found on this node's own disks that keeps every group from starting here."""
        refusing = {disk: text for disk, (state, text) in self._states.items() if state in (BARRED, FAILED)}
        own_disks = scsi.disks_of(self.cluster(), self.name) if refusing else ()
        return [refusing[disk] for disk in own_disks if disk in refusing]

    def follow(self, heard: bool = False) -> None:
        """Called before each step of the core: what has stopped writes no more, and a new right is used at once.

        `heard`: the step is about a frame. These are most, and stop nothing; they may bring the right.
        """
        if heard and self._had_right and not self._renewals:
            return
        if self._writers:
            self._writers.intersection_update(self.running())
        for since, renewed in self._renewals:
            if self.lease() is not None and self.leased_from() > since and not renewed.done():
                renewed.set_result(None)
        had = self._had_right
        self._had_right = self.right
        if self._had_right and not had:
            self._wake.set()

    async def keep(self) -> None:
        """Look at the disks for ever."""
        while True:
            disks = scsi.all_disks(self.cluster(), self.name)
            if disks and self.right:
                await self._look(disks)
            opens = any(state == OPEN for state, _ in self._states.values())
            try:
                await asyncio.wait_for(self._wake.wait(), AGAIN_S if opens and self.right else LOOK_EACH_S)
            except asyncio.TimeoutError:
                continue
            self._wake.clear()

    async def ready(self, group: str) -> bool:
        """See to it that this node's key is on its own disks before the group may write; was there anything to do?

        A disk that does not answer keeps nobody from starting: it may be half of a mirror. Nor does one that nobody
        has reserved; as long as one is not, it proves nothing of any node (scsi.py). Raises NotPermitted.
        """
        if group in self._writers:
            return False
        disks = scsi.disks_of(self.cluster(), self.name)
        found = await self._look(disks) if disks else {}
        wrong = [one.text for one in found.values() if one.state in (BARRED, FAILED)]
        if wrong:
            raise NotPermitted(f"group {group}: {'; '.join(wrong)}", "sundog fence test tells how the disks are")
        if any(one.put for one in found.values()):
            await self._renewed(group)
        self._writers.add(group)
        return bool(disks)

    async def _renewed(self, group: str) -> None:
        """Wait for a lease for what this node has said after its key was put there (rule 12). Raises NotPermitted.

        It may have been paused just before that, and barred meanwhile: the cluster has gone on without it then.
        """
        timing = self.cluster().timing
        renewal = (self.loop.time(), self.loop.create_future())
        self._renewals.append(renewal)
        try:
            await asyncio.wait_for(renewal[1], timing.timeout_s)
        except asyncio.TimeoutError:
            raise NotPermitted(
                f"group {group}: this node has had no new lease since its key is on the disks",
                "sundog status tells whether it hears the leader",
            ) from None
        finally:
            self._renewals.remove(renewal)

    async def _look(self, disks: Sequence[str]) -> dict[str, Claim]:
        """Claim the disks, and do what follows of what was found."""
        async with self._one:
            found = await self._claimed(disks)
        for disk, one in found.items():
            self._say(disk, one)
            if one.state in (HELD, OPEN):
                self._keyed.add(disk)
            elif one.state == BARRED and disk in self._keyed and self._writers and self.right:
                self._end(disk)
        return found

    async def _claimed(self, disks: Sequence[str]) -> dict[str, Claim]:
        name = self.cluster().name
        by = Claimant(
            name,
            scsi.key(name, self.name),
            {node: scsi.key(name, node) for node in self.members()},
            lambda: self.right and not self._writers,
            frozenset(self._keyed),
        )
        outcomes: Mapping[str, Union[Claim, FenceFailed]]
        try:
            outcomes = await in_thread(self.loop, lambda: claim_all(disks, by, WITHIN_S, self.run))
        except NoThread as error:
            outcomes = dict.fromkeys(disks, FenceFailed(error.what, error.remedy, error.said))
        return {
            disk: one if isinstance(one, Claim) else Claim(SILENT if isinstance(one, NoAnswer) else FAILED, str(one))
            for disk, one in outcomes.items()
        }

    def _say(self, disk: str, one: Claim) -> None:
        before = self._states.get(disk)
        self._states[disk] = (one.state, one.text)
        if self._states[disk] == before:
            return
        self.changed()
        if one.state == HELD:
            self.tell("SCSI-HELD", "notice", f"disk {disk} is reserved, and this node has its key there")
        elif one.state == OPEN:
            self.tell("SCSI-OPEN", "notice", one.text)
        else:
            self.tell("SCSI-KEYLESS", "warning", one.text)

    def _end(self, disk: str) -> None:
        """Another node has taken our key away, and may start what runs here: it cannot go on here."""
        self.condemn()
        if not self._condemned:
            self._condemned = True
            self.tell(
                "SCSI-BARRED",
                "error",
                f"the key of this node was taken off disk {disk}: it was fenced, and resets itself",
            )
