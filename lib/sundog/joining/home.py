"""The cluster of a host that invites: what it is now, and what it becomes by one node more."""

import os
from pathlib import Path
from typing import Sequence

from sundog.config.edit import with_node
from sundog.config.install import install, named
from sundog.config.limits import MAX_FILE_BYTES, SHRINK, larger_than_limit, must_suit_coordinator, size_of
from sundog.config.load import examine, load, text_of
from sundog.config.model import Cluster
from sundog.config.problems import ERROR
from sundog.errors import SundogError
from sundog.joining.draft import remark
from sundog.joining.guest import Guest, Living, NotAdmitted, seats
from sundog.joining.here import own_name
from sundog.joining.places import Coordinator, Places
from sundog.resource import parameters
from sundog.solaris.host import Host


class Home:
    def __init__(self, coordinator: Coordinator, places: Places, host: Host) -> None:
        self.coordinator = coordinator
        self.places = places
        self.host = host

    def cluster(self) -> Cluster:
        """As it is now. Raises ConfigError, SundogError."""
        if not os.path.exists(self.places.file):
            raise SundogError(
                f"this host is in no cluster: there is no {self.places.file}",
                "'sundog init' makes one, 'sundog join HOST' joins that of another host",
            )
        found = load(self.places.file, parameters())
        if self.coordinator.running() is not None and self.coordinator.quorum()["config_digest"] != found.digest:
            raise SundogError(
                f"{self.places.file} is not the configuration in force", "sundog apply it first, or put the other back"
            )
        return found

    def living(self) -> Living:
        status = self.coordinator.running()
        hostid = self.host.hostid()
        if status is None:
            return Living({own_name()}, {own_name(): hostid})
        nodes = status["nodes"]
        return Living(
            {name for name, node in nodes.items() if node["state"] == "up"},
            {**{name: node.get("hostid", "") for name, node in nodes.items()}, status["node"]: hostid},
        )

    def with_guests(self, guests: Sequence[Guest]) -> tuple[Cluster, Cluster]:
        """The cluster before, and with the guests; the same where they are its nodes already. Raises NotAdmitted."""
        old = new = self.cluster()
        living = self.living()
        for guest in guests:
            found = seats(guest, new, living)
            new = self._with(new, guest, found) if found else new
            living = living.beside(guest)
        others = [name for name in old.nodes if name != own_name()]
        if others and new is not old and self.coordinator.running() is None:
            raise NotAdmitted(
                f"no coordinator runs on the host that invites, and {', '.join(others)} would not hear "
                f"of {guests[-1].name}",
                "start it there, and on the others",
            )
        return old, new

    def _with(self, cluster: Cluster, guest: Guest, found: tuple[str, ...]) -> Cluster:
        addresses = ", ".join(f'"{one}"' if ":" in one else one for one in found)
        text = with_node(cluster.source, guest.name, f"{{addresses: [{addresses}]}}", remark(guest.controller))
        if size_of(text) > MAX_FILE_BYTES:
            raise NotAdmitted(larger_than_limit(f"with {guest.name}, cluster.yaml"), SHRINK)
        reading = examine(
            text,
            name="cluster.yaml",
            types=parameters(),
            fetch=lambda file: text_of(Path(named(self.places.etc, file))),
        )
        if reading.cluster is None or set(reading.cluster.nodes) != {*cluster.nodes, guest.name}:
            wrong = [problem for problem in reading.problems if problem.severity == ERROR]
            raise NotAdmitted(
                f"the configuration does not take {guest.name} in as it is: "
                f"{wrong[0].text if wrong else 'its nodes are written in an unusual way'}",
                f"add {guest.name} by hand ({wrong[0].remedy if wrong else addresses}), sundog apply it, "
                "and join again",
            )
        return reading.cluster

    def apply(self, old: Cluster, new: Cluster) -> str:
        """Make it the cluster's; what there is to say. Raises SundogError."""
        if self.cluster().digest != old.digest:
            raise SundogError("the configuration was changed meanwhile", "join again")
        if new.digest == old.digest:
            return "the configuration names it already"
        if self.coordinator.running() is not None:
            must_suit_coordinator(new.source, new.files, self.coordinator.quorum)
            text, version = self.coordinator.apply(new.source, dict(new.files))
            return text or f"configuration {version} is in effect"
        install(new.source, new.files, self.places.etc)
        return f"{self.places.file} names it"
