"""Operations that show and change the rights of users."""

import pwd
from typing import Sequence

from sundog import platforms
from sundog.control.operation_table import MANAGE, BadRequest
from sundog.control.rights import AUTHORISATIONS, ZONE_DELEGATION, list_zone_authorisations
from sundog.daemon.operations import Answer, SharedCall
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import rbac
from sundog.system.run import run
from sundog.text import clean, shorten

_PEER_TIMEOUT_S = 20.0


async def get_rights(call: SharedCall) -> Answer:
    return {"ok": True, "user": call.caller.user, "rights": call.caller.rights.plain()}


async def change_rights(
    call: SharedCall,
    user: str,
    groups: list[str],
    rights: list[str],
    remove: bool,
    here: bool,
    by: str,
    zones: Sequence[str] = (),
) -> Answer:
    daemon = call.daemon
    if not rbac.is_user_name(user):
        raise BadRequest(msg("{user!r} is not a valid user name", user=shorten(user, 80)))
    if set(rights) - set(AUTHORISATIONS):
        raise BadRequest(msg("valid rights are {authorisations}", authorisations=", ".join(AUTHORISATIONS)))
    unknown = [name for name in groups if name not in call.control.group_names()]
    if unknown and not remove:
        raise UnknownGroup(
            msg("there is no group {group}", group=clean(unknown[0], 80)), msg("see 'sundog group list'")
        )
    protected = {zone for names in call.control.zones_by_group().values() for zone in names} if zones else set()
    unknown = [zone for zone in zones if zone not in protected]
    if unknown and not remove:
        raise BadRequest(
            msg("there is no protected zone {zone}", zone=clean(unknown[0], 80)), msg("see 'sundog zone list'")
        )
    names = [*(AUTHORISATIONS[item] for item in rights), *(f"{AUTHORISATIONS[MANAGE]}/{item}" for item in groups)]
    for zone in zones:
        names += list_zone_authorisations(zone) if remove else [f"{ZONE_DELEGATION}/{zone}"]
    if names:
        listed = ", ".join(map(platforms.current().accounts.name_right, names))
        action = msg("take from {user} {rights}") if remove else msg("give {user} {rights}")
        call.log_request(by, action.format(user=user, rights=listed))
    local, changed = await _change_local_rights(call, user, names, remove)
    hosts = {daemon.name: local}
    if not here:
        request = {
            "op": "allow",
            "user": user,
            "groups": list(groups),
            "rights": list(rights),
            "remove": remove,
            "here": True,
            "by": by,
            "zones": list(zones),
        }
        for node, reply in (await daemon.peers.ask_all(request, within_s=_PEER_TIMEOUT_S)).items():
            hosts[node] = _read_peer_result(node, reply, bool(protected.intersection(zones)))
            changed = changed or reply["ok"] and reply.get("changed", bool(names))  # An earlier version omits it.
    return {"ok": True, "user": user, "hosts": dict(sorted(hosts.items())), "changed": changed, "zones": list(zones)}


def _read_peer_result(node: str, reply: Answer, needs_zones: bool) -> Answer:
    if not reply["ok"]:
        return {"rights": None, "error": reply["error"]}
    if needs_zones and "zones" not in reply:
        return {"rights": None, "error": msg("this node runs an earlier version, which cannot delegate a zone")}
    result: Answer = reply["hosts"][node]
    return result


async def _change_local_rights(call: SharedCall, user: str, names: list[str], remove: bool) -> tuple[Answer, bool]:
    """Change a user's authorisations on this host. Return the resulting rights, and whether anything changed."""

    def change() -> bool:
        try:
            pwd.getpwnam(user)
        except KeyError:
            raise SundogError(msg("there is no user {user}", user=user), f"useradd {user}") from None
        return bool(names) and platforms.current().accounts.assign_authorisations(run, user, names, remove)

    callers = call.control.callers
    changed = False
    try:
        async with callers.change_lock:
            changed = await in_thread(call.control.loop, change)
        callers.clear_cache()
        return {"rights": (await callers.identify(0, {"as_user": user})).rights.plain(), "error": ""}, changed
    except SundogError as error:
        return {"rights": None, "error": str(error)}, changed


HANDLERS = {"rights": get_rights, "allow": change_rights}
