"""Runs a monitor once on request, for `sundog monitor test`. The result causes no recovery."""

import time
from collections.abc import Mapping
from typing import Any

from sundog.config.model import Monitor
from sundog.json_types import Plain
from sundog.kinds import Condition
from sundog.messages import join, msg
from sundog.monitor import ask
from sundog.monitor.parts.any_all_results import combine_results, combine_unavailability
from sundog.monitord.health_state import clean_text
from sundog.unavailability import Unavailability

STATES = {Condition.ONLINE: "good", Condition.FAILED: "bad", Condition.UNKNOWN: "unknown"}


def check_once(
    type_name: str, params: Any, within_s: float, zone: str, verified: bool = False, variables: Mapping[str, str] = {}
) -> Plain:
    began_at = time.monotonic()
    state = ask(type_name, params, within_s, zone=zone, verified=verified, variables=variables)
    result: Plain = {
        "state": STATES[state.condition],
        "said": clean_text(state.detail),
        "warning": clean_text(state.warning),
        "took_s": round(time.monotonic() - began_at, 3),
    }
    if state.unavailable is not None:
        result["unavailable"] = {"code": state.unavailable.code, "detail": clean_text(state.unavailable.detail)}
    return result


def overall_result(monitor: Monitor, results: Mapping[str, Plain]) -> Plain:
    """Return a monitor's result. `results` holds, by name, its own result or those of its members."""
    if not monitor.members:
        return results[monitor.name]
    members = {name: (result["state"], result["said"]) for name, result in results.items()}
    findings = {
        name: Unavailability(**result["unavailable"]) for name, result in results.items() if "unavailable" in result
    }
    state, text = combine_results(monitor, members)
    unavailable = combine_unavailability(monitor, members, findings)
    return {
        **({"unavailable": unavailable._asdict()} if unavailable else {}),
        "state": state,
        "said": text,
        "took_s": max(result["took_s"] for result in results.values()),
        "warning": join(
            "; ",
            (
                msg("{name}: {warning}", name=name, warning=result["warning"])
                for name, result in results.items()
                if result["warning"]
            ),
        ),
    }
