"""What each host says to a configuration before it is applied. Nothing is changed.

A problem is an error where it would hit a running group on its present host, or leave a group without any host, or keep
a coordinator from starting. Elsewhere it is a warning.
"""

import asyncio
from dataclasses import replace
from functools import partial
from typing import Any, Callable, Mapping

from sundog import alert
from sundog.config.model import Cluster, Group, Resource, ZooKeeperHolder
from sundog.config.survival import fragile
from sundog.core.cause import legacy
from sundog.core.group.ills import needed
from sundog.core.lead import whole
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE
from sundog.daemon.changes.impact import altered, owner
from sundog.daemon.groups.findings import needing
from sundog.daemon.loop import Daemon
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.resource import RESOURCES
from sundog.resource.parts.precheck import Finding, Planned

#: Listing the pools reads every disk of a host.
WITHIN_S = 60.0
_TRAVEL_S = 10.0
#: Things on which other resources of the group may stand.
_FOUNDATIONS = ("pool ", "dataset ", "mountpoint ", "vnic ")

Verdict = dict[str, Any]


async def on_every_host(daemon: Daemon, new: Cluster) -> dict[str, Verdict]:
    """By node: checked, errors, warnings. A host that is down gets the configuration when it is back."""
    request = {"op": "check", "source": new.source, "files": dict(new.files)}
    own, others = await asyncio.gather(
        on_this_host(daemon, new.source, new.files),
        daemon.peers.ask_all(request, [node for node in daemon.peers.up() if node in new.nodes], WITHIN_S + _TRAVEL_S),
    )
    answers = {**others, daemon.name: {"check": own}}
    found = {
        node: answers.get(node, {}).get("check") or _unchecked(answers.get(node, {}).get("error", "it is not up"))
        for node in new.nodes
    }
    _refuse_homeless(daemon, new, found)
    kept = _left(new)
    for text, group in _left(daemon.settlement.cluster).items():
        if text not in kept:
            # Once, and under the host where the remedy is to be typed.
            verdict = found.get(owner(daemon.node.ledger, group) or "") or next(iter(found.values()))
            verdict["warnings"].append(f"group {group}: {text}")
    if daemon.name in found and daemon.settlement.cluster.nodes.keys() - new.nodes.keys():
        found[daemon.name]["warnings"] += fragile(new)
    return found


async def on_this_host(daemon: Daemon, source: str, files: Mapping[str, str]) -> Verdict:
    try:
        new = await daemon.settlement.read(source, files)
        await daemon.settlement.remember()
    except SundogError as error:
        return {"checked": True, "errors": [str(error)], "warnings": []}
    old = daemon.settlement.cluster
    active = daemon.execution.active()
    groups = _new_here(old, new, daemon.name)
    plans = _plans(daemon, new, groups)
    try:
        found = await dry_start(daemon, new, _with_preflight(groups, plans))
        more = await _in_time(daemon, partial(daemon.execution.smf.precheck, plans, new.files))
    except SundogError as error:
        return _unchecked(str(error))
    findings = [*more, *(Finding(group, text, False) for group, problems in found.items() for text in problems)]
    is_error = {
        f"group {one.group}: {one.text}": one.is_conflict or one.group in active
        for one in reversed(findings)
        if not one.is_adoptable
    }
    lacks: dict[str, list[str]] = {}
    for one in dict.fromkeys(findings):
        if not one.is_adoptable and not is_error[f"group {one.group}: {one.text}"]:
            lacks.setdefault(one.group, []).append(one.text)
    unsent = await in_thread(daemon.loop, partial(_alerts_lack, new))
    fatal = await in_thread(daemon.loop, partial(_boot_refusals, old, new))
    return {
        "checked": True,
        "errors": [text for text in reversed(is_error) if is_error[text]] + fatal,
        "warnings": [text for text in reversed(is_error) if not is_error[text]] + unsent,
        "lacks": lacks,
        "unfit": sorted({one.group for one in findings} - {one.group for one in findings if one.is_adoptable}),
    }


async def dry_start(daemon: Daemon, cluster: Cluster, groups: list[Group]) -> dict[str, list[str]]:
    """What would keep each of the groups from starting on this host. Raises SundogError."""
    known = {group.name: daemon.node.known(group.name) for group in groups}
    return dict(await _in_time(daemon, partial(daemon.execution.smf.dry_start, cluster, daemon.name, groups, known)))


async def _in_time(daemon: Daemon, check: Callable[[], Any]) -> Any:
    try:
        return await asyncio.wait_for(in_thread(daemon.loop, check), WITHIN_S)
    except asyncio.TimeoutError:
        raise SundogError(
            f"the checks on {daemon.name} did not end within {WITHIN_S:g} s", "see whether 'zpool import' answers there"
        ) from None


