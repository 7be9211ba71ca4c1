"""Converts typed requests to and from `frames.Ask`, their form on the wire.

`Ask` has the same few fields for all requests, and their meaning depends on `op`. Nodes of different versions exchange
it, so the layouts in this module never change. No other module reads or fills these fields.

Decoding never fails. An unknown `op` becomes UnknownRequest, an unreadable record becomes None, and an unreadable
number becomes one that matches nothing in the ledger. The leader's handlers answer those without a change.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, get_args

from sundog.core.cause.truncation import truncate_reason
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger._suspensions import OWN
from sundog.core.ledger.fence_records import FenceRecord, PowerOff
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.right_records import RightRecord
from sundog.core.ledger.timeouts import TimeoutMultiplier
from sundog.core.messages import requests
from sundog.core.messages.frames import Ask
from sundog.core.messages.requests import LeaderRequest, RequestEnvelope

_INVALID_NUMBER = -1  # no epoch, configuration version or end time has this value
_MAX_REASON = 100  # characters
_MAX_AUTHOR = 50
#: The requests with the field `accepts_outage`, and its key in `Ask.extends`.
_PLANNED = get_args(requests.PlannedRequest)
_ACCEPTS_OUTAGE = "accepts-outage"


def encode(envelope: RequestEnvelope) -> Ask:
    """Return the wire form of a request."""
    return replace(_encode_request(envelope.request), ask=envelope.id, base=envelope.base_digest)


def decode(ask: Ask) -> RequestEnvelope:
    """Return the typed form of a request from any version."""
    decoder = _DECODERS.get(ask.op)
    request = requests.UnknownRequest(ask.op, ask.group) if decoder is None else decoder(ask)
    return RequestEnvelope(ask.ask, with_consent(request, _ACCEPTS_OUTAGE in ask.extends), ask.base)


def with_consent(request: LeaderRequest, accepts_outage: bool) -> LeaderRequest:
    """Return the request with an operator's consent to an outage, if it can have that."""
    return replace(request, accepts_outage=True) if accepts_outage and isinstance(request, _PLANNED) else request


def parse_command(name: str, group: str = "", node: str = "") -> LeaderRequest:
    """Return the request for an operator's command, such as "move-anyway". Commands have the names of the wire."""
    return decode(Ask("", name, group, node)).request


def name_of(request: LeaderRequest) -> str:
    """Return the name that the request has on the wire."""
    return _encode_request(request).op


def subject_of(request: LeaderRequest) -> dict[str, str]:
    """Return the keys "group" and "node" with the names in the request, joined by commas. Omit an empty one."""
    ask = _encode_request(request)
    return {key: names for key, names in (("group", ask.group), ("node", ask.node)) if names}


def _encode_request(request: LeaderRequest) -> Ask:
    ask = _ENCODERS[type(request)](request)
    has_consent = isinstance(request, _PLANNED) and request.accepts_outage
    return replace(ask, extends={**ask.extends, _ACCEPTS_OUTAGE: ()}) if has_consent else ask


# ---- fields


def _join(names: tuple[str, ...]) -> str:
    return ",".join(names)


def _split(names: str) -> tuple[str, ...]:
    return tuple(names.split(",")) if names else ()


def _decode_batch(ask: Ask) -> dict[str, str]:
    """Return group -> node. `group` and `node` are lists of the same length, and a node may be empty."""
    return dict(zip(ask.group.split(","), ask.node.split(",")))


def _encode_batch(op: str, nodes: Mapping[str, str], restarter: str) -> Ask:
    return Ask("", op, ",".join(nodes), ",".join(nodes.values()), restarter)


def _decode_number(text: str) -> int:
    """Accept only the spelling that `str` gives a number."""
    try:
        number = int(text)
    except ValueError:
        return _INVALID_NUMBER
    return number if str(number) == text else _INVALID_NUMBER


def _decode_restore(ask: Ask) -> requests.RestoreKeptData:
    numbers = [_decode_number(text) for text in _split(ask.digest)]
    epoch, guid, timeline = numbers if len(numbers) == 3 and min(numbers) >= 0 else [_INVALID_NUMBER] * 3
    return requests.RestoreKeptData(ask.group, ask.node, epoch, guid, timeline)


def _encode_expiry(expired_at: int | None) -> str:
    return "" if expired_at is None else str(expired_at)


