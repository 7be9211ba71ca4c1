"""Checks whether this host can be a node, for `sundog check --here` and the operation `check-host`."""

import os
from typing import Any, NamedTuple, Optional

from sundog.config.load import Reading, examine_file
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.support.host.groups import refused
from sundog.support.host.lacks import objections

IN_FORCE = "/etc/sundog/cluster.yaml"


class Host(NamedTuple):
    """What was found on this host: what it lacks, what is worth a thought, and each thing that was looked at."""

    lacks: list[str] = []
    warnings: list[str] = []
    assumptions: list[dict[str, Any]] = []

    @property
    def lines(self) -> list[str]:
        return [
            *(f"this host: {text}" for text in self.lacks),
            *(f"this host: warning: {text}" for text in self.warnings),
        ]

    @property
    def lacking(self) -> str:
        return f"lacks {len(self.lacks)} thing{'s' if len(self.lacks) > 1 else ''}"

    @property
    def verdict(self) -> str:
        can = self.lacking if self.lacks else "can be a node"
        return f"this host {can}: {len(self.assumptions)} things were looked at"


def looked_at(cluster: Optional[Cluster]) -> Host:
    """This host, as a node of `cluster`; as one that may run anything where there is none yet."""
    from sundog.resource import names as type_names
    from sundog.solaris.host import Host as ThisHost
    from sundog.support.host import table

    types = (
        type_names() if cluster is None else {one.type for group in cluster.groups.values() for one in group.resources}
    )
    found = table.looked_at(ThisHost(), types)
    lacks = [str(one) for one in found if one.lacks]
    warnings = [str(one) for one in found if one.state != table.AS_ASSUMED and not one.lacks]
    if cluster and len(found) > 1:  # on another system nothing but that is looked at
        try:
            name = cluster.name if cluster.single else os.uname().nodename.split(".")[0]
            warnings += refused(cluster, name, ThisHost())
        except SundogError as error:
            warnings.append(str(error))
    return Host((objections(cluster) if cluster else []) + lacks, warnings, [one.plain() for one in found])


def of_this_host() -> dict[str, Any]:
    """The answer to the operation `check-host`."""
    reading = read(IN_FORCE)
    host = looked_at(reading.cluster)
    return {"lacks": host.lacks, "warnings": [*map(str, reading.problems), *host.warnings], "text": host.verdict}


def read(file: str) -> Reading:
    from sundog.resource import parameters

    return examine_file(file, parameters())
