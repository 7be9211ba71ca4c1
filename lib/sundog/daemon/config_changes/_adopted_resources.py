"""Finds the resources that a change adds, and that already run. A rollback of that change leaves them running."""

import asyncio
from functools import partial
from typing import Protocol

from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.config.model import Cluster, Resource
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes import additions
from sundog.daemon.config_changes._kept_resources import list_missing, names_in_group
from sundog.daemon.config_changes._release import Releases
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, limit_check_time
from sundog.daemon.config_changes.plan import ChangePlan
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.peer_requests import PeerClient
from sundog.resource import RESOURCES
from sundog.system import host_speed

_ADOPTION_CHECK_S = 20.0


class AdoptionContext(Coordinator, Protocol):
    peers: PeerClient
    releases: Releases
    rollout: ConfigRollout
    stray_scanner: StrayScanner
    stray_survey: StraySurvey


async def find_adopted(daemon: AdoptionContext, plan: ChangePlan) -> list[str]:
    """Return the resources that the change adds, and that already run on some node.

    Raises ConfigProblem if one of them might start a second time.
    """
    added = _list_adoptable(plan.old, plan.new)
    new_resources = plan.list_additions()
    if not added and not new_resources and daemon.rollout.version is not None:
        return []
    if (absent := additions.refuse_if_absent(new_resources, daemon.node.ledger)) is not None:
        raise absent
    texts = {"source": plan.new.source, "files": dict(plan.new.files)}
    timeout_s = host_speed.scale(CHECK_TIMEOUT_S)
    own, replies = await asyncio.gather(
        check_additions(daemon, plan.new),
        daemon.peers.ask_all({"op": "adoptable", **texts}, daemon.peers.up(), timeout_s),
    )
    found = [path for reply in (own, *replies.values()) for path in reply.get("resources", ())]
    problem = additions.refuse_unless_clear(new_resources, {**replies, daemon.name: own})
    if problem is not None:
        raise problem
    return sorted(added.keys() & found)


async def check_additions(daemon: AdoptionContext, new: Cluster) -> Answer:
    """Check this node for the resources that `new` adds, and return the reply to the operation `adoptable`.

    What is active is reported in advance, so that its group starts here or waits.
    """
    await daemon.releases.wait_until_idle()  # `new` may add what this node is still handing back
    if daemon.rollout.version is None:
        # This node's configuration may still have released resources, which therefore do not count as added.
        await daemon.stray_survey.check_here("")
    added = _list_adoptable(daemon.rollout.cluster, new.at_node(daemon.name))
    ledger = daemon.node.ledger
    released = [
        path for path, resource in added.items() if daemon.name in additions.list_release_hosts(resource, ledger)
    ]
    paths = [path for path in added if path in released or daemon.name in new.groups[path.partition(".")[0]].nodes]
    check = in_thread(daemon.loop, partial(daemon.releases.host.check_activity, [(added[path], {}) for path in paths]))
    try:
        results = await limit_check_time(daemon.name, check, limit_s=_ADOPTION_CHECK_S)
    except SundogError:
        results = {}
    running = [paths[position] for position, activity in results.items() if activity and activity.adoptable]
    watched = {position: path for position, path in enumerate(paths) if added[path].watch.standby or path in released}
    active = [path for position, path in watched.items() if results.get(position)]
    _report_in_advance(daemon, new, running, [path for path in active if path not in running])
    return {
        "ok": True,
        # A resource that could not be checked may be running, so a rollback leaves it alone.
        "resources": [path for position, path in enumerate(paths) if position not in results or path in running],
        "active": active,
        "unchecked": [path for position, path in watched.items() if position not in results],
    }


def _report_in_advance(daemon: AdoptionContext, new: Cluster, adoptable: list[str], unadoptable: list[str]) -> None:
    """Report the copies of the groups that do not run, and that may start on this node."""
    groups = [
        name for name, group in new.groups.items() if daemon.name in group.nodes and not owner(daemon.node.ledger, name)
    ]
    daemon.stray_scanner.expect_adoptions(
        {name: names for name in groups if (names := names_in_group([*adoptable, *unadoptable], name))},
        [(name, resource) for name in groups for resource in names_in_group(unadoptable, name)],
    )


def _list_adoptable(old: Cluster, new: Cluster) -> dict[str, Resource]:
    """Return the added resources whose type can find them running. A replica is never released, so it is left out."""
    replicas = {f"{group.name}.{group.replica.resource}" for group in new.groups.values() if group.replica}
    return {
        path: resource
        for path, resource in list_missing(new, old).items()
        if resource.type in RESOURCES.names()
        and load_type(resource.type).defines(ResourceType.find_activity)
        and path not in replicas
    }