def refusal(verdicts: Mapping[str, Verdict]) -> str:
    return "; ".join(f"{node}: {text}" for node, verdict in verdicts.items() for text in verdict["errors"])


def _new_here(old: Cluster, new: Cluster, node: str) -> list[Group]:
    """The groups, cut down to the resources and monitors that are new to this host."""
    found = []
    for group in (group for group in new.groups.values() if node in group.nodes):
        before = old.groups.get(group.name)
        if before is not None and node in before.nodes:
            names = altered(old, new, group)
            group = replace(
                group,
                resources=tuple(one for one in group.resources if one.name in names),
                monitors=tuple(one for one in group.monitors if one not in before.monitors),
            )
        found.append(group)
    return found


def _plans(daemon: Daemon, new: Cluster, groups: list[Group]) -> list[Planned]:
    """Which checks each resource of `groups` can have on this host."""
    old = daemon.settlement.cluster
    active = daemon.execution.active()
    # A preflight would take what runs here for a leftover, and would read a changed file in its old version.
    running = {thing for name in active for thing in old.groups[name].holds}
    unwritten = [name for name, text in new.files.items() if old.files.get(name) != text]
    # What the cluster knows already may be active without a group's right, which is not for a change to judge.
    claimed = {thing for group in old.groups.values() for thing in group.holds}
    claimed.update(thing for entry in daemon.node.ledger.groups.values() for thing in entry.holds)
    plans = []
    for cut in groups:
        group = new.groups[cut.name]
        up = (
            {name for name, state in daemon.execution.states(group.name).items() if state == ONLINE}.difference(
                one.name for one in cut.resources
            )
            if group.name in active
            else set()
        )
        for one in cut.resources:
            has_preflight = running.isdisjoint(one.holds) and not any(word in unwritten for word in one.words)
            plans.append(
                Planned(group, one, has_preflight, _is_supported(group, one, up), claimed.isdisjoint(one.holds))
            )
    return plans


def _is_supported(group: Group, resource: Resource, up: set[str]) -> bool:
    """Do the resources run here that it needs, and those whose storage or link it may use without saying so?"""
    foundations = {one.name for one in group.resources if any(thing.startswith(_FOUNDATIONS) for thing in one.holds)}
    above = needing(group, resource.name)
    return bool(up or group.rules.independent) and (needed(group, resource) | foundations) - above <= up


def _with_preflight(groups: list[Group], plans: list[Planned]) -> list[Group]:
    without = {(one.group.name, one.resource.name) for one in plans if not one.has_preflight}
    found = [
        replace(group, resources=tuple(one for one in group.resources if (group.name, one.name) not in without))
        for group in groups
    ]
    return [group for group in found if group.resources or group.monitors]


def _refuse_homeless(daemon: Daemon, new: Cluster, verdicts: Mapping[str, Verdict]) -> None:
    """Make errors of the warnings about a group that is to start, and that none of its hosts could start."""
    ledger = daemon.node.ledger
    for name, group in new.groups.items():
        entry = ledger.groups.get(name, NEW)
        wanted = entry.wanted if name in daemon.settlement.cluster.groups else whole.wanted(ledger)
        if (
            wanted == ONLINE
            and entry.state == OFFLINE
            and group.rules.start == "automatic"
            and all(name in verdicts[node].get("unfit", ()) for node in group.nodes)
        ):
            first = verdicts[group.nodes[0]]
            lacks = first["lacks"].get(name, []) if "lacks" in first else legacy.warnings_about(name, first["warnings"])
            first["errors"].append(f"group {name} could start on none of its nodes: {'; '.join(lacks)}")


def _boot_refusals(old: Cluster, new: Cluster) -> list[str]:
    """What this host lacks for a new vote holder, without which its coordinator would not start again."""
    try:
        for name, holder in new.holders.items():
            if isinstance(holder, ZooKeeperHolder) and old.holders.get(name) != holder:
                from sundog.link.zookeeper import require_client

                require_client(holder)
    except ConfigProblem as error:
        return [f"its coordinator would not start again: {error}"]
    return []


def _left(cluster: Cluster) -> dict[str, str]:
    """What its resources would leave behind if they were taken out -> their group."""
    types = RESOURCES.names()  # a type whose file is gone must not hold up the change that drops it
    return {
        str(leaves(one.params)): group.name
        for group in cluster.groups.values()
        for one in group.resources
        if one.type in types and (leaves := RESOURCES.hook(one.type, "leaves")) is not None
    }


def _alerts_lack(new: Cluster) -> list[str]:
    """Never an error: no group needs an alert to run."""
    return [f"alert {name}: {text}" for name, one in new.alerts.items() for text in alert.lacks(one.type, one.params)]


def _unchecked(why: str) -> Verdict:
    return {"checked": False, "errors": [], "warnings": [f"not checked: {why}"]}
