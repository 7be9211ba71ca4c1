"""Checks whether this host can be a node, for `sundog check --here` and the operation `check-host`."""

import os
from typing import Any, NamedTuple, Optional

from sundog.config.load import ValidationResult, validate_file
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.support.host.group_readiness import find_unstartable_groups
from sundog.support.host.prerequisites import find_missing_prerequisites

ACTIVE_CONFIG = "/etc/sundog/cluster.yaml"


class HostCheckResult(NamedTuple):
    """The result of the host check: missing prerequisites, warnings, and the result for each requirement."""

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
        return f"has {len(self.lacks)} missing prerequisite{'s' if len(self.lacks) > 1 else ''}"

    @property
    def summary(self) -> str:
        can = self.lacking if self.lacks else "can be a node"
        return f"this host {can}: {len(self.assumptions)} requirements were checked"


def check_host(cluster: Optional[Cluster]) -> HostCheckResult:
    """Check this host as a node of `cluster` or, if there is no configuration yet, for every resource type."""
    from sundog.resource import names as type_names
    from sundog.solaris.host import Host as ThisHost
    from sundog.support.host import requirements

    types = (
        type_names()
        if cluster is None
        else {entry.type for group in cluster.groups.values() for entry in group.resources}
    )
    results = requirements.check_requirements(ThisHost(), types)
    missing = [str(entry) for entry in results if entry.is_blocking]
    warnings = [str(entry) for entry in results if entry.state != requirements.AS_ASSUMED and not entry.is_blocking]
    if cluster and len(results) > 1:  # on another operating system nothing else is checked
        try:
            name = cluster.name if cluster.single else os.uname().nodename.split(".")[0]
            warnings += find_unstartable_groups(cluster, name, ThisHost())
        except SundogError as error:
            warnings.append(str(error))
    return HostCheckResult(
        (find_missing_prerequisites(cluster) if cluster else []) + missing,
        warnings,
        [entry.plain() for entry in results],
    )


def of_this_host() -> dict[str, Any]:
    """Return the reply to the operation `check-host`."""
    reading = read_configuration(ACTIVE_CONFIG)
    host = check_host(reading.cluster)
    return {"lacks": host.lacks, "warnings": [*map(str, reading.problems), *host.warnings], "text": host.summary}


def read_configuration(file: str, asks_host: bool = False) -> ValidationResult:
    from sundog.resource import parameters

    return validate_file(file, parameters(), asks_host=asks_host)
