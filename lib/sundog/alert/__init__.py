"""Ways to tell people of incidents. Each file here is a type (sundog/kinds.py); parts/ is shared.

A type has `Params` and `send(p, message)`, which comes back when the message has been taken and raises SundogError
when it has not: it is sent again later. It may take a minute, and is called in a process that has nothing else to do.

It may have `conflict(keys)`, what is wrong with the keys given together; `hint(p, cluster)`, what its receiver must be
set to; and `SHOWS_STATE`, if it gets the cluster's state at each change and no incidents.
"""
from typing import Any, List, Mapping, NamedTuple, Tuple

from sundog.errors import SundogError
from sundog.kinds import ALERTS

#: Seconds that a server may take for each of its answers.
ANSWER_S = 30.0
#: In place of an incident's id: the message is the state of the cluster.
STATE = "state"


class Partly(SundogError):
    """Some have it, and others not: it is not sent again."""


class Refused(SundogError):
    """This message is not taken, another may be: the next ones do not wait for it."""


class Message(NamedTuple):
    """What is to be told of an incident. `number` 0 is the first of it, the others follow up."""
    cluster: str
    incident: str
    number: int
    kinds: Tuple[str, ...]              # as sundog.incident.words.KINDS
    severity: str                       # notice, warning or error
    headline: str                       # one line, of printable characters
    text: str
    facts: Mapping[str, Any]            # as `sundog incident show --json`

    @property
    def is_test(self) -> bool:
        return not self.kinds

    @property
    def groups(self) -> List[str]:
        return self._named("group")

    @property
    def nodes(self) -> List[str]:
        return self._named("node")

    def _named(self, key: str) -> List[str]:
        return sorted(one[key] for one in (*self.facts[f"{key}s"], self.facts.get("finding")) if one and one[key])

    def as_json(self) -> Mapping[str, Any]:
        """`text` is what chat servers show of a webhook."""
        return {"text": f"{self.cluster}: {self.headline}", "cluster": self.cluster, "number": self.number,
                "kinds": list(self.kinds), "severity": self.severity, "incident": dict(self.facts)}


def send(type_name: str, params: Any, message: Message) -> None:
    """Raises SundogError."""
    for problem in ALERTS.lacking(type_name):
        raise SundogError(*problem)
    ALERTS.module(type_name).send(params, message)


def lacks(type_name: str, params: Any) -> List[str]:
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


def shows_state(type_name: str) -> bool:
    return bool(ALERTS.hook(type_name, "SHOWS_STATE"))
