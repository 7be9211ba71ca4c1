"""Pools that are mirrored over two arrays, the coordinator's check of their devices, and invariant D1.

The owner writes all the time, so a half lacks acknowledged writes as soon as the pool is imported without it. Both the
check and the start method decide with the product's core/group/stale_pool_devices.py.

D1: No pool is imported from a half that lacks acknowledged writes, unless an operator has accepted that half or the
window described in docs/safety.md is open. The window is measured independently of the product. It opens when a half
drops out, and closes once the owner's coordinator has run with a lease for one check and `_WINDOW` timeouts.
After the loss of an owner, the window excuses only a pool whose other half has been resilvered.
"""

from typing import TYPE_CHECKING
from zlib import crc32

from sundog.core.group import stale_pool_devices
from sundog.core.group.stale_pool_devices import DeviceLabel, DeviceState, Vdev
from sundog.core.ledger import device_tags
from sundog.core.ledger.device_tags import Tags
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.effects import Permit
from sundog.core.messages.events import DevicesChecked
from sundog.core.messages.requests import AcceptDataLoss

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

CHECK_S = 1.0
RESILVER_S = 4.0
_WINDOW = 2


class Half:
    def __init__(self, name: str) -> None:
        self.name = name
        self.guid = crc32(name.encode())
        self.is_up = True  # its array answers
        self.is_complete = True  # it has every acknowledged write
        self.is_known_stale = False  # the window has closed
        self.is_accepted = False
        self.was_dropped = False  # the ledger may not know yet that it is complete again
        self.resilvered_s = 0.0
        self.reported_s = 0.0  # for how long its owner has been able to report that it is stale


class Mirror:
    """One mirrored pool."""

    def __init__(self, world: "World", pool: str) -> None:
        self.world = world
        self.pool = pool
        self.thing = f"pool {pool}"
        self.halves = (Half(f"{pool}.east"), Half(f"{pool}.west"))
        self._tree = Vdev(crc32(pool.encode()), tuple(Vdev(half.guid) for half in self.halves))
        self._imports = 0
        self._found: tuple[int, Tags] = (0, ())  # the coordinator run that checked last, and its result

    @property
    def serving(self) -> list[Half]:
        return [half for half in self.halves if half.is_up and half.is_complete]

    @property
    def owner(self) -> "Machine | None":
        pool = self.world.pools[self.pool]
        machine = pool.importer
        return machine if machine is not None and not pool.exported and machine.boot == pool.importer_boot else None

    def _label(self, half: Half) -> DeviceLabel:
        return DeviceLabel(half.name, self.pool, "1", half.guid, 0, self._tree, frozenset({(1, 0)}), 0)

    def judge(self, current: Tags, written: Tags | None) -> stale_pool_devices.ImportVerdict:
        labels = [self._label(half) for half in self.halves if half.is_up]
        return stale_pool_devices.judge_import(current, labels, written)

    # ---- faults and operators

    def fail(self, half: Half) -> None:
        half.is_up = False
        self.world.note("array", f"{half.name} is down")
        if self.owner is not None:
            self._drop(half)

    def repair(self, half: Half) -> None:
        half.is_up = True
        self.world.note("array", f"{half.name} is back")

    def _drop(self, half: Half) -> None:
        half.resilvered_s = 0.0
        if half.is_complete:
            half.is_complete = False
            half.was_dropped = True
            half.is_known_stale = False
            half.reported_s = 0.0

    def accept_loss(self, group: str, node: str, at: str = "") -> str | None:
        """Accept data loss as daemon/operations/accept_data_loss.py does.

        Return the request's key, or None if there is no loss.
        """
        entry = self.world.entry(group)
        record = entry.devices.get(self.thing, PoolDevices(()))
        current = record.current
        verdict = self.judge(current, record.written if entry.force else None)
        if not verdict.behind:
            return None
        for half in self.halves:
            half.is_accepted = half.is_accepted or half.is_up
        tags = {self.thing: stale_pool_devices.tags_after_accepting(current, verdict)}
        return self.world.submit(AcceptDataLoss(group, node, entry.epoch, tags), at)

    # ---- methods

    def refusal(self, permit: Permit) -> str | None:
        """Return why the import is refused, as resource/parts/_pool/pool_stale_check.py decides, or None."""
        known = permit.identities
        written = device_tags.written_tags(known, self.thing)
        may_lose_half = device_tags.lost_half_key(self.thing) in known

        def needs_consent(tags: Tags, written: Tags | None) -> bool:
            verdict = self.judge(tags, written)
            return bool(verdict.stale or (verdict.unconfirmed and not may_lose_half))

        accepted = device_tags.accepted_tags(known, self.thing)
        if not any(half.is_up for half in self.halves):
            return "no such pool available"
        is_accepted = accepted and not needs_consent(accepted, None if written is None else accepted)
        if needs_consent(device_tags.current_tags(known, self.thing), written) and not is_accepted:
            self.world.mirrors.refusals += 1
            return "the devices may lack writes"
        return None

    def imported(self, machine: "Machine", group: str, permit: Permit) -> None:
        if not self.serving:
            self._start_on_stale(machine, group, permit)
        for half in self.halves:
            if not half.is_up:
                self._drop(half)
        self._imports += 1
        self._found = (0, ())
        machine.later(CHECK_S, self._tick, machine, group, self._imports)

    def _start_on_stale(self, machine: "Machine", group: str, permit: Permit) -> None:
        """Import from a stale half, whose contents are the pool from now on."""
        half = next(half for half in self.halves if half.is_up)
        has_key = any(resource.lost_half == "accept" for resource in self.world.cluster.groups[group].resources)
        is_other_awaited = not any(other.was_dropped for other in self.halves if other is not half)
        if (half.is_known_stale or (permit.force and is_other_awaited and not has_key)) and not half.is_accepted:
            self.world.invariants.fail(
                "D1", f"{machine.key} imports {self.pool} from {half.name} alone, which lacks acknowledged writes"
            )
        self.world.note(machine.key, f"imports {self.pool} from the stale {half.name}")
        self.world.mirrors.losses += 1
        half.is_complete = True
        half.is_accepted = False

    def check(self, machine: "Machine", group: str) -> None:
        """Check the pool's devices as daemon/groups/pool_device_tracking.py does."""
        node = machine.node
        if node is None or self.owner is not machine:
            return
        entry = node.ledger.groups.get(group)
        if entry is None:
            return
        run, previous = self._found
        if run != machine.run:
            previous = entry.devices.get(self.thing, PoolDevices(())).current
        current = stale_pool_devices.current_devices(
            previous, [DeviceState(self._label(half)) for half in self.serving]
        )
        self._found = machine.run, current
        record = PoolDevices(current, stale_since=0 if len(self.serving) == len(self.halves) else 1)
        if current != previous or record != entry.devices.get(self.thing):
            machine.handle_event(DevicesChecked(group, entry.epoch, self.thing, record))

    def _tick(self, machine: "Machine", group: str, imports: int) -> None:
        if imports != self._imports or self.owner is not machine:
            return
        has_started = self.world.smf(machine.key).is_on(group, self.thing)
        for half in self.halves:
            if not half.is_complete:
                self._follow_window(half, machine, has_started)
                half.resilvered_s += CHECK_S if half.is_up else 0.0
                half.is_complete = half.resilvered_s >= RESILVER_S
                half.is_accepted = half.is_accepted and not half.is_complete
        if has_started:
            self.check(machine, group)
        machine.later(CHECK_S, self._tick, machine, group, imports)

    def _follow_window(self, half: Half, machine: "Machine", has_started: bool) -> None:
        world = self.world
        node = machine.node
        can_report = (
            has_started
            and node is not None
            and world.is_up(machine.key)
            and not machine.is_paused_past_lease
            and machine.disturbed_at < world.now - CHECK_S
            and (node.lease_until or 0.0) > machine.clock.read()
        )
        half.reported_s = half.reported_s + CHECK_S if can_report else 0.0
        if half.reported_s > 2 * CHECK_S + _WINDOW * world.invariants.latest.wait_s(world.cluster.timing):
            half.is_known_stale = True


