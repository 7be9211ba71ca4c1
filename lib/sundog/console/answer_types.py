"""The type of each operation's answer, for the OpenAPI description. Pure.

A type is written as an example of its shape: `str`, `int`, `float`, `bool`, `[ITEM]`, `{"field": TYPE}`, or one of the
three classes below. No field is required and further ones are allowed, as the coordinator may be of another version.
"""

from typing import Any, NamedTuple


class MapOf(NamedTuple):
    """An object whose keys are names, such as those of nodes."""

    value: Any


class OrNull(NamedTuple):
    value: Any


class Shared(NamedTuple):
    """A type of SHARED_TYPES."""

    name: str


_SCALARS = {str: "string", int: "integer", float: "number", bool: "boolean"}


def to_schema(shape: Any) -> dict[str, Any]:
    """Return the JSON Schema of a type."""
    if isinstance(shape, Shared):
        return {"$ref": f"#/components/schemas/{shape.name}"}
    if isinstance(shape, MapOf):
        return {"type": "object", "additionalProperties": to_schema(shape.value)}
    if isinstance(shape, OrNull):
        return {"anyOf": [to_schema(shape.value), {"type": "null"}]}
    if isinstance(shape, list):
        return {"type": "array", "items": to_schema(shape[0])}
    if isinstance(shape, dict):
        return {"type": "object", "properties": {name: to_schema(field) for name, field in shape.items()}}
    return {"type": _SCALARS[shape]}


_TEXTS = MapOf(str)
_TEXT_OR_NULL = OrNull(str)
_SECONDS_OR_NULL = OrNull(float)
_ANY_OBJECT: dict[str, Any] = {}
_CHECK_RESULT = {"state": str, "said": str, "warning": str, "for_s": float, "age_s": _SECONDS_OR_NULL}
_GROUP_STATE = {
    "state": str,
    "owner": _TEXT_OR_NULL,
    "why": str,
    "cause": Shared("Cause"),
    "since": _TEXT_OR_NULL,
    "since_s": _SECONDS_OR_NULL,
    "why_since": _TEXT_OR_NULL,
    "earlier": bool,
    "why_earlier": bool,
    "doing": str,
    "waits_for": str,
    "waits_for_groups": [str],
    "strays": [{"node": str, "adoptable": bool, "text": str}],
    "stale_pools": [{"pool": str, "since": str, "since_s": float, "loss_accepted": bool}],
}
_PREVIEW = {
    "group": str,
    "from": _TEXT_OR_NULL,
    "to": _TEXT_OR_NULL,
    "refusal": _TEXT_OR_NULL,
    "stops": [str],
    "starts": [str],
    "stop_s": _SECONDS_OR_NULL,
    "start_s": _SECONDS_OR_NULL,
    "away_s": _SECONDS_OR_NULL,
    "samples": int,
    "obstacles": [str],
}
_LOAD = {"groups": [str], "used": MapOf(float), "capacity": MapOf(float)}

