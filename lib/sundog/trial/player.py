"""What one host does in a trial: each thing that it can be asked for, by name, here or from another host."""

import os
import platform
import shlex
from typing import Any, Optional, Union

from sundog.errors import SundogError
from sundog.resource.floating_ip import AddressInUse
from sundog.resource.parts.instances import running
from sundog.solaris import release
from sundog.solaris.host import Host
from sundog.solaris.storage import zpool
from sundog.solaris.zone import zones
from sundog.trial import address, coordinator, pool, zone
from sundog.trial.made import FOLDER, NAME, Made, TrialFailed
from sundog.trial.record import Recorder
from sundog.version import VERSION

CLEAN = "sundog trial --clean"
#: So little is free that ZFS writes nothing more.
FULL = 1 << 20
Thing = Union[pool.Pool, zone.Zone, address.Address]


class Player:
    """Every `do_…` takes and returns what JSON can carry, and raises SundogError."""

    def __init__(self, run: Recorder, folder: str = FOLDER) -> None:
        self.run = run
        self.host = Host(run)
        self.made = Made(folder)
        self.pool, self.zone = pool.Pool(self.host, self.made), zone.Zone(self.host, self.made)
        self.address = address.Address(self.host, self.made)
        self.coordinator = coordinator.TrialCoordinator(run, self.made)
        self.begun = False
        run.hopeless = lambda: self.stuck() is not None
        self.things: dict[str, Thing] = {"pool": self.pool, "zone": self.zone, "address": self.address}

    def do(self, name: str, **given: Any) -> Any:
        try:
            return getattr(self, f"do_{name}")(**given)
        except SundogError as error:
            raise self.stuck() or error from None

    def stuck(self) -> Optional[TrialFailed]:
        """On a full disk the trial's pool stands still, and what is asked of it hangs or fails for other reasons."""
        if "pool" not in self.made.things or self.free() >= FULL:
            return None
        return TrialFailed(
            f"the file system of {self.made.folder} is full, so the trial's pool stands still",
            "remove something of yours from it",
        )

    def free(self) -> int:
        there = os.statvfs(self.made.folder)
        return there.f_bavail * there.f_frsize

    # ---- before

    def do_facts(self) -> dict[str, Any]:
        """What kind of host this is."""
        return {
            "name": os.uname().nodename,
            "release": release.release(self.run),
            "machine": platform.machine(),
            "brands": zone.brands(),
            "python": platform.python_version(),
            "sundog": VERSION,
            "hostid": self.host.hostid(),
            "groups": running(self.run),
            "coordinator_obstacle": coordinator.obstacle(self.run),
        }

    def do_open(self) -> None:
        """Begin, where nothing is in the way. Raises TrialFailed."""
        self.made.open()
        if self.made.things:
            raise TrialFailed(
                f"an earlier trial has left things on this host: {', '.join(self.made.things)}",
                f"take them away: {CLEAN}",
            )
        taken = [f"a pool {NAME}"] if NAME in zpool.pools(self.run) else []
        taken += [f"a zone {NAME}"] if NAME in zones.zones(self.run) else []
        taken += [path for path in (pool.PLACE, *pool.DEVICE_LINKS) if os.path.lexists(path)]
        taken += [f"a link {link}" for link in self.address.links() if link in address.LINKS]
        if taken:
            raise TrialFailed(
                f"this host has {' and '.join(taken)}, which no trial has made",
                "a trial uses these names itself: give yours another one",
            )
        self.begun = True

    def do_room(self, size: int, zone: bool) -> None:
        """Raises TrialFailed."""
        free = self.free()
        if free < size:
            raise TrialFailed(
                f"{self.made.folder} has {free >> 20} MB free, and the trial may need {size >> 20}",
                "free some" + (", or leave the zone out: --no-zone" if zone else ""),
            )

    def do_free(self, cidr: str) -> None:
        """Raises TrialFailed."""
        self.address.refuse_taken(cidr)

    # ---- making

    def do_make_pool(self, size: int) -> None:
        self.pool.make(size)

    def do_make_zone(self, brand: str, words: str) -> None:
        self.zone.configure(brand)
        self.zone.make(shlex.split(words))

    def do_make_network(self) -> None:
        self.address.make_network()

    def do_make_address(self, cidr: str) -> None:
        self.address.make(cidr)

    # ---- moving

    def do_start(self, thing: str, force: bool = False, twice: bool = False) -> None:
        """By the code that a cluster runs; then it must be online. `twice`: nothing may go wrong by that."""
        one = self.things[thing]
        for _ in range(2 if twice else 1):
            if isinstance(one, address.Address):
                one.start()
            else:
                one.start(force)
        if twice and isinstance(one, pool.Pool):
            one.recognise()
        self.do_expect(thing, "online")

    def do_stop(self, thing: str, twice: bool = False) -> None:
        for _ in range(2 if twice else 1):
            self.things[thing].stop()
        self.do_expect(thing, "offline")

    def do_expect(self, thing: str, state: str) -> None:
        found = self.things[thing].probe()
        if found != state:
            raise TrialFailed(f"the {thing} is {found} and should be {state}")

    def do_write(self, thing: str, text: str) -> None:
        self.kept(thing).write(text)

    def do_read(self, thing: str, wanted: str) -> None:
        """Has it all that was written, and the newest? Raises TrialFailed."""
        found = self.kept(thing).read()
        if found != wanted:
            raise TrialFailed(f"the {thing} has not the data that was written: '{found}' in place of '{wanted}'")

    def kept(self, thing: str) -> Union[pool.Pool, zone.Zone]:
        return self.zone if thing == "zone" else self.pool

    def do_hold(self) -> str:
        return self.pool.hold()

    def do_heard(self) -> str:
        return f"{self.address.heard()} answers for it"

    def do_quiet(self) -> None:
        """Nobody answers for the address any more. Raises TrialFailed."""
        found = self.address.answers(self.address.cidr)
        if found:
            raise TrialFailed(f"{found[0]} answers for {self.address.cidr}, which is down")

    def do_place(self) -> None:
        """Raises SundogError."""
        self.address.place()

    # ---- under the coordinator

    def do_show_disk(self) -> None:
        self.pool.link_as_device()

    def do_coordinator(self, action: str) -> Optional[str]:
        """Carry out one step of TrialCoordinator. Raises SundogError."""
        result: Optional[str] = getattr(self.coordinator, action)()
        return result

    # ---- crashes

    def do_crash(self, thing: str) -> None:
        self.kept(thing).crash()

    def do_take_crashed(self) -> None:
        self.pool.take_crashed()

    # ---- between two hosts

    def do_refuse(self, thing: str) -> str:
        """The other host has it, so nothing but force may bring it here. Raises TrialFailed."""
        try:
            self.pool.start() if thing == "pool" else self.address.start()
        except (zpool.PoolInUse, AddressInUse) as refused:
            return refused.what
        raise TrialFailed(f"the {thing} was brought up here while the other host has it")

    def do_know_zone(self, brand: str) -> None:
        self.zone.configure(brand)

    def do_known(self) -> dict[str, str]:
        return self.zone.known()

    def do_fit(self, known: dict[str, str]) -> None:
        """Raises TrialFailed."""
        problems = self.zone.preflight(known)
        if problems:
            raise TrialFailed("; ".join(problems))

    def do_disk(self) -> dict[str, Any]:
        return self.pool.disk()

    def do_part(self, begin: int, crashed: bool) -> Optional[dict[str, Any]]:
        return self.pool.part(begin, crashed)

    def do_receive(self, size: int, guid: str) -> None:
        self.pool.receive(size, guid)

    def do_put(self, at: int, data: str) -> None:
        self.pool.put(at, data)

    def do_give_away(self) -> None:
        self.pool.give_away()

    # ---- after

    def do_drop(self, thing: str) -> None:
        """Raises SundogError, OSError."""
        self.remove(self.coordinator if thing == "coordinator" else self.things[thing])

    def remove(self, thing: Union[Thing, coordinator.TrialCoordinator]) -> None:
        """Raises SundogError, OSError."""
        stuck = None if thing is self.address else self.stuck()
        if stuck is not None:  # each command would hang for minutes
            raise stuck
        thing.remove()

    def do_clean(self) -> list[str]:
        """Take away what is noted; what could not be, in words. Without a note nothing is touched."""
        self.begun = False
        if self.made.lock is None:
            self.made.open()
        wrong = []
        for kinds, thing in (
            (("coordinator",), self.coordinator),
            (("network", "address"), self.address),
            (("zone",), self.zone),
            (("pool",), self.pool),
        ):
            if not any(kind in self.made.things for kind in kinds):
                continue
            try:
                self.remove(thing)
            except (SundogError, OSError) as error:
                wrong.append(str(error))
                if thing is self.coordinator:
                    break  # it may still run the others
        self.made.close()
        return list(dict.fromkeys(wrong))
