"""Ways to tell people of incidents. Each file here is a type (sundog/kinds.py); parts/ is shared.

A type has `Params` and `send(p, message)`, which comes back when the message has been taken and raises SundogError
when it has not: it is sent again later. It may take minutes: each alert has a thread of its own in sundog/alertd.

A message is about an incident, or about a problem of the cluster's health. `key`, `resolved`, `level` and `subject`
have the same meaning for both.

It may have `conflict(keys)`, what is wrong with the keys given together; `hint(p, cluster)`, what its receiver must be
set to; `keeps_alerts_open(p)`, if its receiver needs the end of each alert; `LONGEST_SEND_S`, if `send` may take longer
than usual; and `SHOWS_STATE`, if it gets the cluster's state and no incidents.
"""

from typing import Any, Mapping, NamedTuple, Optional

from sundog.errors import SundogError
from sundog.kinds import ALERTS

#: Seconds that a server may take for each of its answers.
ANSWER_S = 30.0
#: In place of an incident's id: the message is the state of the cluster.
STATE = "state"
#: The kinds of a message about a problem that lasts. The message about its end has the kind `well`.
DEGRADED = "degraded"
UNKNOWN = "unknown"
#: The kind and the key of the periodic message that says that alerts can be sent.
PING = "ping"
#: When `send` has taken so long, the alert counts as failing, and another node sends the message.
LONGEST_SEND_S = 120.0
_UNRESOLVED_KINDS = frozenset({"down", "no-host", "host-lost", DEGRADED, UNKNOWN, PING})
_LEVELS = {"error": "critical", "warning": "warning", "notice": "ok"}


class Partly(SundogError):
    """Some have it, and others not: it is not sent again."""


class Refused(SundogError):
    """This message is not taken, another may be: the next ones do not wait for it."""


class RetryLater(SundogError):
    """The receiver asks for a pause, as HTTP's Retry-After does: the alert sends nothing for `after_s` seconds."""

    def __init__(self, what: str, remedy: str = "", *, after_s: float) -> None:
        super().__init__(what, remedy)
        self.after_s = after_s


class Message(NamedTuple):
    """What is to be told of an incident or a problem. `number` 0 is the first of it, the others follow up.

    Nodes of earlier versions read these fields as a list, so anything new goes into `facts`.
    """

    cluster: str
    incident: str  # its id; a problem has a new one each time that it occurs
    number: int
    kinds: tuple[str, ...]  # as sundog.incident.words.KINDS, or DEGRADED, UNKNOWN or PING
    severity: str  # notice, warning or error
    headline: str  # one line, of printable characters
    text: str
    facts: Mapping[str, Any]  # as `sundog incident show --json`

    @property
    def is_test(self) -> bool:
        return not self.kinds

    @property
    def is_ping(self) -> bool:
        """`facts` then has `every_s`, the time until the next."""
        return PING in self.kinds

    @property
    def problem(self) -> Optional[Mapping[str, Any]]:
        """The problem as `sundog status --json` has it; None for an incident. `facts` has the same keys for both."""
        return self.facts.get("problem")

    @property
    def key(self) -> str:
        """Pairs all messages about one incident or problem, whichever node sends them. Unique within the cluster."""
        if self.is_ping:
            return PING
        return problem_key(self.problem) if self.problem else self.incident

    @property
    def resolved(self) -> bool:
        """Is nothing wrong any more, so that the receiver can close `key`?

        With `number` 0 it was over before anybody was told: a quick failover, a one-off warning, or a test.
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
        return self._named("group")

    @property
    def nodes(self) -> list[str]:
        return self._named("node")

    def _named(self, key: str) -> list[str]:
        return sorted(one[key] for one in (*self.facts[f"{key}s"], self.facts.get("finding")) if one and one[key])

    def as_json(self) -> Mapping[str, Any]:
        """`text` is what chat servers show of a webhook."""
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
    """What identifies a problem while it lasts: `vote-lost/holder/witness`, and `@n1` if it is about one node."""
    subject = problem["subject"]
    node = problem.get("node")
    return f"{problem['code']}/{subject['kind']}/{subject['name']}" + (f"@{node}" if node else "")


def send(type_name: str, params: Any, message: Message) -> None:
    """Raises SundogError."""
    for problem in ALERTS.lacking(type_name):
        raise SundogError(*problem)
    ALERTS.module(type_name).send(params, message)


def lacks(type_name: str, params: Any) -> list[str]:
    """What this host lacks to send it: packages, and files with passwords."""
    from sundog.link.key import password_of
    from sundog.monitor.parts.words import Secret

    found = [str(problem) for problem in ALERTS.lacking(type_name)]
    for path in (word for word in params if isinstance(word, Secret)):
        try:
            password_of(path)
        except SundogError as error:
            found.append(str(error))
    return found


def keeps_alerts_open(type_name: str, params: Any) -> bool:
    hook = ALERTS.hook(type_name, "keeps_alerts_open")
    return bool(hook and hook(params))


def longest_send_s(type_name: str) -> float:
    return float(ALERTS.hook(type_name, "LONGEST_SEND_S") or LONGEST_SEND_S)


def shows_state(type_name: str) -> bool:
    return bool(ALERTS.hook(type_name, "SHOWS_STATE"))