SHARED_TYPES: dict[str, Any] = {
    "Rights": {"read": bool, "manage": bool, "configure": bool, "groups": [str]},
    "Problem": {
        "code": str,
        "severity": str,
        "subject": {"kind": str, "name": str},
        "node": _TEXT_OR_NULL,
        "group": _TEXT_OR_NULL,
        "since": float,
        "since_s": float,
        "message": str,
        "remedy": str,
        "planned": bool,
        "incident": bool,
        "alert_after_s": float,
    },
    "Cause": {"code": str, "node": str, "group": str, "resource": str, "monitor": str, "detail": str},
    "Node": {
        "state": str,
        "boot_id": str,
        "hostid": str,
        "links": _TEXTS,
        "since_s": _SECONDS_OR_NULL,
        "version": _TEXT_OR_NULL,
        "run": OrNull(int),
        "detached": bool,
    },
    "Group": {
        **_GROUP_STATE,
        "epoch": int,
        "wanted": str,
        "ill": str,
        "misplaced": str,
        "resources": _TEXTS,
        "serving": OrNull(bool),
        "start_error": str,
        "watch": MapOf(_CHECK_RESULT),
        "monitors": MapOf({**_CHECK_RESULT, "type": str, "resource": str, "acts": bool}),
        "failures": [{"node": str, "count": int, "reason": str, "cause": Shared("Cause")}],
        "untrusted_probes": [str],
    },
    "Maintenance": {
        "what": str,
        "done": str,
        "reason": str,
        "by": str,
        "since": float,
        "until": OrNull(float),
        "fail_over": bool,
        "factor": float,
        "group": str,
        "scope": {"node": str, "group": str, "name": str},
    },
    "LayoutFailure": {"node": str, "group": _TEXT_OR_NULL, "cause": str},
    "FenceDevice": {"device": str, "type": str, "state": str, "error": str, "tested": str},
    "Status": {
        "cluster": str,
        "node": str,
        "mode": str,
        "leader": _TEXT_OR_NULL,
        "health": str,
        "problems": [Shared("Problem")],
        "version": int,
        "config_version": int,
        "waits": str,
        "lease_s": _SECONDS_OR_NULL,
        "timeouts": {"timeout_s": float, "lease_s": float, "wait_s": float},
        "nodes": MapOf(Shared("Node")),
        "groups": MapOf(Shared("Group")),
        "maintenance": [Shared("Maintenance")],
        "monitors": MapOf(_CHECK_RESULT),
        "layout_failures": [Shared("LayoutFailure")],
        "fence": MapOf([Shared("FenceDevice")]),
        "host": _ANY_OBJECT,
        "counters": _ANY_OBJECT,
        "reports": MapOf({"age_s": _SECONDS_OR_NULL, "daemons": MapOf({"age_s": _SECONDS_OR_NULL})}),
        "arbiter": {
            "threshold": int,
            "reached": bool,
            "targets": MapOf({"answers": bool, "answered_s": _SECONDS_OR_NULL}),
        },
    },
    "JournalEntry": {
        "time": str,
        "code": str,
        "severity": str,
        "group": str,
        "node": str,
        "host": str,
        "text": str,
        "remedy": str,
        "seq": int,
        "fields": _ANY_OBJECT,
    },
    "Incident": {
        "id": str,
        "began": str,
        "ended": _TEXT_OR_NULL,
        "changed": str,
        "asked": bool,
        "late": bool,
        "headline": str,
        "severity": str,
        "kinds": [str],
        "cause": str,
        "lasted": str,
        "lasted_s": _SECONDS_OR_NULL,
        "text": str,
        "todo": [str],
        "groups": [
            {
                "group": str,
                "state": str,
                "was": str,
                "node": str,
                "since": str,
                "away_s": _SECONDS_OR_NULL,
                "why": str,
                "code": str,
            }
        ],
        "nodes": [{"node": str, "since": str, "back": _TEXT_OR_NULL, "removed": bool}],
        "finding": OrNull({"node": str, "group": str, "name": str, "warning": bool}),
        "entries": [Shared("JournalEntry")],
    },
    "Preview": {**_PREVIEW, "request": str, "others": [_PREVIEW]},
    "HostCheck": {"checked": bool, "errors": [str], "warnings": [str], "unfit": [str], "lacks": MapOf([str])},
    "Fault": {"fault": str, "groups": [str]},
    "Replay": {"within_s": float, "tries": int, "failures": [{"time": float, "node": str, "why": str, "action": str}]},
}

_ACCEPTED = {"text": str}
_SECRET_CHANGED = {"name": str, "file": str, "hosts": MapOf({"error": str, "up": bool}), "changed": bool}
_APPLIED = {
    "text": str,
    "version": int,
    "failed": _TEXTS,
    "layout_failures": [Shared("LayoutFailure")],
    "leaving": [str],
    "rolled_back": OrNull({"version": int, "restored": int, "failed": _TEXTS}),
}

