"""Converts when a monitor checks, how often it retries, and what a timeout means.

CLUSTERPRO's retries are a whole interval apart, and a timeout counts as one error unless a switch says otherwise. One
of NEC's lists marks both switches as on by default. But NEC's own scripts and files turn them on, and clp.conf holds
only what differs from the defaults. An omitted switch is therefore taken to be off, and the report says so.
"""

from typing import NamedTuple

from sundog.clusterpro.importer.behaviour import MIN_START_WAIT_S
from sundog.clusterpro.importer.draft import ASSUMED
from sundog.clusterpro.importer.sections.monitor_recovery import LOCAL_SERVER
from sundog.clusterpro.importer.sections.monitor_types import MonitorJob
from sundog.clusterpro.importer.yaml_writer import format_duration
from sundog.config.sections.monitors import MAX_TRIES
from sundog.messages import msg

MAX_INTERVAL_S = MAX_START_WAIT_S = 3600
MAX_TIMEOUT_S = 600
_POLLING_KEYS = {"polling/interval": "every", "polling/timeout": "within", "polling/reconfirmation": "tries"}
_NO_RETRY = "emergency/timeout/notreconfirmation/use"
_NO_RECOVERY = "emergency/timeout/notrecovery/use"
_START_WAITS = ("firstmonwait", "parameters/waitmonstart")


class Polling(NamedTuple):
    """A monitor's timing under CLUSTERPRO. `on_timeout` has the words of Sundog's key."""

    interval_s: int
    timeout_s: int
    retries: int
    on_timeout: str
    start_wait_s: int


def read_polling(job: MonitorJob, interval_s: int, timeout_s: int, retries: int) -> Polling:
    """Return the monitor's timing. The arguments are the defaults of its type."""
    draft, element = job.draft, job.element
    on_timeout = "recover" if draft.read_switch(element.child(_NO_RETRY), False) else "retry"
    return Polling(
        draft.read_number(element.child("polling/interval"), interval_s),
        draft.read_number(element.child("polling/timeout"), timeout_s),
        draft.read_number(element.child("polling/reconfirmation"), retries),
        "warn" if draft.read_switch(element.child(_NO_RECOVERY), False) else on_timeout,
        sum(draft.read_number(element.child(path), 0) for path in _START_WAITS),
    )


def convert_polling(job: MonitorJob, polling: Polling) -> int:
    """Set the keys that a monitor shares with `watch`. Return the longest time in which it confirms a failure."""
    every_s = min(max(polling.interval_s, 1), MAX_INTERVAL_S)
    within_s = min(max(polling.timeout_s, 1), MAX_TIMEOUT_S)
    tries = min(polling.retries + 1, MAX_TRIES)
    job.set("every", format_duration(every_s))
    job.set("within", format_duration(within_s))
    job.set("tries", tries)
    if tries > 1:
        job.set("retry_every", format_duration(every_s))
    job.set("on_timeout", polling.on_timeout)
    given = (polling.interval_s, polling.timeout_s, polling.retries)
    for (path, key), before, after in zip(_POLLING_KEYS.items(), given, (every_s, within_s, tries - 1)):
        _mark(job, path, key, before == after)
    for path in (_NO_RETRY, _NO_RECOVERY):
        job.element.child(path).mark_carried(job.key("on_timeout"))
    _note_defaults(job)
    return tries * (every_s + within_s)


def convert_start_wait(job: MonitorJob, polling: Polling) -> int:
    wait_s = min(max(polling.start_wait_s, MIN_START_WAIT_S), MAX_START_WAIT_S)
    job.set("start_wait", format_duration(wait_s))
    for path in _START_WAITS:
        _mark(job, path, "start_wait", polling.start_wait_s <= MAX_START_WAIT_S)
    return wait_s


def _mark(job: MonitorJob, path: str, key: str, is_same: bool) -> None:
    if is_same:
        job.element.child(path).mark_carried(job.key(key))
    else:
        job.element.child(path).mark_changed(job.key(key), msg("it became the nearest value that Sundog allows"))


def _note_defaults(job: MonitorJob) -> None:
    keys = {**_POLLING_KEYS, _NO_RECOVERY: "on_timeout"}
    if job.element.tag != "pidw":  # NEC has published the default actions of this type alone
        if job.element.child("relation/type").text != LOCAL_SERVER:
            keys["emergency/threshold/restart"] = "restarts"
            if not job.draft.is_single and not job.element.child("emergency/threshold/fo2").text:
                keys["emergency/threshold/fo"] = "moves"
        keys["emergency/action"] = "final"
    omitted = ", ".join(key for path, key in keys.items() if not job.element.child(path).text)
    if omitted:
        text = msg("clp.conf leaves {omitted} to NEC's defaults, which are not confirmed", omitted=omitted)
        action = msg("compare the values with the monitor's properties under CLUSTERPRO")
        job.draft.add_note(ASSUMED, "monitor-defaults", job.element, job.path, text, action)
