"""Operations that show and change the rights of users."""

from collections.abc import Awaitable, Callable, Sequence

from sundog import platforms, polling
from sundog.control.operation_table import BadRequest
from sundog.control.rights import AUTHORISATIONS
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.right_records import CLUSTER, GROUP, ZONE, RightRecord
from sundog.core.messages.requests import ChangeRights
from sundog.daemon.cluster_rights import PEER_TIMEOUT_S
from sundog.daemon.host_rights import Right, name_authorisation
from sundog.daemon.operations import Answer, ClientCall, SharedCall
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import rbac
from sundog.text import clean, shorten

_POLL_S = 0.05


async def get_rights(call: SharedCall) -> Answer:
    return {"ok": True, "user": call.caller.user, "rights": call.caller.rights.plain()}


def accept_request(
    call: SharedCall,
    user: str,
    groups: Sequence[str],
    rights: Sequence[str],
    zones: Sequence[str],
    remove: bool,
    by: str,
) -> list[Right]:
    """Check and log a request of the operation `allow`, and return the rights that it names. Raises SundogError."""
    if not rbac.is_user_name(user):
        raise BadRequest(msg("{user!r} is not a valid user name", user=shorten(user, 80)))
    if set(rights) - set(AUTHORISATIONS):
        raise BadRequest(msg("valid rights are {authorisations}", authorisations=", ".join(AUTHORISATIONS)))
    unknown = [name for name in groups if name not in call.control.group_names()]
    if unknown and not remove:
        raise UnknownGroup(
            msg("there is no group {group}", group=clean(unknown[0], 80)), msg("see 'sundog group list'")
        )
    unknown = [zone for zone in zones if zone not in _list_protected_zones(call)]
    if unknown and not remove:
        raise BadRequest(
            msg("there is no protected zone {zone}", zone=clean(unknown[0], 80)), msg("see 'sundog zone list'")
        )
    named = [(scope, name) for scope, names in ((CLUSTER, rights), (GROUP, groups), (ZONE, zones)) for name in names]
    if named:
        listed = ", ".join(platforms.current().accounts.name_right(name_authorisation(*right)) for right in named)
        action = msg("take from {user} {rights}") if remove else msg("give {user} {rights}")
        call.log_request(by, action.format(user=user, rights=listed))
    return named


def _list_protected_zones(call: SharedCall) -> set[str]:
    return {zone for names in call.control.zones_by_group().values() for zone in names}


async def change_local_rights(call: SharedCall, user: str, change: Callable[[], Awaitable[bool]]) -> Answer:
    """Make a change on this host. Return the reply to `allow`, with the resulting rights or the error."""
    changed = False
    result: Answer
    try:
        changed = await change()
        call.control.callers.clear_cache()
        result = {"rights": (await call.control.callers.identify(0, {"as_user": user})).rights.plain(), "error": ""}
    except SundogError as error:
        result = {"rights": None, "error": str(error)}
    return {"ok": True, "user": user, "hosts": {call.daemon.name: result}, "changed": changed}


async def change_rights(
    call: ClientCall,
    user: str,
    groups: list[str],
    rights: list[str],
    remove: bool,
    here: bool,
    by: str,
    zones: Sequence[str] = (),
) -> Answer:
    named = accept_request(call, user, groups, rights, zones, remove, by)
    if named and not here and supports(call.daemon.node.ledger.format, Feature.CLUSTER_RIGHTS):
        reply = await _record_rights(call, user, named, remove)
    else:
        fields = {"groups": list(groups), "rights": list(rights), "zones": list(zones), "remove": remove, "by": by}
        reply = await _ask_hosts(call, user, named, [] if here else call.daemon.peers.others(), fields)
    return {**reply, "hosts": dict(sorted(reply["hosts"].items())), "zones": list(zones)}