#: Operation -> the fields of its answer, beside `ok`.
ANSWER_TYPES: dict[str, dict[str, Any]] = {
    "rights": {"user": str, "rights": Shared("Rights")},
    "allow": {"user": str, "hosts": MapOf({"rights": OrNull(Shared("Rights")), "error": str}), "changed": bool},
    "secrets": {
        "secrets": [
            {"name": str, "file": str, "in_use": bool, "by": _TEXT_OR_NULL, "time": _TEXT_OR_NULL, "hosts": _TEXTS}
        ],
        "unreached": _TEXTS,
    },
    "secret-set": _SECRET_CHANGED,
    "secret-remove": _SECRET_CHANGED,
    "outages": {"outages": MapOf(MapOf({"failovers": int, "planned_s": float, "unplanned_s": float}))},
    "status": {"status": Shared("Status")},
    "explain": {
        "explain": {
            **_GROUP_STATE,
            "group": str,
            "seen_by": _TEXT_OR_NULL,
            "waits": str,
            "candidates": [{"node": str, "verdict": str}],
        }
    },
    "instances": {"instances": MapOf({"resources": _TEXTS, "ill": _TEXTS, "explanation": str}), "missing": _TEXTS},
    "resources": {
        "resources": [
            {
                "group": str,
                "resource": str,
                "type": str,
                "needs": [str],
                "node": _TEXT_OR_NULL,
                "state": str,
                "health": _TEXT_OR_NULL,
                "said": str,
                "suspended": bool,
            }
        ],
        "unreached": _TEXTS,
    },
    "resource-restart": {"node": str, "resources": [str], "result": str, "reason": str},
    "quorum": {
        "quorum": {
            "leader": _TEXT_OR_NULL,
            "version": int,
            "config_digest": str,
            "format": int,
            "majority": [int],
            "changing": bool,
            "waits": str,
            "holders": MapOf(
                {
                    "kind": str,
                    "life": str,
                    "seen_life": str,
                    "votes": bool,
                    "wanted": bool,
                    "answered_s": _SECONDS_OR_NULL,
                    "answers": bool,
                    "state": str,
                }
            ),
            "forced": OrNull({"time": str, "by": str, "survivors": [str], "absent": [str]}),
            "this_node": {"life": str, "votes": bool, "distrust": str},
        }
    },
    "quorum-force": {
        "changed": bool,
        "wait_s": float,
        "force": {
            "survivors": [str],
            "lost_nodes": [str],
            "lost_holders": [str],
            "voters": [str],
            "ledger": int,
            "ledger_of": str,
            "config_version": int,
            "config_replaced": bool,
            "detached": [str],
            "redundant_pools": [str],
            "wait_s": float,
            "groups": MapOf(_ANY_OBJECT),
        },
    },
    "links": {
        "links": {
            "leader": _TEXT_OR_NULL,
            "node": str,
            "links": [{"from": str, "to": str, "link": str, "state": str, "for_s": _SECONDS_OR_NULL}],
        }
    },
    "standbys": {"alone": _TEXTS},
    "simulate": {
        "simulate": {
            "failed": [{"name": str, "kind": str}],
            "quorum": {"holds": bool, "votes": int, "needed": int, "of": int},
            "nodes": MapOf({"state": str, **_LOAD}),
            "homeless": [str],
            "notes": [str],
            "groups": MapOf({"outcome": str, "from": _TEXT_OR_NULL, "to": _TEXT_OR_NULL, "why": str}),
        }
    },
    "balance": {
        "balance": {
            "moves": [{"group": str, "with": [str], "from": str, "to": str, "why": str}],
            "before": MapOf(_LOAD),
            "after": MapOf(_LOAD),
        }
    },
    "log": {"entries": [Shared("JournalEntry")]},
    "journal": {
        "entries": [Shared("JournalEntry")],
        "hosts": [str],
        "missing": _TEXTS,
        "truncated": bool,
        "cursors": _TEXTS,
    },
    "incidents": {"incidents": [Shared("Incident")], "skipped": [str]},
    "timeline": {
        "group": str,
        "missing": _TEXTS,
        "skipped": [str],
        "moves": [
            {
                "begin": float,
                "from": _TEXT_OR_NULL,
                "to": _TEXT_OR_NULL,
                "why": str,
                "away_s": _SECONDS_OR_NULL,
                "phases": [
                    {
                        "kind": str,
                        "text": str,
                        "at_s": float,
                        "took_s": float,
                        "steps": [{"text": str, "at_s": float, "took_s": float}],
                    }
                ],
            }
        ],
    },
    "alerts": {
        "alerts": [
            {
                "alert": str,
                "type": str,
                "when": [str],
                "groups": [str],
                "waiting": int,
                "held": int,
                "trouble": str,
                "ping_s": _SECONDS_OR_NULL,
                "keys": [str],
            }
        ],
        "senders": _TEXTS,
        "missing": _TEXTS,
    },
    "alert-test": {"alerts": [{"alert": str, "type": str, "ok": bool, "error": str, "hint": str}], "warnings": [str]},
    "events": {
        "events": [
            {
                "direction": str,
                "link": str,
                "event": str,
                "id": str,
                "group": str,
                "time": float,
                "state": str,
                "text": str,
            }
        ]
    },
    "event-send": {"id": str, "changed": bool},
    "note": _ACCEPTED,
    "request": {"text": str, "changed": bool},
    "accept-loss": {"node": _TEXT_OR_NULL, "stale": [{"pool": str, "devices": [str], "last_written": str}]},
    "maintain": _ACCEPTED,
    "stretch": _ACCEPTED,
    "apply": _APPLIED,
    "node-replace": {"text": str, "version": int},
    "layout": {"causes": _TEXTS, "run": str},
    "rollback": {**_APPLIED, "restored": int},
    "diff": {
        "diff": {
            "version": int,
            "same": bool,
            "text": str,
            "lines": [str],
            "settings": [str],
            "nodes_added": [str],
            "nodes_removed": [str],
            "interrupts": bool,
            "refusal": _TEXT_OR_NULL,
            "hosts": MapOf(Shared("HostCheck")),
            "groups": [
                {
                    "group": str,
                    "action": str,
                    "node": _TEXT_OR_NULL,
                    "to": _TEXT_OR_NULL,
                    "why": str,
                    "seconds": _SECONDS_OR_NULL,
                    "stops": [str],
                    "starts": [str],
                    "keeps": [str],
                }
            ],
        }
    },
    "check": {"check": Shared("HostCheck")},
    "check-host": {"lacks": [str], "warnings": [str], "text": str},
    "collect": {"file": str, "content": str, "missing": _TEXTS},
    "export": {"version": int, "source": str, "files": _TEXTS},
    "versions": {
        "version": int,
        "here": OrNull(int),
        "previous": int,
        "versions": [
            {
                "version": int,
                "time": float,
                "change": str,
                "author": str,
                "comment": str,
                "digest": str,
                "original": bool,
                "undoes": int,
            }
        ],
    },
    "preview": {"preview": Shared("Preview")},
    "preview-drain": {"previews": [Shared("Preview")]},
    "obstacles": {"obstacles": [str]},
    "preflight": {"preflight": [{"group": str, "node": str, "state": str, "problems": [str]}]},
    "rehearse": {
        "rehearsal": {
            "faults": int,
            "trials": int,
            "untried": int,
            "seed": int,
            "assumed_s": float,
            "single_points": [Shared("Fault")],
            "pairs": [Shared("Fault")],
            "two_owners": [Shared("Fault")],
            "groups": [
                {
                    "group": str,
                    "runs": bool,
                    "outages": int,
                    "measured": bool,
                    "expected_s": _SECONDS_OR_NULL,
                    "worst_s": _SECONDS_OR_NULL,
                    "worst_fault": _TEXT_OR_NULL,
                }
            ],
        }
    },
    "fence": _ACCEPTED,
    "fence-test": {"fence": MapOf([Shared("FenceDevice")])},
    "monitors": {
        "unreached": _TEXTS,
        "monitors": [
            {
                **_CHECK_RESULT,
                "group": str,
                "monitor": str,
                "type": str,
                "resource": str,
                "node": _TEXT_OR_NULL,
                "acts": bool,
                "frozen": bool,
                "within_s": float,
                "took_s": _SECONDS_OR_NULL,
                "slowest_s": _SECONDS_OR_NULL,
            }
        ],
    },
    "monitor-answers": {
        "within_s": float,
        "step_s": int,
        "unreached": _TEXTS,
        "points": [{"time": float, "node": str, "count": int, "took_s": float, "state": str}],
    },
    "monitor-replay": {
        "answers": int,
        "first": OrNull(float),
        "slowest_s": float,
        "unreached": _TEXTS,
        "present": Shared("Replay"),
        "proposed": Shared("Replay"),
    },
    "monitor-test": {"node": str, "state": str, "said": str, "warning": str, "took_s": float},
    "freeze": _ACCEPTED,
}