def _decode_expiry(text: str) -> int | None:
    return _decode_number(text) if text else None


def encode_incarnation(incarnation: int | None) -> tuple[str, ...]:
    """Return a coordinator's incarnation as `Ask.voters` carries it."""
    return () if incarnation is None else (str(incarnation),)


def _decode_incarnation(values: tuple[str, ...]) -> int | None:
    try:
        return int(values[0]) if values else None
    except ValueError:
        return None


def encode_maintenance(record: MaintenanceRecord | None) -> tuple[str, ...]:
    """Return a maintenance record as `Ask.voters` carries it."""
    if record is None:
        return ()
    return (record.reason, record.by, str(record.since), str(record.until), "fails-over" if record.fails_over else "")


def _encode_suspender(record: MaintenanceRecord | None, which: str = OWN) -> dict[str, tuple[str, ...]]:
    """Return the caller, and the suspensions that a `resume` ends, as `Ask.extends` carries them."""
    caller = record.caller if record else ""
    return {"caller": (caller,), "which": (which,)} if caller or which != OWN else {}


def _decode_maintenance(ask: Ask) -> MaintenanceRecord | None:
    """The receiver shortens the texts of a maintenance record."""
    try:
        reason, by, since, until, fails_over = ask.voters
        return MaintenanceRecord(
            truncate_reason(reason, _MAX_REASON),
            truncate_reason(by, _MAX_AUTHOR),
            int(since),
            int(until),
            bool(fails_over),
            "".join(ask.extends.get("caller", ())),
        )
    except ValueError:
        return None


def _encode_switch(request: requests.SwitchResource) -> Ask:
    record = request.record
    values: tuple[str, ...] = ()
    if record is not None:
        texts = truncate_reason(record.reason, _MAX_REASON), truncate_reason(record.by, _MAX_AUTHOR)
        values = (*texts, str(record.since), str(record.halted_in), "overrule" if request.may_overrule else "")
    return Ask(
        "", "resource-stop" if request.is_stop else "resource-start", request.group, "", request.resource, values
    )


def _decode_switch(ask: Ask) -> requests.SwitchResource:
    request = requests.SwitchResource(ask.group, ask.digest, ask.op == "resource-stop", None)
    try:
        reason, by, since, halted_in, may_overrule = ask.voters
        return replace(
            request, record=StopRecord(reason, by, int(since), int(halted_in)), may_overrule=bool(may_overrule)
        )
    except ValueError:
        return request


def _encode_rights(request: requests.ChangeRights) -> Ask:
    values = [value for record in request.records for value in (*record.key, "granted" if record.is_granted else "")]
    return Ask("", "adopt-rights" if request.is_adoption else "change-rights", voters=tuple(values))


def _decode_rights(ask: Ask) -> requests.ChangeRights:
    rows = zip(ask.voters[0::4], ask.voters[1::4], ask.voters[2::4], ask.voters[3::4])
    records = tuple(RightRecord(user, scope, name, bool(granted)) for user, scope, name, granted in rows)
    return requests.ChangeRights(records, ask.op == "adopt-rights")


def _encode_fence_record(record: FenceRecord) -> tuple[str, ...]:
    return (record.uuid, *map(_join, (record.running_on, record.stale_on, record.distrusted, record.seen_by)))


def _encode_fence_findings(request: requests.RecordFenceFindings) -> Ask:
    values = _encode_fence_record(request.before) + _encode_fence_record(request.after)
    if request.before.power_off or request.after.power_off:
        power_offs = (request.before.power_off, request.after.power_off)
        for power_off in power_offs:
            values += (power_off.boot_id, power_off.device, str(power_off.at)) if power_off else ("", "", "")
        hosts = tuple(record.host if record else "" for record in power_offs)
        values += hosts if any(hosts) else ()
    return Ask("", "fence-findings", node=request.node, voters=values)


def _decode_fence_record(values: tuple[str, ...], power_off: tuple[str, ...], host: str) -> FenceRecord:
    running_on, stale_on, distrusted, seen_by = map(_split, values[1:])
    boot_id, device, at = power_off or ("", "", "")
    decoded = PowerOff(boot_id, device, _decode_number(at), host) if boot_id else None
    return FenceRecord(values[0], running_on, stale_on, distrusted, seen_by, decoded)


