"""One answer of a monitor on request, as `sundog monitor test` shows it. Nothing follows from it."""

import time
from typing import Any, Mapping

from sundog.config.model import Monitor
from sundog.json_types import Plain
from sundog.kinds import Condition
from sundog.monitor import ask
from sundog.monitor.parts.combined import combined
from sundog.monitord.judge import cleaned

STATES = {Condition.ONLINE: "good", Condition.FAILED: "bad", Condition.UNKNOWN: "unknown"}


def ask_once(type_name: str, params: Any, within_s: float, zone: str, verified: bool = False) -> Plain:
    began_at = time.monotonic()
    state = ask(type_name, params, within_s, zone=zone, verified=verified)
    return {
        "state": STATES[state.condition],
        "said": cleaned(state.detail),
        "warning": cleaned(state.warning),
        "took_s": round(time.monotonic() - began_at, 3),
    }


def outcome(monitor: Monitor, answers: Mapping[str, Plain]) -> Plain:
    """`answers`: its own, or those of its members, by name."""
    if not monitor.members:
        return answers[monitor.name]
    state, said = combined(monitor, {name: (one["state"], one["said"]) for name, one in answers.items()})
    return {
        "state": state,
        "said": said,
        "took_s": max(one["took_s"] for one in answers.values()),
        "warning": "; ".join(f"{name}: {one['warning']}" for name, one in answers.items() if one["warning"]),
    }
