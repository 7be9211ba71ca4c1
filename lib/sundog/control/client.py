"""The daemon's control socket, from the asker's side: one JSON object out, one or more JSON lines back.

Blocking; a Control is a place, not a connection: every question opens its own.
"""

import os
import time
from _socket import timeout
from typing import Any, Callable, Iterator, Mapping, Optional

from sundog.control.asker import asker
from sundog.control.connection import CONTROL as CONTROL
from sundog.control.connection import Connection, HungUp, NoAnswer
from sundog.errors import SundogError

TEST_S = 660.0  # the longest timeout of a fence device, and some
APPLY_S = 600.0  # every node reads a large configuration, and sets up its SMF instances
WORD_EACH_S = 1.0
ANSWER_S = 30.0  # a request may wait for an election, an apply for its agreement
LONGEST_COMMENT = 1000  # characters, of a configuration version
#: The coordinator waits for failfast, and neither is enabled when it is delivered.
START = "svcadm enable -r sundog"
#: By the name of each: one that was enabled by itself is not ended with the others.
END = "svcadm disable sundog sundog/monitor sundog/coordinator sundog/failfast"
REMEDY = f"see 'svcs -x sundog/coordinator'; start it with '{START}'"
NOWHERE = "this host is in no cluster yet: 'sundog init' begins one, 'sundog join HOST' joins that of another host"
CLUSTER = "/etc/sundog/cluster.yaml"


class NoDaemon(SundogError):
    """The coordinator on this host does not answer. `absent`: nobody listens, rather than being slow."""

    code = "no-coordinator"

    def __init__(self, what: str, remedy: str = REMEDY, absent: bool = False) -> None:
        super().__init__(what, remedy)
        self.absent = absent


class Refused(SundogError):
    """The daemon, or the leader behind it, said no. The code is "refused" if an earlier version gave none."""

    code = "refused"

    @classmethod
    def from_answer(cls, answer: Mapping[str, Any], prefix: str = "") -> "Refused":
        fields = answer.get("fields")
        return cls(
            f"{prefix}{answer.get('error', 'refused')}",
            str(answer.get("remedy", "")),
            code=str(answer.get("code", "")),
            fields=fields if isinstance(fields, dict) else None,
        )


