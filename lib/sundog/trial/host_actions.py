"""The actions that one host performs in a self-test. They are requested by name, locally or from another host."""

import os
import platform
import shlex
from typing import Any

from sundog.drill.zone_copy import copy_name
from sundog.errors import SundogError
from sundog.messages import join, msg, text_of
from sundog.resource._callers.smf_instances import running_groups
from sundog.resource.floating_ip import AddressInUse
from sundog.solaris import os_release
from sundog.solaris.host import Host
from sundog.solaris.storage import zpool
from sundog.solaris.zone import zones
from sundog.trial import address, failover_through_coordinator, pool, zone
from sundog.trial.assumptions.checker import AssumptionChecker
from sundog.trial.assumptions.nfs_server import TrialNfsServer
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, CreatedObjects, TrialFailed, label_object
from sundog.trial.command_recorder import CommandRecorder
from sundog.version import VERSION

_STATE_LABELS = {"online": msg("online"), "offline": msg("offline"), "unknown": msg("unknown"), "failed": msg("failed")}
CLEAN_COMMAND = "sundog trial --clean"
#: With less free space than this, ZFS stops writing.
MIN_FREE_BYTES = 1 << 20
Thing = pool.TrialPool | zone.TrialZone | address.TrialAddress
Removable = Thing | failover_through_coordinator.TrialCoordinator | AssumptionChecker | TrialNfsServer