def _decode_fence_findings(ask: Ask) -> requests.RecordFenceFindings:
    """`voters` has five fields of each record, and then three of each `power_off` if there is one.

    The `host` of each may follow. Anything else is read as no change.
    """
    values = ask.voters if len(ask.voters) in (10, 16, 18) else ("",) * 10
    host_before, host_after = values[16:] or ("", "")
    before = _decode_fence_record(values[:5], values[10:13], host_before)
    return requests.RecordFenceFindings(ask.node, before, _decode_fence_record(values[5:10], values[13:16], host_after))


def encode_stretch(stretch: TimeoutMultiplier | None) -> tuple[str, ...]:
    """Return a timeout multiplier as `Ask.voters` carries it. The sender shortens its texts."""
    if stretch is None:
        return ()
    return (
        str(stretch.factor),
        truncate_reason(stretch.reason, _MAX_REASON),
        truncate_reason(stretch.by, _MAX_AUTHOR),
        str(stretch.since),
        str(stretch.until),
    )


def _decode_stretch(values: tuple[str, ...]) -> TimeoutMultiplier | None:
    try:
        factor, reason, by, since, until = values
        stretch = TimeoutMultiplier(float(factor), reason, by, int(since), int(until))
    except ValueError:
        return None
    return stretch if math.isfinite(stretch.factor) else None  # a ledger with NaN or infinity cannot be stored


def _decode_apply(ask: Ask, changes_members: bool) -> requests.ApplyConfiguration:
    return requests.ApplyConfiguration(
        ask.digest, _split(ask.group), _split(ask.node), ask.voters, ask.extends, changes_members, ask.release
    )


# ---- layouts. The positional fields of Ask are: ask, op, group, node, digest, voters.

