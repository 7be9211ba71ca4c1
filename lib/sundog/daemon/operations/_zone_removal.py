"""The operation that makes the standbys forget zones that were stopped and removed from the configuration."""

from functools import partial

from sundog.control.operation_table import BadRequest
from sundog.daemon.config_changes import past_versions_and_durations
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, limit_check_time
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.tasks import in_thread
from sundog.messages import msg
from sundog.system import host_speed
from sundog.text import clean


async def forget_zones(call: ClientCall, group: str, zones: list[str], version: int, keeper: str, here: bool) -> Answer:
    daemon = call.daemon
    stored = await past_versions_and_durations.get_configuration(daemon, version)
    old = await daemon.rollout.parse_config(stored["source"], stored["files"])
    resources = old.groups[group].resources if group in old.groups else ()
    names = {zone: resource.name for resource in resources for zone in resource.exclusive_names("zone")}
    protected = {zone for present in call.control.zones_by_group().values() for zone in present}
    for zone in (zone for zone in zones if zone not in names or zone in protected):
        raise BadRequest(
            msg("zone {zone} was not removed from group {group}", zone=clean(zone, 80), group=clean(group, 80))
        )
    standbys = [node for node in old.groups[group].nodes if node != keeper] if zones else []
    notes: dict[str, list[str]] = {daemon.name: []}
    if daemon.name in standbys:
        at_node = old.group_at_node(group, daemon.name)
        forgotten = [names[zone] for zone in zones]
        job = partial(daemon.releases.host.hand_back, old, daemon.rollout.cluster, at_node, forgotten, False, False)
        notes[daemon.name] += await limit_check_time(daemon.name, in_thread(daemon.loop, job))
    if not here:
        request = {"op": "zone-forget", "group": group, "zones": zones, "version": version, "keeper": keeper}
        others = [node for node in standbys if node in daemon.peers.up()]
        timeout_s = host_speed.scale(2 * CHECK_TIMEOUT_S)
        replies = await daemon.peers.ask_all({**request, "here": True}, others, timeout_s)
        for node in (node for node in standbys if node != daemon.name):
            reply = replies.get(node, {})
            notes[node] = reply["notes"].get(node, []) if reply.get("ok") else list(map(_describe_remains, zones))
    return {"ok": True, "notes": {node: texts for node, texts in notes.items() if texts}}


def _describe_remains(zone: str) -> str:
    command = f"zonecfg -z {zone} delete -F"
    return msg("zone {zone} may still be configured here; to forget it: {command}", zone=zone, command=command)


HANDLERS = {"zone-forget": forget_zones}
