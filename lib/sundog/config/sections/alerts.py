"""Alerts: who is told of incidents, and how. What each type has besides is in sundog/alert/."""

from typing import Iterator, Mapping

from sundog.config.fields import Duration, Name, Word, quoted
from sundog.config.model import Alert
from sundog.config.shape import Key, ListOf, Record, Report, Scalar, nearest
from sundog.kinds import ALERTS


class News(Word):
    """What an incident can come to, and the kinds of problems."""

    kind = "something that an alert tells of"
    allowed = ("moved", "down", "well", "host-lost", "no-host", "warning", "degraded", "unknown")


class PingInterval(Duration):
    """The time between two pings."""

    example = "1m or 5m; from 5s to 1d"
    least_s = 5.0
    most_s = 86400.0


#: What every alert has.
KEYS: Mapping[str, Key] = {
    "when": Key(ListOf(Scalar(News), least=1)),
    "groups": Key(ListOf(Scalar(Name), least=1)),
    "ping": Key(Scalar(PingInterval)),
}


def check(top: Record, report: Report) -> None:
    """Is each group there that an alert is for, and do its keys go together?"""
    groups = top.record("groups").names
    for alert, params in top.record("alerts").records():
        conflict = ALERTS.hook(str(params.value("type")), "conflict") if "type" in params else None
        wrong = conflict({key: params.value(key) for key in params.names}) if conflict else ""
        if wrong:
            report.say(params.mark, f"alert {alert}: {wrong}", "see docs/reference/alerts.md")
        for found in params.value("groups", ()):
            if found.value not in groups:
                near = nearest(found.value, groups)
                report.say(
                    found.mark,
                    f"alert {alert} is for group {quoted(found.value)}, which there is not",
                    f"did you mean '{near}'?" if near else f"groups are {', '.join(groups)}",
                )
        if "ping" in params:
            _check_ping(alert, params, report)


def _check_ping(alert: str, params: Record, report: Report) -> None:
    filters = [key for key in ("when", "groups") if key in params]
    if filters:
        report.say(
            params.mark,
            f"alert {alert} gets only pings, so it takes no {filters[0]}",
            "write a second alert, without ping, for incidents and problems",
        )
    elif "type" in params and ALERTS.hook(str(params.value("type")), "SHOWS_STATE"):
        report.say(params.mark, f"alert {alert} is a light, which takes no ping", "ping a webhook, a mail or a command")


def newer_keys(alerts: Mapping[str, Alert]) -> Iterator[str]:
    """What a version that does not know format 3 of the ledger cannot read."""
    for name, alert in alerts.items():
        if alert.ping_s:
            yield f"alerts.{name}.ping"
        yield from (f"alerts.{name}.when: {kind}" for kind in ("degraded", "unknown") if kind in alert.when)


def build(given: Record) -> dict[str, Alert]:
    return {name: _alert(name, params) for name, params in given.records()}


def _alert(name: str, params: Record) -> Alert:
    own: dict[str, object] = {
        key: tuple(one.value for one in found.value) if isinstance(found.value, tuple) else found.value
        for key, found in params.items()
        if key != "type" and key not in KEYS
    }
    kind = str(params.value("type"))
    return Alert(
        name,
        kind,
        ALERTS.module(kind).Params(**own),
        _words(params, "when"),
        _words(params, "groups"),
        params.value("ping").seconds if "ping" in params else 0.0,
    )


def _words(params: Record, key: str) -> tuple[str, ...]:
    return tuple(str(one.value) for one in params.value(key, ()))