_ENCODERS: Mapping[type, Callable[[Any], Ask]] = {
    requests.OnlineGroup: lambda request: Ask(
        "",
        "online-unless-manual" if request.avoids_manual_standby else "online",
        request.group,
        request.node,
        request.restarter,
    ),
    requests.OfflineGroup: lambda request: Ask(
        "", "offline-anyway" if request.force else "offline", request.group, digest=request.restarter
    ),
    requests.MoveGroup: lambda request: Ask(
        "", "move-anyway" if request.force else "move", request.group, request.node
    ),
    requests.HandOverGroup: lambda request: Ask(
        "", "leave" if request.force else "leave-gently", request.group, request.node
    ),
    requests.StartDespiteSilentSite: lambda request: Ask("", "start-despite-silent-site", request.group, request.node),
    requests.RestartGroup: lambda request: Ask("", "restart", request.group),
    requests.ClearFailures: lambda request: Ask("", "clear", request.group, request.node),
    requests.AcceptIdentity: lambda request: Ask("", "accept", request.group),
    requests.AcceptDataLoss: lambda request: Ask(
        "",
        "accept-replica-loss" if request.replica else "accept-loss",
        request.group,
        request.node,
        str(request.epoch),
        extends={**request.device_tags, "logs": request.without_logs} if request.without_logs else request.device_tags,
    ),
    requests.RestoreKeptData: lambda request: Ask(
        "",
        "replica-restore-check" if request.dry_run else "replica-restore",
        request.group,
        request.node,
        f"{request.epoch},{request.kept_guid},{request.timeline}",
    ),
    requests.PauseReplica: lambda request: Ask(
        "", "replica-pause" if request.paused else "replica-resume", request.group
    ),
    requests.SwitchResource: _encode_switch,
    requests.OnlineGroups: lambda request: _encode_batch("online-each", request.nodes, request.restarter),
    requests.OfflineGroups: lambda request: _encode_batch(
        "offline-each", dict.fromkeys(request.groups, ""), request.restarter
    ),
    requests.ClearGroups: lambda request: _encode_batch("clear-each", request.nodes, request.restarter),
    requests.StopCluster: lambda request: Ask("", "stop-cluster-anyway" if request.force else "stop-cluster"),
    requests.StartCluster: lambda request: Ask("", "start-cluster"),
    requests.MoveVotes: lambda request: Ask("", "move-votes", digest=request.site),
    requests.AbandonTakeover: lambda request: Ask("", "abandon-takeover", digest=str(request.generation)),
    requests.OpenFailbackWindow: lambda request: Ask("", "failback-window", _join(request.groups)),
    requests.ApplyConfiguration: lambda request: Ask(
        "",
        "apply-members" if request.changes_members else "apply",
        _join(request.changed_groups),
        _join(request.nodes),
        request.digest,
        request.voters,
        extends=request.live_groups,
        release=request.release,
    ),
    requests.BeginProbation: lambda request: Ask("", "probation-begin", _join(request.groups), digest=request.mark),
    requests.EndProbation: lambda request: Ask("", "probation-end", _join(request.groups), digest=request.mark),
    requests.PrepareRemoval: lambda request: Ask(
        "", "depart", _join(request.stopped_groups), _join(request.remaining), _join(request.leaving), request.voters
    ),
    requests.CancelRemoval: lambda request: Ask("", "stay", digest=_join(request.nodes)),
    requests.ReplaceNode: lambda request: Ask(
        "",
        "replace-node-check" if request.dry_run else "replace-node",
        node=request.node,
        digest=str(request.config_version),
    ),
    requests.DetachNode: lambda request: Ask(
        "", "detach", "", request.node, request.boot_id, encode_incarnation(request.incarnation)
    ),
    requests.AttachNode: lambda request: Ask(
        "", "attach", "", request.node, request.boot_id, encode_incarnation(request.incarnation)
    ),
    requests.FenceNode: lambda request: Ask(
        "", "fence-forced" if request.force else "fence", "", request.node, request.boot_id
    ),
    requests.ConfirmFence: lambda request: Ask("", "fence-confirm", "", request.node, request.boot_id),
    requests.RecordFenceFindings: _encode_fence_findings,
    requests.ChangeRights: _encode_rights,
    requests.RecordPatchRun: lambda request: Ask("", "patch", patch=request.run),
    requests.BeginMaintenance: lambda request: Ask(
        "",
        "suspend",
        request.group,
        request.node,
        voters=encode_maintenance(request.record),
        extends=_encode_suspender(request.record),
    ),
    requests.EndMaintenance: lambda request: Ask(
        "",
        "resume",
        request.group,
        request.node,
        _encode_expiry(request.expired_at),
        encode_maintenance(request.record),
        extends=_encode_suspender(request.record, request.which) | ({} if request.may_overrule else {"only-own": ()}),
    ),
    requests.StretchTimeouts: lambda request: Ask("", "stretch", request.group, voters=encode_stretch(request.stretch)),
    requests.ResetTimeouts: lambda request: Ask(
        "", "unstretch", request.group, digest=_encode_expiry(request.expired_at)
    ),
    requests.QueryPlacement: lambda request: Ask("", "explain", request.group),
    requests.QueryQuorum: lambda request: Ask("", "quorum"),
    requests.QueryLinks: lambda request: Ask("", "links"),
    requests.QueryFitness: lambda request: Ask("", "fitness", request.group),
    requests.QueryStandbys: lambda request: Ask("", "standbys"),
    requests.QueryShutdown: lambda request: Ask("", "retire", node=request.node),
    requests.UnknownRequest: lambda request: Ask("", request.name, request.group),
}

