"""The section `alerts`: who is notified of incidents, and how. The keys of each type are defined in sundog/alert/."""

from collections.abc import Mapping

from sundog._interfaces.alert_type import AlertType, load_alert_type
from sundog.config.fields import Duration, Name, Word, quoted
from sundog.config.model import Alert
from sundog.config.schema_shapes import Key, ListOf, ParsedSection, ProblemCollector, Scalar, closest_match
from sundog.messages import msg


class AlertCondition(Word):
    """A value of `when`: the outcome of an incident, or a category of problem."""

    kind = msg("an alert condition")
    allowed = ("moved", "down", "well", "host-lost", "no-host", "warning", "degraded", "unknown")


class PingInterval(Duration):
    """The time between two pings."""

    example = msg("1m or 5m; from 5s to 1d")
    least_s = 5.0
    most_s = 86400.0


#: The keys that every alert has.
KEYS: Mapping[str, Key] = {
    "when": Key(ListOf(Scalar(AlertCondition), least=1)),
    "groups": Key(ListOf(Scalar(Name), least=1)),
    "ping": Key(Scalar(PingInterval)),
}


def check(top: ParsedSection, report: ProblemCollector, checks_groups: bool = True) -> None:
    """Check that each alert's groups exist and that its keys do not conflict."""
    groups = top.record("groups").names
    for alert, params in top.record("alerts").records():
        alert_type = load_alert_type(str(params.value("type"))) if "type" in params else AlertType()
        reason = alert_type.find_key_conflict({key: params.value(key) for key in params.names})
        if reason:
            report.say(
                params.mark,
                msg("alert {alert}: {reason}", alert=alert, reason=reason),
                msg("see docs/reference/alerts.md"),
            )
        for found in params.value("groups", ()) if checks_groups else ():
            if found.value not in groups:
                near = closest_match(found.value, groups)
                report.say(
                    found.mark,
                    msg(
                        "alert {alert} is for group {group}, which does not exist",
                        alert=alert,
                        group=quoted(found.value),
                    ),
                    msg("did you mean '{near}'?", near=near)
                    if near
                    else msg("groups are {groups}", groups=", ".join(groups)),
                )
        if "ping" in params:
            _check_ping(alert, params, report)


def _check_ping(alert: str, params: ParsedSection, report: ProblemCollector) -> None:
    filters = [key for key in ("when", "groups") if key in params]
    if filters:
        report.say(
            params.mark,
            msg("alert {alert} gets only pings, so it cannot have '{key}'", alert=alert, key=filters[0]),
            msg("write a second alert, without ping, for incidents and problems"),
        )
    elif "type" in params and load_alert_type(str(params.value("type"))).SHOWS_STATE:
        report.say(
            params.mark,
            msg("alert {alert} is a signal light, which cannot be pinged", alert=alert),
            msg("use ping with a webhook, mail or command alert"),
        )


def build(given: ParsedSection) -> dict[str, Alert]:
    return {name: _build_alert(name, params) for name, params in given.records()}


def _build_alert(name: str, params: ParsedSection) -> Alert:
    type_params: dict[str, object] = {
        key: tuple(item.value for item in found.value) if isinstance(found.value, tuple) else found.value
        for key, found in params.items()
        if key != "type" and key not in KEYS
    }
    kind = str(params.value("type"))
    return Alert(
        name,
        kind,
        load_alert_type(kind).Params(**type_params),
        _string_list(params, "when"),
        _string_list(params, "groups"),
        params.value("ping").seconds if "ping" in params else 0.0,
    )


def _string_list(params: ParsedSection, key: str) -> tuple[str, ...]:
    return tuple(str(item.value) for item in params.value(key, ()))
