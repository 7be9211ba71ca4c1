"""What keeps a group from stopping on this host, asked of its types and of SMF's contracts. All calls block."""

from typing import Any, Mapping, Sequence

from sundog.config.model import Group, Resource
from sundog.errors import SundogError
from sundog.kinds import defect
from sundog.resource import hook, trait
from sundog.solaris.contract import contracts
from sundog.solaris.host import Host
from sundog.solaris.storage import users

ANSWER_S = 10.0  # of a command that tells of a pool: all wait while one of them hangs
_OURS = "svc:/system/sundog/resource/"
_MOST = 5  # processes that are named; the others are counted


def holders(host: Host, group: Group, name: str) -> list[str]:
    """Who would hold up the stop of a resource, as its type tells. Raises SundogError."""
    one = next(one for one in group.resources if one.name == name)
    return list(_asked(host, one, "holders") or ())


def _asked(host: Host, one: Resource, question: str) -> Any:
    """None of a type without that function. Raises SundogError, also for a defect: the stop must go on."""
    ask = hook(one.type, question)
    try:
        return None if ask is None else ask(host, one.params)
    except SundogError:
        raise
    except Exception as error:
        raise defect(one.type, error) from error


def has_link_down(host: Host, resources: Sequence[Resource]) -> bool:
    """Is one of them on a link that is down, which its preflight lets pass? Raises SundogError."""
    return any(_asked(host, one, "links_down") for one in resources)


def lost(host: Host, group: Group) -> str:
    """What of the group only a reset of this host ends, as a pool that is lost: neither it nor what is on it can stop.

    Raises SundogError.
    """
    hasty = Host(lambda argv, *, timeout_s, **more: host.run(argv, timeout_s=min(timeout_s, ANSWER_S), **more))
    for one in group.resources:
        why = _asked(hasty, one, "lost")
        if why:
            return f"{one.name}: {why}"
    return ""


def lingering(host: Host, group: Group) -> dict[str, str]:
    """The processes of the group's commands that run yet, without the stop methods themselves. Raises SundogError."""
    begun = [one for one in contracts(host.run) if not one.zone and one.method != "stop"]
    pids = {
        one.name: [pid for contract in begun if contract.fmri == one.instance(group.name) for pid in contract.members]
        for one in group.resources
        if trait(one.type, "IN_CONTRACT")
    }
    if not any(pids.values()):
        return {}
    # Every group asks ps the same, so those that stop at the same time share its answer.
    words = users.names(host.run, [pid for one in begun if one.fmri.startswith(_OURS) for pid in one.members[:_MOST]])
    return {name: named(words, those) for name, those in pids.items() if those}


def named(words: Mapping[int, str], pids: Sequence[int]) -> str:
    """ "process 312 (postgres)", "processes 312 (postgres), 313 (postgres)"; by their numbers where ps fails."""
    names = [f"{pid} ({words[pid]})" if pid in words else str(pid) for pid in pids[:_MOST]]
    more = f" and {len(pids) - _MOST} more" if len(pids) > _MOST else ""
    return f"process{'es' if len(pids) > 1 else ''} {', '.join(names)}{more}"