_DECODERS: Mapping[str, Callable[[Ask], LeaderRequest]] = {
    "online": lambda ask: requests.OnlineGroup(ask.group, ask.node, restarter=ask.digest),
    "online-unless-manual": lambda ask: requests.OnlineGroup(ask.group, ask.node, avoids_manual_standby=True),
    "offline": lambda ask: requests.OfflineGroup(ask.group, restarter=ask.digest),
    "offline-anyway": lambda ask: requests.OfflineGroup(ask.group, force=True, restarter=ask.digest),
    "move": lambda ask: requests.MoveGroup(ask.group, ask.node),
    "move-anyway": lambda ask: requests.MoveGroup(ask.group, ask.node, force=True),
    "leave-gently": lambda ask: requests.HandOverGroup(ask.group, ask.node),
    "leave": lambda ask: requests.HandOverGroup(ask.group, ask.node, force=True),
    "start-despite-silent-site": lambda ask: requests.StartDespiteSilentSite(ask.group, ask.node),
    "restart": lambda ask: requests.RestartGroup(ask.group),
    "clear": lambda ask: requests.ClearFailures(ask.group, ask.node),
    "accept": lambda ask: requests.AcceptIdentity(ask.group),
    "accept-loss": lambda ask: requests.AcceptDataLoss(
        ask.group,
        ask.node,
        _decode_number(ask.digest),
        {pool: tags for pool, tags in ask.extends.items() if pool != "logs"},
        without_logs=ask.extends.get("logs", ()),
    ),
    "accept-replica-loss": lambda ask: requests.AcceptDataLoss(
        ask.group, ask.node, _decode_number(ask.digest), ask.extends, replica=True
    ),
    "replica-restore": _decode_restore,
    "replica-restore-check": lambda ask: replace(_decode_restore(ask), dry_run=True),
    "replica-pause": lambda ask: requests.PauseReplica(ask.group),
    "replica-resume": lambda ask: requests.PauseReplica(ask.group, paused=False),
    "resource-stop": _decode_switch,
    "resource-start": _decode_switch,
    "online-each": lambda ask: requests.OnlineGroups(_decode_batch(ask), restarter=ask.digest),
    "offline-each": lambda ask: requests.OfflineGroups(tuple(_decode_batch(ask)), restarter=ask.digest),
    "clear-each": lambda ask: requests.ClearGroups(_decode_batch(ask), restarter=ask.digest),
    "stop-cluster": lambda ask: requests.StopCluster(),
    "stop-cluster-anyway": lambda ask: requests.StopCluster(force=True),
    "start-cluster": lambda ask: requests.StartCluster(),
    "move-votes": lambda ask: requests.MoveVotes(ask.digest),
    "abandon-takeover": lambda ask: requests.AbandonTakeover(_decode_number(ask.digest)),
    "failback-window": lambda ask: requests.OpenFailbackWindow(_split(ask.group)),
    "apply": lambda ask: _decode_apply(ask, changes_members=False),
    "apply-members": lambda ask: _decode_apply(ask, changes_members=True),
    "probation-begin": lambda ask: requests.BeginProbation(_split(ask.group), mark=ask.digest),
    "probation-end": lambda ask: requests.EndProbation(_split(ask.group), mark=ask.digest),
    "depart": lambda ask: requests.PrepareRemoval(
        leaving=_split(ask.digest), remaining=_split(ask.node), voters=ask.voters, stopped_groups=_split(ask.group)
    ),
    "stay": lambda ask: requests.CancelRemoval(_split(ask.digest)),
    "replace-node": lambda ask: requests.ReplaceNode(ask.node, _decode_number(ask.digest)),
    "replace-node-check": lambda ask: requests.ReplaceNode(ask.node, _decode_number(ask.digest), dry_run=True),
    "detach": lambda ask: requests.DetachNode(ask.node, ask.digest, _decode_incarnation(ask.voters)),
    "attach": lambda ask: requests.AttachNode(ask.node, ask.digest, _decode_incarnation(ask.voters)),
    "fence": lambda ask: requests.FenceNode(ask.node, boot_id=ask.digest),
    "fence-forced": lambda ask: requests.FenceNode(ask.node, boot_id=ask.digest, force=True),
    "fence-confirm": lambda ask: requests.ConfirmFence(ask.node, boot_id=ask.digest),
    "fence-findings": _decode_fence_findings,
    "change-rights": _decode_rights,
    "adopt-rights": _decode_rights,
    "patch": lambda ask: requests.RecordPatchRun(ask.patch),
    "suspend": lambda ask: requests.BeginMaintenance(_decode_maintenance(ask), ask.group, ask.node),
    "resume": lambda ask: requests.EndMaintenance(
        ask.group,
        ask.node,
        _decode_expiry(ask.digest),
        _decode_maintenance(ask),
        "".join(ask.extends.get("which", [OWN])),
        "only-own" not in ask.extends,
    ),
    "stretch": lambda ask: requests.StretchTimeouts(_decode_stretch(ask.voters), ask.group),
    "unstretch": lambda ask: requests.ResetTimeouts(ask.group, _decode_expiry(ask.digest)),
    "explain": lambda ask: requests.QueryPlacement(ask.group),
    "quorum": lambda ask: requests.QueryQuorum(),
    "links": lambda ask: requests.QueryLinks(),
    "fitness": lambda ask: requests.QueryFitness(ask.group),
    "standbys": lambda ask: requests.QueryStandbys(),
    "retire": lambda ask: requests.QueryShutdown(ask.node),
}
