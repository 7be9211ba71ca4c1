"""Who may ask for which operation, and how much of an answer they see. Pure.

Rights come from RBAC authorisations. For the administrator of single groups everything is closed that is not
opened here or by `by_group` in the table of operations.
"""

from typing import Any, Callable, Iterable, Mapping, NamedTuple, Optional, Sequence

from sundog.control.operations import (
    CLUSTER_REQUESTS,
    CONFIGURE,
    MANAGE,
    OPERATIONS,
    READ,
    ROOT,
    BadRequest,
    required_right,
)
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.text import clean

AUTHORISATIONS = {
    READ: "solaris.sundog.read",
    MANAGE: "solaris.smf.manage.sundog",
    CONFIGURE: "solaris.sundog.configure",
}
ZONE_ADMINISTRATION = "solaris.zone.manage"
#: The console's account: the only one besides root that may name the user for whom it asks.
CONSOLE_USER = "sundogui"
LONGEST_NAME = 200
_STATUS_FOR_ALL = ("timeouts", "cluster", "node", "leader", "version", "config_version", "waits", "lease_s", "mode")


class Denied(SundogError):
    """The caller lacks the right."""

    code = "denied"


class Rights(NamedTuple):
    """Each of the flags includes those before it. `groups` are managed and seen without them."""

    read: bool = False
    manage: bool = False
    configure: bool = False
    root: bool = False
    groups: frozenset[str] = frozenset()

    @property
    def some(self) -> bool:
        return self.read or bool(self.groups)

    def plain(self) -> Answer:
        return {READ: self.read, MANAGE: self.manage, CONFIGURE: self.configure, "groups": sorted(self.groups)}

    @classmethod
    def from_plain(cls, told: Mapping[str, Any]) -> "Rights":
        return cls(told[READ], told[MANAGE], told[CONFIGURE], False, frozenset(told["groups"]))


EVERYTHING = Rights(True, True, True, True)


def group_authorisations(group: str, zones: Sequence[str]) -> list[str]:
    """Any of these lets a user manage the group, by the command or by svcadm.

    A zone's administrator counts only where the group has no other zone, which a move would stop too.
    """
    manage = AUTHORISATIONS[MANAGE]
    return [
        manage,
        AUTHORISATIONS[CONFIGURE],
        f"{manage}/{group}",
        *([f"{ZONE_ADMINISTRATION}/{zones[0]}"] if len(zones) == 1 else []),
    ]


def holds(held: Iterable[str], wanted: str) -> bool:
    """As svc.configd for svcadm, given the name with and without its `/OBJECT` (resource/parts/instances.py)."""
    return any(_matches(one, name) for one in held for name in (wanted, wanted.partition("/")[0]))


def _matches(pattern: str, name: str) -> bool:
    """As _auth_match of libsecdb: only a last `*` counts, for any rest of the whole name but a right to grant."""
    return (
        pattern == name
        or pattern.endswith("*")
        and name.startswith(pattern[:-1])
        and not name.rpartition(".")[2].startswith("grant")
    )


def rights_of(held: Sequence[str], zones: Mapping[str, Sequence[str]]) -> Rights:
    """`held`: the user's authorisations. `zones`: every group, with the names of its zones."""
    configure = holds(held, AUTHORISATIONS[CONFIGURE])
    if configure or holds(held, AUTHORISATIONS[MANAGE]):
        return Rights(True, True, configure)
    return Rights(
        holds(held, AUTHORISATIONS[READ]),
        groups=frozenset(
            group for group in zones if any(holds(held, one) for one in group_authorisations(group, zones[group]))
        ),
    )


def check(user: str, rights: Rights, name: str, words: Mapping[str, Any]) -> None:
    """Raises Denied unless the user may ask for that operation with these words."""
    right = required_right(name, words)
    group = words.get("group", "") if OPERATIONS[name].by_group else ""
    if name == "request" and words["request"] in CLUSTER_REQUESTS:
        group = ""
    if right not in (READ, MANAGE):
        group = ""
    if getattr(rights, right) or name == "rights" or group in rights.groups or rights.groups and name in _NARROWED:
        return
    what = clean(" ".join(filter(None, (words.get("request") or name, words.get("group")))), 200)
    if right == ROOT:
        raise Denied(f"{user} may not ask for '{what}'", "run it as root")
    if group and right == MANAGE:
        raise Denied(
            f"{user} may not ask for '{what}', which takes {AUTHORISATIONS[right]}/{clean(group, 64)}",
            f"root allows it by: sundog allow {user} {clean(group, 64)}",
        )
    raise Denied(
        f"{user} may not ask for '{what}', which takes {AUTHORISATIONS[right]}",
        f"root allows it by: sundog allow {user} --{right}",
    )