async def _ask_hosts(call: ClientCall, user: str, named: list[Right], nodes: Sequence[str], fields: Answer) -> Answer:
    """Read the user's rights here and on these nodes. A change has no record, so a node that is down misses it."""
    daemon = call.daemon
    remove = fields.get("remove", False)
    reply = await change_local_rights(call, user, lambda: daemon.cluster_rights.change_here(user, named, remove))
    request = {"op": "allow", "user": user, "here": True, **fields}
    for node, theirs in (await daemon.peers.ask_all(request, nodes, PEER_TIMEOUT_S)).items():
        reply["hosts"][node] = _read_peer_result(node, theirs)
        reply["changed"] |= theirs["ok"] and theirs["changed"]
    return reply


def _read_peer_result(node: str, reply: Answer) -> Answer:
    if not reply["ok"]:
        return {"rights": None, "error": reply["error"]}
    result: Answer = reply["hosts"][node]
    return result


async def _record_rights(call: ClientCall, user: str, named: list[Right], remove: bool) -> Answer:
    """Record the change in the ledger, and wait until the members have applied it."""
    daemon = call.daemon
    before = await _apply_on_members(call, user, 0)
    if not remove and all(user in reply["missing_users"] for reply in before.values()):
        # A mistyped name would otherwise keep the right for whoever gets that account.
        raise SundogError(msg("there is no user {user}", user=user), f"useradd {user}")
    records = tuple(RightRecord(user, scope, name, not remove) for scope, name in named)
    recorded = {record.key: record.is_granted for record in daemon.node.ledger.rights}
    changed = any(recorded.get(record.key, False) != record.is_granted for record in records)
    changed |= any(
        (list(record.key) in reply["granted"]) == remove and user not in reply["missing_users"]
        for reply in before.values()
        for record in records
    )
    version = daemon.node.ledger.version
    await daemon.cluster_rights.record(ChangeRights(records))
    await polling.wait_until_async(
        lambda: any(record.key == records[0].key and record.version > version for record in daemon.node.ledger.rights),
        daemon.cluster.timing.timeout_s,
        _POLL_S,
    )
    after = await _apply_on_members(call, user, daemon.node.ledger.version)
    hosts = (await _ask_hosts(call, user, [], [node for node in after if node != daemon.name], {}))["hosts"]
    for node in daemon.cluster.nodes:
        if node not in after:
            hosts[node] = _describe_pending(msg("it does not answer, and follows when it rejoins the cluster"))
        elif user in after[node]["errors"]:
            hosts[node] = {"rights": None, "error": after[node]["errors"][user]}
        elif user in after[node]["missing_users"]:
            text = msg("it has no user {user}") if remove else msg("{user} gets the right when that user exists here")
            hosts[node] = _describe_pending(text.format(user=user))
    return {"ok": True, "user": user, "hosts": hosts, "changed": changed}


def _describe_pending(text: str) -> Answer:
    return {"rights": None, "error": "", "pending": text}


async def _apply_on_members(call: ClientCall, user: str, version: int) -> dict[str, Answer]:
    """Return the reply to `rights-apply` of this node, and of each member that has sent one."""
    peers = call.daemon.peers
    local = await apply_rights(call, version, [user])
    request = {"op": "rights-apply", "version": version, "users": [user]}
    replies = await peers.ask_all(request, peers.up(), PEER_TIMEOUT_S)
    return {call.daemon.name: local, **{node: reply for node, reply in replies.items() if reply["ok"]}}


async def apply_rights(call: ClientCall, version: int, users: list[str]) -> Answer:
    result = await call.daemon.cluster_rights.apply(version)
    return {
        "ok": True,
        "granted": [[user, *right] for user in users for right in sorted(result.granted.get(user, ()))],
        "missing_users": await call.daemon.cluster_rights.list_missing_accounts(users),
        "errors": {user: result.errors[user] for user in users if user in result.errors},
    }


HANDLERS = {"rights": get_rights, "allow": change_rights, "rights-apply": apply_rights}