class Mirrors:
    """All pools of a world are mirrored, or none is. `losses` counts the imports from a stale half."""

    def __init__(self, world: "World") -> None:
        self.world = world
        self.are_used = False
        self.refusals = self.losses = 0
        self._by_pool: dict[str, Mirror] = {}

    def of_pool(self, pool: str) -> Mirror | None:
        if self.are_used and pool not in self._by_pool:
            self._by_pool[pool] = Mirror(self.world, pool)
        return self._by_pool.get(pool)

    def of_group(self, group: str) -> Mirror | None:
        configured = self.world.cluster.groups.get(group) if self.are_used else None
        pools = (
            [resource.params[0] for resource in configured.resources if resource.type == "zpool"]
            if configured is not None
            else []
        )
        return self.of_pool(pools[0]) if pools else None

    def is_degraded(self, group: str) -> bool:
        mirror = self.of_group(group)
        return mirror is not None and not all(half.is_up for half in mirror.halves)

    def repair_all(self) -> None:
        for mirror in self._by_pool.values():
            for half in mirror.halves:
                half.is_up = True

    def forced(self, newest: Ledger, first: Ledger) -> None:
        """Reopen the window after a forced quorum if only the lost side knew a pool's devices, as the command warns."""
        for mirror in self._by_pool.values():
            known, kept = (
                [
                    entry.devices[mirror.thing].current
                    for entry in ledger.groups.values()
                    if mirror.thing in entry.devices
                ]
                for ledger in (newest, first)
            )
            for half in mirror.halves if known != kept else ():
                half.is_known_stale = False
                half.reported_s = 0.0

    def chosen(self, ledger: Ledger) -> None:
        """Reopen the window for pools that are in no group. The cluster guarantees nothing for them."""
        for mirror in self._by_pool.values():
            is_held = any(mirror.thing in entry.exclusive_resources for entry in ledger.groups.values())
            for half in () if is_held else mirror.halves:
                half.is_known_stale = False
                half.reported_s = 0.0