def check_others(user: str, rights: Rights, words: Mapping[str, Any], groups: Mapping[str, Any]) -> None:
    """Raises Denied if the request would also stop or move groups that are not the user's."""
    request = words["request"]
    stops = request in ("offline", "restart")
    moves = request == "move" or request == "online" and words["node"]
    touched = [words["group"]] if (stops or moves) and words["group"] in groups else []
    for name in touched:
        rules = groups[name].rules
        touched += [one for one in (rules.before if stops else rules.together) if one not in touched]
    others = sorted(set(touched) - rights.groups)
    if others:
        raise Denied(
            f"{user} may not ask for '{request} {words['group']}', which also {'stops' if stops else 'moves'} "
            + ", ".join(others),
            f"root allows it by: sundog allow {user} {' '.join(others)}",
        )


def check_bounds(rights: Rights, words: Mapping[str, Any]) -> None:
    """Raises BadRequest for a user's word that no frame or ledger should have to carry."""
    for key, value in () if rights.root else words.items():
        if (
            isinstance(value, str)
            and key in ("request", "group", "node")
            and (len(value) > LONGEST_NAME or not value.isprintable())
        ):
            raise BadRequest(f"{key} is longer than {LONGEST_NAME} characters, or has one that cannot be printed")
        if isinstance(value, (int, float)) and not 0 <= value < 2**31:
            raise BadRequest(f"{key} is negative or too large")


def confined(rights: Rights, name: str, words: Answer) -> Answer:
    """The words that are carried out: the last lines of the log are the last of one's own groups."""
    if rights.read or name != "journal" or words["group"] or words["groups"]:
        return words
    return {**words, "groups": ",".join(sorted(rights.groups))}


def visible(rights: Rights, name: str, answer: Answer) -> Optional[Answer]:
    """A line of the answer to operation `name`, as far as these rights see it; None: nothing of it."""
    if rights.read or name not in _NARROWED or answer.get("ok") is False:
        return answer
    return _NARROWED[name](answer, rights.groups)


def visible_status(rights: Rights, status: Answer) -> Answer:
    return status if rights.read else _status({"status": status}, rights.groups)["status"]


def _status(answer: Answer, groups: frozenset[str]) -> Answer:
    status = answer["status"]
    return {
        "ok": True,
        "status": {
            **{key: status[key] for key in _STATUS_FOR_ALL if key in status},
            "nodes": {
                name: {"state": node["state"], "since_s": node.get("since_s"), "links": {}}
                for name, node in status["nodes"].items()
            },
            "groups": {name: group for name, group in status["groups"].items() if name in groups},
            "maintenance": [
                one
                for one in status.get("maintenance", ())
                if (one["group"] in ("", *groups) if "factor" in one else _concerns(one["what"], groups))
            ],
            "layout_failures": [one for one in status.get("layout_failures", ()) if one["group"] in groups],
            **_health(status, groups),
            "arbiter": {},
            "host": {},
            "fence": {},
            "counters": {},
        },
    }


def _health(status: Answer, groups: frozenset[str]) -> Answer:
    """The verdict, with the problems of these groups and those that the rest of the status shows anyway."""
    if "health" not in status:
        return {}
    return {
        "health": status["health"],
        "problems": [
            one
            for one in status["problems"]
            if one["group"] in groups or one["subject"]["kind"] == "cluster" or one["code"] == "node-down"
        ],
    }


def _concerns(subject: str, groups: frozenset[str]) -> bool:
    """Maintenance of the cluster or of a node concerns every group."""
    kind, _, name = subject.rpartition(" ")
    return subject == "the cluster" or kind == "node" or kind in ("group", "") and name.partition(".")[0] in groups


def _log(answer: Answer, groups: frozenset[str]) -> Optional[Answer]:
    return answer if "entry" not in answer or answer["entry"].get("group") in groups else None


def _standbys(answer: Answer, groups: frozenset[str]) -> Answer:
    return {"ok": True, "alone": {name: why for name, why in answer["alone"].items() if name in groups}}


def _rows(key: str, *kept: str) -> Callable[[Answer, frozenset[str]], Answer]:
    return lambda answer, groups: {
        "ok": True,
        key: [row for row in answer[key] if row.get("group") in groups],
        **{name: answer[name] for name in kept if name in answer},
    }


#: Operations about all groups that a group's administrator may ask for, and what is left of their answers.
_NARROWED: dict[str, Callable[[Answer, frozenset[str]], Optional[Answer]]] = {
    "status": _status,
    "watch": _status,
    "log": _log,
    "standbys": _standbys,
    "journal": _rows("entries", "missing", "hosts", "truncated", "cursors"),
    "monitors": _rows("monitors", "unreached"),
    "resources": _rows("resources", "unreached"),
}
