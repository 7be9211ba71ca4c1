"""Derives the readiness findings that follow from the coordinator's state, and need no command of the host."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from sundog import platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group
from sundog.control.replies.common import FenceDeviceStatus
from sundog.core.group.readiness import ERROR, SECRET_OUTDATED, WARNING, Finding
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config.unit_setup import MAX_REASON
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.health.evidence import FenceTest
from sundog.messages import msg
from sundog.platforms.service_manager import ServiceManager
from sundog.secret.credential_files import find_named_paths
from sundog.secret.store import MODIFIED
from sundog.text import clean, shorten_message
from sundog.units import FAILED, UnitStates

_MAX_FENCE_ERROR_CHARS = 200

CONFIG_OUTDATED = Finding("config-outdated", "", ERROR, msg("this node does not have the active configuration"))
FAILFAST_DOWN = Finding("failfast-down", "", ERROR, msg("its failfast does not answer"))


class HostFindingsContext(Coordinator, Protocol):
    identity_problem: str
    reservations: ScsiReservations
    secret_replicator: SecretReplicator

    def list_network_warnings(self) -> list[Finding]: ...


def list_host_findings(daemon: HostFindingsContext) -> list[Finding]:
    """Return the faults of this node's name, key, secrets, network and fence disks. They concern every group."""
    return [
        *([Finding("identity-wrong", "", WARNING, daemon.identity_problem)] if daemon.identity_problem else ()),
        *(_describe_secret(name, state, WARNING) for name, state in daemon.secret_replicator.wrong_values.items()),
        *daemon.list_network_warnings(),
        *(Finding("reservation-refused", "", ERROR, text) for text in daemon.reservations.start_problems()),
    ]


def find_lost_secrets(secrets: SecretReplicator, group: Group, files: Mapping[str, str]) -> list[Finding]:
    """Return the missing or outdated secrets that the start needs. An edited file may have the right value."""
    lost = {
        secrets.store.path(name): _describe_secret(name, state, ERROR)
        for name, state in secrets.wrong_values.items()
        if state != MODIFIED
    }
    return [
        lost[path]
        for resource in group.resources
        if lost and not load_type_or_defaults(resource.type).MAY_FINISH_LATER
        for path in find_named_paths(lost, resource.params, files)
    ]


def _describe_secret(name: str, state: str, severity: str) -> Finding:
    if state == MODIFIED:
        text = msg("secret {name} differs from the cluster's value", name=name)
        return Finding("secret-modified", "", severity, text, msg("run 'sundog secret set {name}'", name=name))
    remedy = msg("start a node that has it, or run 'sundog secret set {name}'", name=name)
    return Finding(SECRET_OUTDATED, "", severity, msg("secret {name} is missing or outdated", name=name), remedy)


def find_config_faults(rollout: ConfigRollout) -> dict[str, list[Finding]]:
    """Return the groups that this node has not set up as the active configuration defines them."""
    found = {name: [CONFIG_OUTDATED] for name in rollout.outdated_groups}
    for name, cause in rollout.layout_errors.items():
        text = msg(
            "its {units_noun} cannot be set up: {reason}",
            units_noun=platforms.current().units_noun,
            reason=shorten_message(cause, MAX_REASON),
        )
        found[name] = [Finding("setup-failed", "", ERROR, text)]
    return found


def find_unit_faults(manager: ServiceManager, group: Group, states: UnitStates) -> Iterator[Finding]:
    commands = platforms.current().commands
    for unit in group.units:
        if unit not in states:
            text = commands.describe_missing(manager.name_of(unit))
            yield Finding("instance-missing", "", ERROR, text, msg("the next 'sundog apply' or reboot creates it"))
        elif states[unit].state is FAILED:
            subject = unit.resource or msg("group {group}", group=group.name)
            yield Finding("instance-failed", "", WARNING, commands.describe_failed(subject, manager.name_of(unit)))


def list_fence_tests(node: str, devices: Mapping[str, Sequence[FenceDeviceStatus]]) -> tuple[FenceTest, ...]:
    """Return the node's last test of each device through which it would fence another node."""
    return tuple(
        FenceTest(target, level["device"], clean(level["error"], _MAX_FENCE_ERROR_CHARS), bool(level["tested"]))
        for target, levels in devices.items()
        if target != node
        for level in levels
        if level["state"] not in ("operator", "remote")
    )
