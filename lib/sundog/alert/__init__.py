"""Alert types, which notify people of incidents. Each file here is one type (sundog/kinds.py), and parts/ has shared
code.

The class `AlertType`, in sundog/_interfaces/alert_type.py, names all that a type may define.

A message is about an incident or a health problem. `key`, `resolved`, `level` and `subject` have the same meaning for
both.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog._interfaces.alert_type import load_alert_type
from sundog.errors import SundogError
from sundog.kinds import ALERTS

#: The timeout for each reply of a server, in seconds.
ANSWER_S = 30.0
#: Used in place of an incident's ID when the message is the state of the cluster.
STATE = "state"
#: The kinds of a message about an open problem. The message about its end has the kind `well`.
DEGRADED = "degraded"
UNKNOWN = "unknown"
#: The kind and the key of the periodic message which shows that alerts can be sent.
PING = "ping"
#: When `send` has taken this long, the alert counts as failing, and another node sends the message.
LONGEST_SEND_S = 120.0
_UNRESOLVED_KINDS = frozenset({"down", "no-host", "host-lost", DEGRADED, UNKNOWN, PING})
_LEVELS = {"error": "critical", "warning": "warning", "notice": "ok"}


class Partly(SundogError):
    """Only some recipients accepted the message. It is not sent again."""


class Refused(SundogError):
    """The receiver refused this message, but may accept others. Later messages do not wait for it."""


class Deferred(Refused):
    """Some recipients have the message, so the receiver works. The others get it at a later attempt."""


class RetryLater(SundogError):
    """The receiver asks for a pause, as HTTP's Retry-After does: the alert sends nothing for `after_s` seconds."""

    def __init__(self, what: str, remedy: str = "", *, after_s: float) -> None:
        super().__init__(what, remedy)
        self.after_s = after_s


class Message(NamedTuple):
    """A message about an incident or a problem. The first one has `number` 0, and the others are follow-ups.

    The files of the alert queue store these fields as a list, so new data must go into `facts`.
    """

    cluster: str
    incident: str  # the incident's ID; a problem gets a new ID each time that it occurs
    number: int
    kinds: tuple[str, ...]  # as sundog.incident.render.KINDS, or DEGRADED, UNKNOWN or PING
    severity: str  # notice, warning or error
    headline: str  # one line, of printable characters
    text: str
    facts: Mapping[str, Any]  # as `sundog incident show --json`

    @property
    def is_test(self) -> bool:
        return not self.kinds

    @property
    def is_ping(self) -> bool:
        """True for a ping. `facts` then has `every_s`, the time until the next ping."""
        return PING in self.kinds

    @property
    def problem(self) -> Mapping[str, Any] | None:
        """The problem as `sundog status --json` has it; None for an incident. `facts` has the same keys for both."""
        return self.facts.get("problem")

    @property
    def key(self) -> str:
        """The key that pairs all messages about one incident or problem, from any node.

        It is unique within the cluster.
        """
        if self.is_ping:
            return PING
        return problem_key(self.problem) if self.problem else self.incident

    @property
    def resolved(self) -> bool:
        """True if nothing is wrong any more, so that the receiver can close `key`.

        If `number` is 0, the incident ended before its first message: a quick failover, a one-off warning or a test.
        """
        return _UNRESOLVED_KINDS.isdisjoint(self.kinds)

    @property
    def level(self) -> str:
        """The severity in the words of `sundog health`: critical, warning, unknown or ok; info for a test or a ping."""
        if self.is_test or self.is_ping:
            return "info"
        return UNKNOWN if UNKNOWN in self.kinds else _LEVELS[self.severity]

    @property
    def subject(self) -> str:
        """One line for a mail's subject or a card's title: `CRITICAL: [shop] db is down`."""
        return f"{self.level.upper()}: [{self.cluster}] {self.headline}"

    @property
    def groups(self) -> list[str]:
        named = self._named("group")
        runs = (self.facts.get("takeover") or {}).get("double_runs", ())
        return sorted([*named, *{run["group"] for run in runs}.difference(named)])

    @property
    def nodes(self) -> list[str]:
        return self._named("node")

    def _named(self, key: str) -> list[str]:
        return sorted(
            subject[key] for subject in (*self.facts[f"{key}s"], self.facts.get("finding")) if subject and subject[key]
        )

    def as_json(self) -> Mapping[str, Any]:
        """Return the body of a webhook. Chat servers display its `text`."""
        return {
            "text": f"{self.cluster}: {self.headline}",
            "cluster": self.cluster,
            "number": self.number,
            "kinds": list(self.kinds),
            "severity": self.severity,
            "incident": dict(self.facts),
            "subject": self.subject,
            "key": self.key,
            "resolved": self.resolved,
        }


def problem_key(problem: Mapping[str, Any]) -> str:
    """Return the key that identifies an open problem, such as `vote-lost/holder/witness`, with `@n1` if it is about one
    node.
    """
    subject = problem["subject"]
    node = problem.get("node")
    return f"{problem['code']}/{subject['kind']}/{subject['name']}" + (f"@{node}" if node else "")


def send(type_name: str, params: Any, message: Message) -> None:
    """Send a message through an alert type. Raises SundogError."""
    for problem in ALERTS.lacking(type_name):
        raise SundogError(*problem)
    load_alert_type(type_name).send(params, message)


def lacks(type_name: str, params: Any) -> list[str]:
    """Return the prerequisites of the alert that this host is missing: packages and password files."""
    from sundog.config.monitor_fields import PasswordFile
    from sundog.net.key_files import read_password

    missing = [str(problem) for problem in ALERTS.lacking(type_name)]
    for path in (value for value in params if isinstance(value, PasswordFile)):
        try:
            read_password(path)
        except SundogError as error:
            missing.append(str(error))
    return missing


def keeps_alerts_open(type_name: str, params: Any) -> bool:
    return bool(load_alert_type(type_name).keeps_alerts_open(params))


def runs_command(type_name: str, params: Any) -> bool:
    return bool(load_alert_type(type_name).runs_command(params))


def longest_send_s(type_name: str) -> float:
    return float(load_alert_type(type_name).LONGEST_SEND_S or LONGEST_SEND_S)


def shows_state(type_name: str) -> bool:
    return load_alert_type(type_name).SHOWS_STATE
