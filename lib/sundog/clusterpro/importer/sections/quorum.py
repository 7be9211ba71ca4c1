"""Chooses the tie-breaker.

A CLUSTERPRO server that hears no other one takes over by itself. A Sundog node needs a majority of votes, so an even
number of nodes needs one more vote. A disk heartbeat's partition is the best source of it, and ping targets the second.
"""

import shlex
from collections.abc import Mapping

from sundog.clusterpro.importer.draft import PLACEHOLDER, SAFETY, STEP, TODO, Draft
from sundog.clusterpro.importer.elements import Element
from sundog.clusterpro.importer.names import Namespace
from sundog.clusterpro.importer.sections.heartbeats import MAX_HEARTBEATS, find_devices
from sundog.clusterpro.importer.sections.networks import NetworkPlan
from sundog.messages import msg

PING_MONITOR = "ping-targets"
ADD_TIE_BREAKER = msg("import with '--vote-disk DEVICE', or add a witness: docs/quorum.md")


def convert_quorum(draft: Draft, servers: dict[str, Element], plan: NetworkPlan, host_monitors: Namespace) -> None:
    pings = []
    for resolver in draft.index_by_name(draft.list_typed("networkpartition"), "NP resource", MAX_HEARTBEATS).values():
        if resolver.tag == "pingnp":
            pings.append(resolver)
            continue
        for element in (resolver, *find_devices(draft, servers, resolver).values()):
            element.mark_unsupported(
                msg("Sundog resolves a partition by a majority of votes"), msg("see docs/quorum.md")
            )
    targets = list(dict.fromkeys(ip.text for ping in pings for ip in ping.all("grp/list/ip") if ip.text))
    disks = [name for name, link in draft.get(("links",)).items() if link["type"] == "disk"]
    needs_vote = len(draft.nodes) % 2 == 0
    can_ping = bool(targets) and len(draft.nodes) == 2
    uses_ping = can_ping and not draft.options.quorum_disk and (draft.options.prefers_ping or not disks)
    if draft.options.quorum_disk:
        _add_given_disk(draft, disks, plan.names)
    elif uses_ping:
        draft.set(("quorum",), {"arbiter": "ping"})
    elif needs_vote and disks:
        _add_quorum_disk(draft, disks[0])
    elif needs_vote:
        _report_missing_vote(draft)
    for name in disks:
        _add_disk_step(draft, draft.get(("links", name)), draft.origins["links", name])
    if targets:
        _convert_pings(draft, servers, pings, targets, "" if uses_ping else host_monitors.allocate(PING_MONITOR, ""))
    if len(draft.nodes) > 2:
        text = msg(
            "a node runs groups only while it is part of a majority; under CLUSTERPRO the last server carried on"
        )
        action = msg("if most nodes are lost for good, run 'sundog quorum force'")
        draft.add_note(SAFETY, "majority", draft.root, (), text, action)


def _add_given_disk(draft: Draft, disks: list[str], names: Namespace) -> None:
    device = draft.options.quorum_disk
    link = next((name for name in disks if draft.get(("links", name, "device")) == device), "")
    disk = {"type": "disk", "device": device}
    draft.set(("quorum", "holders", link or names.allocate("quorum-disk", "")), disk)
    if not link:
        text = msg("After 'sundog apply', label the quorum disk on one node. A partition that is not blank is refused")
        draft.add_note(STEP, "label-disk", draft.root, (), text, f"sundog quorum init-disk {shlex.quote(device)}")


def _add_quorum_disk(draft: Draft, link: str) -> None:
    path = ("quorum", "holders", link)
    heartbeat = draft.origins["links", link]
    disk = draft.get(("links", link))
    draft.set(path, dict(disk), heartbeat)
    draft.add_comment(path, "The partition of the disk heartbeat also breaks the tie between the nodes.")
    if PLACEHOLDER in _devices_of(disk):
        draft.add_note(
            TODO, "foreign-device", heartbeat, path, msg("the quorum disk has no path"), msg("use that of its link")
        )


def _devices_of(disk: Mapping[str, object]) -> list[str]:
    devices = disk.get("devices")
    return list(devices.values()) if isinstance(devices, dict) else [str(disk["device"])]


def _add_disk_step(draft: Draft, disk: Mapping[str, object], element: Element) -> None:
    first_node = next(iter(draft.nodes.values()))
    text = msg(
        "After 'sundog apply', label the partition on {first_node}. This erases it, so CLUSTERPRO must be "
        "stopped. If it is blank, omit --force",
        first_node=first_node,
    )
    command = f"sundog quorum init-disk {shlex.quote(_devices_of(disk)[0])} --force unknown"
    draft.add_note(STEP, "label-disk", element, (), text, command)


def _report_missing_vote(draft: Draft) -> None:
    if len(draft.nodes) == 2:
        text = msg(
            "the two servers have no tie-breaker. Under CLUSTERPRO both would run the groups after a "
            "partition; under Sundog the failure of either node stops the other, and nothing fails over"
        )
        draft.add_note(TODO, "no-tie-breaker", draft.root.child("networkpartition"), ("nodes",), text, ADD_TIE_BREAKER)
    else:
        text = msg("if the cluster splits in half, both halves stop their groups")
        draft.add_note(SAFETY, "even-votes", draft.root, ("nodes",), text, ADD_TIE_BREAKER)


def _convert_pings(
    draft: Draft, servers: dict[str, Element], pings: list[Element], targets: list[str], monitor: str
) -> None:
    """Make the targets the tie-breaker or, if there is a better one, the host monitor `monitor`."""
    path = ("monitors", monitor, "targets") if monitor else ("quorum", "targets")
    if monitor:
        draft.set(("monitors", monitor, "type"), "ping")
    draft.set(path, targets, pings[0])
    for ping in pings:
        for device in find_devices(draft, servers, ping).values():
            for part in (device.child("type"), device.child("info")):
                part.mark_changed(path, msg("every node pings the targets"))
        for part in (ping.child("priority"), ping.child("device"), *ping.all("grp/list/ip")):
            part.mark_carried(path)
        for tag in ("interval", "timeout", "count", "retry"):
            draft.read_number(ping.child(tag), 0)
            ping.child(tag).mark_unsupported(msg("Sundog times its pings itself"))
        draft.record_name(ping, path, "heartbeats", type=ping.tag)
        if monitor:
            text = msg("votes break the tie, which excludes a split brain; a host monitor reports if no target answers")
            action = msg("to fail over when the targets are lost, add a ping monitor to the group")
            ping.mark_changed(path, text, action)
        elif len(pings) > 1 or len(ping.all("grp")) > 1:
            action = msg("if that is too few, raise quorum.threshold")
            ping.mark_changed(path, msg("all targets form one list, and one answer is enough"), action)
            draft.add_difference(ping)
        else:
            ping.mark_carried(path)
