"""Work that the coordinator runs in a child process: reading stored results, and testing a monitor once.

Weeks of results take seconds to read, and the coordinator must keep sending heartbeats. The coordinator calls these
functions by name, with keyword arguments, so their names and parameters must not change.
"""

from collections.abc import Mapping
from typing import Any

from sundog import runtime
from sundog._interfaces.monitor_type import load_monitor_type
from sundog.json_types import Plain
from sundog.monitord import result_history, result_replay

#: A host reports only its latest failures.
MAX_FAILURES = 1000


def answers(folder: str, name: str, since_s: float, step_s: int) -> Plain:
    """Return a monitor's results of the last `since_s` seconds as points for a plot."""
    return {
        "points": result_replay.plot_points(
            result_history.read(folder, name, runtime.current().time() - since_s), step_s
        )
    }


def replayed(
    folder: str,
    name: str,
    since_s: float,
    settings: list[tuple[float, int]],
    retry_every_s: float = 0.0,
    on_timeout: str = "",
) -> Plain:
    """Replay a monitor's stored results for each pair of timeout and tries, and return the failures for each pair."""
    replays = [result_replay.Replay(within_s, tries, retry_every_s, on_timeout) for within_s, tries in settings]
    # The manual of 0.7.0 shows rows of four columns. Only a monitor with retry settings adds `repeats`.
    fields = slice(None if retry_every_s else result_replay.ReplayedFailure._fields.index("repeats"))
    count = 0
    first = None
    slowest_s = 0.0
    for sample in result_history.read(folder, name, runtime.current().time() - since_s):
        count = count + 1
        first = first or sample.at
        if sample.answer == "good":
            slowest_s = max(slowest_s, sample.took_s)
        for replay in replays:
            replay.add_sample(sample)
    return {
        "answers": count,
        "first": first,
        "slowest_s": round(slowest_s, 4),
        "failures": [[failure[fields] for failure in finished.failures[-MAX_FAILURES:]] for finished in replays],
    }


def tried(spec: Mapping[str, Any], verified: bool = False) -> Plain:
    """Test a monitor once. `spec` is its definition as in the control operation `watched`."""
    from sundog.method_args import build_params, parse_args
    from sundog.monitord.single_check import check_once

    params = build_params(
        load_monitor_type(spec["type"]).Params, parse_args([f"{key}={value}" for key, value in spec["params"].items()])
    )
    return check_once(spec["type"], params, spec["within_s"], spec.get("zone", ""), verified, spec.get("variables", {}))
