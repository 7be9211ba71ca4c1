"""Keeps this node's key on the disks of `scsi` fence devices, and resets the host if the key is removed.

A node that has joined the cluster claims the disks of all nodes before any group starts on it. No start method gets a
permit while one of this node's disks responds but lacks its key. After that the node checks the disks every 10 s.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence

from sundog.config.model import Cluster
from sundog.config.sections import scsi_fencing
from sundog.daemon.tasks import in_thread
from sundog.errors import NoThread, NotPermitted
from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.fence.parts.scsi_registration import BARRED, HELD, OPEN, DiskRegistration, Registrant, register_on_disks
from sundog.messages import join, msg
from sundog.system.run import Run, run

CHECK_INTERVAL_S = 10.0
#: A disk that waits for the key of another node is checked sooner.
RECHECK_S = 1.0
#: For all disks together. A start method waits 15 s for its permit, which must also cover a check that is under way.
CLAIM_TIMEOUT_S = 5.0
#: Two more states besides those of a claim: the disk does not respond, or the claim has failed.
SILENT = "silent"
FAILED = "failed"

LogFunction = Callable[[str, str, str], None]  # code, severity, text


class ScsiReservations:
    """Claims and checks the disks.

    `lease` returns when this boot's lease expires, or None if the node has not joined. `leased_from` returns the send
    time of the heartbeat that the lease answers. `members` returns the cluster's members, and `running` the groups that
    are or may be active here. `reset_host` resets the host at once. `changed` is called when the state of a disk
    changes.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        name: str,
        cluster: Callable[[], Cluster],
        lease: Callable[[], float | None],
        leased_from: Callable[[], float],
        members: Callable[[], Collection[str]],
        running: Callable[[], Collection[str]],
        condemn: Callable[[], None],
        changed: Callable[[], None],
        tell: LogFunction,
        run: Run = run,
    ) -> None:
        self.loop = loop
        self.name = name
        self.cluster = cluster
        self.lease = lease
        self.members = members
        self.running = running
        self.reset_host = condemn
        self.on_change = changed
        self.log = tell
        self.run = run
        self.leased_from = leased_from
        self._states: dict[str, tuple[str, str]] = {}  # disk -> state and message
        self._writers: set[str] = set()  # groups that have received their permit, or were found running
        self._registered: set[str] = set()  # disks on which this node's key has been seen
        self._had_lease = False
        self._renewals: list[tuple[float, asyncio.Future[None]]] = []
        self._reset_logged = False
        self._wake = asyncio.Event()
        self._claim_lock = asyncio.Lock()

    def adopt(self, groups: Collection[str]) -> None:
        """Allow writes by the groups that were running before the daemon started."""
        self._writers.update(groups)

    @property
    def has_lease(self) -> bool:
        """Whether this boot has joined the cluster and has a valid lease."""
        until = self.lease()
        return until is not None and self.loop.time() < until

    def start_problems(self) -> list[str]:
        """Return the problems of this node's own disks, as of the last check, that keep every group from
        starting here.
        """
        refusing = {disk: text for disk, (state, text) in self._states.items() if state in (BARRED, FAILED)}
        own_disks = scsi_fencing.disks_to_register(self.cluster(), self.name) if refusing else ()
        return [refusing[disk] for disk in own_disks if disk in refusing]

    def before_step(self, heard: bool = False) -> None:
        """Forget the groups that have stopped, and check the disks at once on a new lease. Call before each step of the
        core.

        `heard` is true if the step handles a frame. Most steps do. They stop no group, but may bring a lease.
        """
        if heard and self._had_lease and not self._renewals:
            return
        if self._writers:
            self._writers.intersection_update(self.running())
        for since, renewed in self._renewals:
            if self.lease() is not None and self.leased_from() > since and not renewed.done():
                renewed.set_result(None)
        had_lease = self._had_lease
        self._had_lease = self.has_lease
        if self._had_lease and not had_lease:
            self._wake.set()

    async def check_now(self) -> None:
        disks = scsi_fencing.all_fence_disks(self.cluster(), self.name)
        if disks and self.has_lease:
            await self._check_disks(disks)

    async def check_periodically(self) -> None:
        """Check the disks until the task is cancelled."""
        while True:
            await self.check_now()
            has_open_disk = any(state == OPEN for state, _ in self._states.values())
            try:
                await asyncio.wait_for(
                    self._wake.wait(), RECHECK_S if has_open_disk and self.has_lease else CHECK_INTERVAL_S
                )
            except TimeoutError:
                continue
            self._wake.clear()

    async def ensure_registered(self, group: str) -> bool:
        """Ensure that this node's key is on its own disks before the group may write. Return whether any disk was
        checked.

        A disk that does not respond blocks no start, because it may be half of a mirror. Neither does a disk that no
        node has reserved; such a disk proves nothing about any node (fence/scsi.py). Raises NotPermitted.
        """
        if group in self._writers:
            return False
        disks = scsi_fencing.disks_to_register(self.cluster(), self.name)
        claims = await self._check_disks(disks) if disks else {}
        problems = [claim.text for claim in claims.values() if claim.state in (BARRED, FAILED)]
        if problems:
            raise NotPermitted(
                msg("group {group}: {problems}", group=group, problems=join("; ", problems)),
                msg("run 'sundog fence test' to see the state of the disks"),
            )
        if any(claim.is_new for claim in claims.values()):
            await self._wait_for_renewal(group)
        self._writers.add(group)
        return bool(disks)

    async def _wait_for_renewal(self, group: str) -> None:
        """Wait for a lease that answers a heartbeat sent after the key was registered (rule 12). Raises NotPermitted.

        The node may have been paused just before it registered, and fenced in the meantime. The cluster has then
        continued without it.
        """
        timing = self.cluster().timing
        renewal = (self.loop.time(), self.loop.create_future())
        self._renewals.append(renewal)
        try:
            await asyncio.wait_for(renewal[1], timing.timeout_s)
        except TimeoutError:
            raise NotPermitted(
                msg(
                    "group {group}: this node's lease has not been renewed since it registered its key on the disks",
                    group=group,
                ),
                msg("run 'sundog status' to see whether it reaches the leader"),
            ) from None
        finally:
            self._renewals.remove(renewal)

    async def _check_disks(self, disks: Sequence[str]) -> dict[str, DiskRegistration]:
        """Claim the disks, log changes, and reset the host if it was fenced. Return the claims by disk."""
        async with self._claim_lock:
            claims = await self._claim_disks(disks)
        for disk, claim in claims.items():
            self._record_state(disk, claim)
            if claim.state in (HELD, OPEN):
                self._registered.add(disk)
            elif claim.state == BARRED and disk in self._registered and self._writers and self.has_lease:
                self._reset_fenced_host(disk)
        return claims

    async def _claim_disks(self, disks: Sequence[str]) -> dict[str, DiskRegistration]:
        name = self.cluster().name
        claimant = Registrant(
            name,
            scsi_fencing.reservation_key(name, self.name),
            {
                node: scsi_fencing.reservation_key(name, node)
                for node in self.members()
                if scsi_fencing.shares_fence_disks(self.cluster(), self.name, node)
            },
            lambda: self.has_lease and not self._writers,
            frozenset(self._registered),
        )
        outcomes: Mapping[str, DiskRegistration | FenceFailed]
        try:
            outcomes = await in_thread(self.loop, lambda: register_on_disks(disks, claimant, CLAIM_TIMEOUT_S, self.run))
        except NoThread as error:
            outcomes = dict.fromkeys(disks, FenceFailed(error.what, error.remedy, error.said))
        claims = {}
        for disk, outcome in outcomes.items():
            if isinstance(outcome, DiskRegistration):
                claims[disk] = outcome
            else:
                claims[disk] = DiskRegistration(SILENT if isinstance(outcome, NoAnswer) else FAILED, str(outcome))
        return claims

    def _record_state(self, disk: str, claim: DiskRegistration) -> None:
        before = self._states.get(disk)
        self._states[disk] = (claim.state, claim.text)
        if self._states[disk] == before:
            return
        self.on_change()
        if claim.state == HELD:
            self.log(
                "SCSI-HELD",
                "notice",
                msg("disk {disk} is reserved, and this node's key is registered on it", disk=disk),
            )
        elif claim.state == OPEN:
            self.log("SCSI-OPEN", "notice", claim.text)
        else:
            self.log("SCSI-KEYLESS", "warning", claim.text)

    def _reset_fenced_host(self, disk: str) -> None:
        """Reset this host. Another node has removed its key, and may start the groups that run here."""
        self.reset_host()
        if not self._reset_logged:
            self._reset_logged = True
            self.log(
                "SCSI-BARRED",
                "error",
                msg("this node's key was removed from disk {disk}: the node was fenced, and resets itself", disk=disk),
            )