class TrialActions:
    """The actions of one host.

    The names and arguments of the `do_` methods are the protocol between two hosts. Each method takes and returns JSON
    values, and raises SundogError on failure.
    """

    def __init__(self, run: CommandRecorder, folder: str = TRIAL_DIRECTORY) -> None:
        self.run = run
        self.host = Host(run)
        self.made = CreatedObjects(folder)
        self.pool, self.zone = pool.TrialPool(self.host, self.made), zone.TrialZone(self.host, self.made)
        self.address = address.TrialAddress(self.host, self.made)
        self.coordinator = failover_through_coordinator.TrialCoordinator(run, self.made)
        self.assumptions = AssumptionChecker(run, self.pool, self.zone, self.address)
        self.begun = False
        run.hopeless = lambda: self.disk_full_error() is not None
        self.things: dict[str, Thing] = {"pool": self.pool, "zone": self.zone, "address": self.address}

    def do(self, name: str, **given: Any) -> Any:
        try:
            return getattr(self, f"do_{name}")(**given)
        except SundogError as error:
            raise self.disk_full_error() or error from None

    def disk_full_error(self) -> TrialFailed | None:
        """Return an error if the disk is full.

        The test pool is then suspended, and commands hang or fail misleadingly.
        """
        if "pool" not in self.made.things or self.free_bytes() >= MIN_FREE_BYTES:
            return None
        return TrialFailed(
            msg("the file system of {folder} is full, so the trial's pool is suspended", folder=self.made.folder),
            msg("free some space on it"),
        )

    def free_bytes(self) -> int:
        usage = os.statvfs(self.made.folder)
        return usage.f_bavail * usage.f_frsize

    # ---- preparation

    def do_facts(self) -> dict[str, Any]:
        """Return a description of this host."""
        return {
            "name": os.uname().nodename,
            "release": os_release.read_release(self.run),
            "machine": platform.machine(),
            "brands": zone.brands(),
            "python": platform.python_version(),
            "sundog": VERSION,
            "hostid": self.host.hostid(),
            "groups": running_groups(self.run),
            "coordinator_obstacle": failover_through_coordinator.unavailable_reason(self.run),
        }

    def do_open(self) -> None:
        """Begin the self-test, unless leftovers or objects with the same names exist. Raises TrialFailed."""
        self.made.open()
        if self.made.things:
            raise TrialFailed(
                msg(
                    "an earlier trial has left objects on this host: {objects}",
                    objects=join(", ", map(label_object, self.made.things)),
                ),
                msg("remove them with: {clean_command}", clean_command=CLEAN_COMMAND),
            )
        taken = [msg("a pool {name}", name=NAME)] if NAME in zpool.list_imported(self.run) else []
        taken += [
            msg("a zone {name}", name=name) for name in zones.list_zones(self.run) if name in (NAME, copy_name(NAME))
        ]
        taken += [path for path in (pool.MOUNT_POINT, *pool.DEVICE_LINKS) if os.path.lexists(path)]
        taken += [msg("a link {link}", link=link) for link in self.address.links() if link in address.LINKS]
        if taken:
            raise TrialFailed(
                msg("this host has {taken}, which no trial has created", taken=join(msg(" and "), taken)),
                msg("the trial needs these names: rename yours"),
            )
        self.begun = True

    def do_room(self, size: int, zone: bool) -> None:
        """Raise TrialFailed if fewer than `size` bytes are free."""
        free = self.free_bytes()
        if free < size:
            raise TrialFailed(
                msg(
                    "{folder} has {free} MB free, and the trial may need {size}",
                    folder=self.made.folder,
                    free=free >> 20,
                    size=size >> 20,
                ),
                msg("free some space, or skip the zone with --no-zone") if zone else msg("free some space"),
            )

    def do_free(self, cidr: str) -> None:
        """Raise TrialFailed if the address is in use."""
        self.address.require_unused(cidr)

    # ---- creation

    def do_make_pool(self, size: int) -> None:
        self.pool.make(size)

    def do_make_zone(self, brand: str, words: str) -> None:
        self.zone.configure(brand)
        self.zone.make(shlex.split(words))

    def do_make_network(self) -> None:
        self.address.make_network()

    def do_make_address(self, cidr: str) -> None:
        self.address.make(cidr)

    # ---- start, stop and checks

    def do_start(self, thing: str, force: bool = False, twice: bool = False) -> None:
        """Start a resource with the cluster's own code, and check that it is online. `twice` also tests idempotence."""
        resource = self.things[thing]
        for _ in range(2 if twice else 1):
            if isinstance(resource, address.TrialAddress):
                resource.start()
            else:
                resource.start(force)
        if twice and isinstance(resource, pool.TrialPool):
            resource.check_identity()
        self.do_expect(thing, "online")

    def do_stop(self, thing: str, twice: bool = False) -> None:
        for _ in range(2 if twice else 1):
            self.things[thing].stop()
        self.do_expect(thing, "offline")

    def do_expect(self, thing: str, state: str) -> None:
        actual = self.things[thing].probe()
        if actual != state:
            raise TrialFailed(
                msg(
                    "the {kind} is {actual} and should be {expected}",
                    kind=label_object(thing),
                    actual=_STATE_LABELS.get(actual, actual),
                    expected=_STATE_LABELS.get(state, state),
                )
            )

    def do_write(self, thing: str, text: str) -> None:
        self.data_store(thing).write(text)

    def do_read(self, thing: str, wanted: str) -> None:
        """Raise TrialFailed unless the resource contains all data that was written, including the latest."""
        actual = self.data_store(thing).read()
        if actual != wanted:
            raise TrialFailed(
                msg(
                    "the {kind} does not contain the data that was written: found '{actual}', expected '{wanted}'",
                    kind=label_object(thing),
                    actual=actual,
                    wanted=wanted,
                )
            )

    def data_store(self, thing: str) -> pool.TrialPool | zone.TrialZone:
        return self.zone if thing == "zone" else self.pool

    def do_hold(self) -> str:
        return self.pool.check_blocking_process()

    def do_heard(self) -> str:
        return msg("{responder} answers for it", responder=self.address.wait_for_responder())

    def do_quiet(self) -> None:
        """Raise TrialFailed if any machine still answers for the address."""
        responders = self.address.answers(self.address.cidr)
        if responders:
            raise TrialFailed(
                msg("{responder} answers for {cidr}, which is down", responder=responders[0], cidr=self.address.cidr)
            )

    def do_place(self) -> None:
        """Configure the address in the zone. Raises SundogError."""
        self.address.place()

    # ---- under the coordinator

    def do_show_disk(self) -> None:
        self.pool.link_as_device()

    def do_coordinator(self, action: str) -> str | None:
        """Carry out one step of TrialCoordinator. Raises SundogError."""
        result: str | None = getattr(self.coordinator, action)()
        return result

    def do_check_assumption(self, code: str, brand: str) -> str:
        return self.assumptions.check(code, brand)

    # ---- crashes

    def do_crash(self, thing: str) -> None:
        self.data_store(thing).crash()

    def do_take_crashed(self) -> None:
        self.pool.take_crashed()

    # ---- between two hosts

    def do_refuse(self, thing: str) -> str:
        """Check that a start without force is refused while the other host has the resource. Raises TrialFailed."""
        try:
            self.pool.start() if thing == "pool" else self.address.start()
        except (zpool.PoolInUse, AddressInUse) as refused:
            return refused.what
        raise TrialFailed(msg("the {kind} was brought up here while the other host has it", kind=label_object(thing)))

    def do_know_zone(self, brand: str) -> None:
        self.zone.configure(brand)

    def do_known(self) -> dict[str, str]:
        return self.zone.known()

    def do_fit(self, known: dict[str, str]) -> None:
        """Run the zone's preflight against the other host's prerequisites. Raises TrialFailed."""
        problems = self.zone.preflight(known)
        if problems:
            raise TrialFailed(join("; ", problems))

    def do_disk(self) -> dict[str, Any]:
        return self.pool.disk()

    def do_part(self, begin: int, crashed: bool) -> dict[str, Any] | None:
        return self.pool.part(begin, crashed)

    def do_receive(self, size: int, guid: str) -> None:
        self.pool.receive(size, guid)

    def do_put(self, at: int, data: str) -> None:
        self.pool.put(at, data)

    def do_give_away(self) -> None:
        self.pool.give_away()

    # ---- cleanup

    def do_drop(self, thing: str) -> None:
        """Remove one object by name. Raises SundogError, OSError."""
        self.remove(self.coordinator if thing == "coordinator" else self.things[thing])

    def remove(self, thing: Removable) -> None:
        """Remove one object, unless a full disk prevents it. Raises SundogError, OSError."""
        stuck = None if thing is self.address else self.disk_full_error()
        if stuck is not None:  # each command would hang for minutes
            raise stuck
        thing.remove()

    def do_clean(self) -> list[str]:
        """Remove the recorded objects, and no others. Return the error messages for those that could not be removed."""
        self.begun = False
        if self.made.lock is None:
            self.made.open()
        errors = []
        order: tuple[tuple[tuple[str, ...], Removable], ...] = (
            (("coordinator",), self.coordinator),
            (("network", "address"), self.address),
            (("replica",), self.assumptions),
            (("nfs",), self.assumptions.nfs),
            (("zone",), self.zone),
            (("pool",), self.pool),
        )
        for kinds, thing in order:
            if not any(kind in self.made.things for kind in kinds):
                continue
            try:
                self.remove(thing)
            except (SundogError, OSError) as error:
                errors.append(text_of(error))
                if thing is self.coordinator:
                    break  # the coordinator may still be running the other resources
        self.made.close()
        return list(dict.fromkeys(errors))