class Lines:
    """One open question: JSON objects as they come. Closing it ends the question."""

    def __init__(self, path: str, request: dict[str, Any], answer_s: float = ANSWER_S) -> None:
        self.path = path
        self._connection: Optional[Connection] = None
        try:
            self._connection = Connection(path, answer_s)
            self._connection.say(request)
        except BrokenPipeError:
            pass  # it has refused and closed before all was sent: `next` reads why
        except (FileNotFoundError, ConnectionRefusedError) as error:
            remedy = REMEDY if path != CONTROL or os.path.exists(CLUSTER) else NOWHERE
            raise NoDaemon(f"no coordinator runs on this host ({path})", remedy, absent=True) from error
        except PermissionError as error:
            raise NoDaemon(f"{path}: permission denied", "run it as root") from error
        except OSError as error:
            self.close()
            raise NoDaemon(f"{path}: {error.strerror or 'no answer'}") from error

    def next(self, within_s: Optional[float]) -> Optional[dict[str, Any]]:
        """The next object, or None if none came `within_s` (None: wait for ever). Raises NoDaemon when it is gone."""
        assert self._connection is not None
        try:
            answer = self._connection.hear(within_s)
        except timeout:
            return None
        except NoAnswer as error:
            raise NoDaemon(f"{self.path}: {error}", "is it Sundog's socket?") from error
        except HungUp as error:
            raise NoDaemon("the coordinator on this host went away while it was asked") from error
        except OSError as error:
            raise NoDaemon(f"{self.path}: {error.strerror}") from error
        if answer.get("ok") is False:
            raise Refused.from_answer(answer)
        return answer

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()

    def __enter__(self) -> "Lines":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Control:
    """The daemon behind the socket at `path`. Every method raises NoDaemon, or Refused when the answer is no."""

    def __init__(self, path: str = CONTROL, answer_s: float = ANSWER_S, waits: Callable[[], object] = int) -> None:
        """`waits` is called each second that an answer takes."""
        self.path = path
        self.answer_s = answer_s
        self.waits = waits

    def open(self, **request: Any) -> Lines:
        return Lines(self.path, request, self.answer_s)

    def ask(self, **request: Any) -> dict[str, Any]:
        """One question, one answer."""
        until = time.monotonic() + self.answer_s
        with self.open(**request) as lines:
            answer = lines.next(min(WORD_EACH_S, self.answer_s))
            while answer is None and time.monotonic() < until:
                self.waits()
                answer = lines.next(min(WORD_EACH_S, max(until - time.monotonic(), 0.001)))
        if answer is None:
            raise NoDaemon(f"the coordinator on this host did not answer within {self.answer_s:g} s")
        return answer

    def status(self) -> dict[str, Any]:
        return dict(self.ask(op="status")["status"])

    def running(self) -> Optional[dict[str, Any]]:
        """The status, or None where no coordinator runs on this host."""
        try:
            return self.status()
        except NoDaemon as error:
            if not error.absent:
                raise
            return None

    def explain(self, group: str) -> dict[str, Any]:
        return dict(self.ask(op="explain", group=group)["explain"])

    def quorum(self) -> dict[str, Any]:
        return dict(self.ask(op="quorum")["quorum"])

    def links(self) -> dict[str, Any]:
        return dict(self.ask(op="links")["links"])

    def standbys(self) -> dict[str, str]:
        """Groups that run and that no other host could take -> why."""
        return dict(self.ask(op="standbys")["alone"])

    def request(self, request: str, group: str, node: str) -> str:
        return str(self.ask(op="request", request=request, group=group, node=node, by=asker()).get("text", ""))

    def maintain(self, request: str, **words: Any) -> str:
        return str(self.ask(op="maintain", request=request, by=asker(), **words).get("text", ""))

    def stretch(self, factor: float, for_s: int, group: str, reason: str) -> str:
        return str(self.ask(op="stretch", factor=factor, for_s=for_s, group=group, reason=reason, by=asker())["text"])

    def fence(self, request: str, node: str) -> str:
        return str(self.ask(op="fence", request=request, node=node, by=asker()).get("text", ""))

    def note(self, text: str, severity: str, group: str) -> str:
        """A line for the journal of this host."""
        return str(self.ask(op="note", text=text, severity=severity, group=group, by=asker())["text"])

    def fence_test(self, node: str) -> dict[str, Any]:
        """Node -> its levels, as in the status. Takes as long as the slowest device."""
        return dict(Control(self.path, TEST_S, self.waits).ask(op="fence-test", node=node, by=asker())["fence"])

    def apply(self, source: str, files: dict[str, str], comment: str = "") -> tuple[str, int]:
        """What the daemon says, and the version that the configuration now has."""
        optional = {"comment": comment} if comment else {}
        patient = Control(self.path, max(self.answer_s, APPLY_S), self.waits)
        answer = patient.ask(op="apply", source=source, files=files, by=asker(), **optional)
        return str(answer.get("text", "")), int(answer.get("version", 0))

    def changes(self) -> Iterator[dict[str, Any]]:
        """The status now, and at every change of it."""
        with self.open(op="watch") as lines:
            while True:
                answer = lines.next(None)
                if answer is not None and "status" in answer:
                    yield answer["status"]

    def log(self, lines: int, follow: bool) -> Iterator[dict[str, Any]]:
        """The journal's last `lines` entries, then, with `follow`, every new one."""
        with self.open(op="log", lines=lines, follow=follow) as open_lines:
            while True:
                answer = open_lines.next(None if follow else self.answer_s)
                if answer is None:
                    raise NoDaemon(f"the coordinator on this host did not answer within {self.answer_s:g} s")
                if "entry" in answer:
                    yield answer["entry"]
                elif answer.get("ok"):
                    return
