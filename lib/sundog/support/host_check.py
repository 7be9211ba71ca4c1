"""Checks whether this host can be a node, for `sundog check --here` and the operation `check-host`."""

import os
from typing import Any, NamedTuple

from sundog import platforms
from sundog.config.load import ValidationResult, validate_file
from sundog.config.model import Cluster
from sundog.config.risks import NO_HOST_FACTS, HostFacts
from sundog.errors import SundogError
from sundog.messages import msg, msg_plural
from sundog.resource import names as type_names
from sundog.resource._callers.platform_limits import find_limits
from sundog.solaris.host import Host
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
            *(msg("this host: {text}", text=text) for text in self.lacks),
            *(msg("this host: warning: {text}", text=text) for text in self.warnings),
        ]

    @property
    def lacking(self) -> str:
        return msg_plural("has {count} missing prerequisite", "has {count} missing prerequisites", len(self.lacks))

    @property
    def summary(self) -> str:
        ready = msg("can run in single mode") if platforms.current() is platforms.LINUX else msg("can be a node")
        can = self.lacking if self.lacks else ready
        return msg("this host {can}: {count} requirements were checked", can=can, count=len(self.assumptions))


def check_host(cluster: Cluster | None) -> HostCheckResult:
    """Check this host as a node of `cluster` or, if there is no configuration yet, for every resource type."""
    from sundog.support.host import requirements

    types = (
        type_names()
        if cluster is None
        else {entry.type for group in cluster.groups.values() for entry in group.resources}
    )
    if platforms.current() is platforms.LINUX:
        from sundog.support.host import linux_requirements

        results = linux_requirements.check_requirements(Host())
    else:
        results = requirements.check_requirements(Host(), types)
    is_other_system = len(results) == 1
    platform = platforms.of_operating_system() if is_other_system else platforms.current()
    limits = list(map(str, find_limits(cluster, platform))) if cluster else []
    missing = [str(entry) for entry in results if entry.is_blocking]
    warnings = [str(entry) for entry in results if entry.state != requirements.AS_ASSUMED and not entry.is_blocking]
    if cluster and not is_other_system and not limits:
        try:
            name = cluster.name if cluster.single else os.uname().nodename.split(".")[0]
            warnings += find_unstartable_groups(cluster, name, Host())
        except SundogError as error:
            warnings.append(str(error))
    # The remedies for devices, links and types that this platform lacks would only mislead.
    prerequisites = find_missing_prerequisites(cluster) if cluster and (is_other_system or not limits) else []
    return HostCheckResult(prerequisites + missing + limits, warnings, [entry.plain() for entry in results])


def of_this_host() -> dict[str, Any]:
    """Return the reply to the operation `check-host`."""
    reading = read_configuration(ACTIVE_CONFIG)
    host = check_host(reading.cluster)
    return {"lacks": host.lacks, "warnings": [*map(str, reading.problems), *host.warnings], "text": host.summary}


def read_configuration(file: str, asks_host: bool = False, hosts: HostFacts = NO_HOST_FACTS) -> ValidationResult:
    from sundog.resource import parameters

    return validate_file(file, parameters(), asks_host=asks_host, hosts=hosts)
