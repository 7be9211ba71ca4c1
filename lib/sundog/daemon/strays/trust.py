"""Decides when the yes of an operator's probe command means that the resource runs on this very host.

Two kinds of probe say yes on a host that runs nothing. One asks the floating address: it says no everywhere while the
group is down, and yes everywhere while the group runs. The other says yes whenever nothing is wrong, so an occasional
no proves nothing either. The nodes therefore collect three facts about each probe, and exchange them:

* FIRST_NO: on some node, its very first answer where the resource was stopped was no. A probe that says yes whenever
  nothing is wrong does not get this.
* LOCAL: it said no on a standby between two yeses on the owner. A probe of the floating address does not get this.
* IDLE_YES: it said yes where the resource was stopped, at a time when that did not count.

With FIRST_NO and LOCAL a yes always counts. With FIRST_NO alone it counts only while no other node has the group, and
only until IDLE_YES is seen. The facts are forgotten when the commands of the resource change.

A third kind of probe tests a file that the server leaves behind. It may say no after an orderly stop and yes after a
crash or a power cut. A yes therefore counts on a node only after a no there since the resource's last start, with two
exceptions: `record_graceful_stop` and `record_suspended_end`.
"""

import contextlib
import hashlib
import json
import re
from typing import Iterable

from sundog.config.fields import Cidr
from sundog.config.install import write_whole
from sundog.config.model import Cluster, Resource
from sundog.resource.parts.activity import probe_command

FIRST_NO = "first-no"
LOCAL = "local"
IDLE_YES = "idle-yes"
SHARED = frozenset({FIRST_NO, LOCAL, IDLE_YES})
#: This node has had its first answer. Not exchanged.
_ANSWERED = "answered"
#: Not exchanged either. On this node the probe has said no since the last start; has said yes without that; has said no
#: after some graceful stop.
_CLEARED = "cleared"
_LINGERS = "lingers"
_STOP_CLEARS = "stop-clears"
_FILE_TEST = re.compile(r"\s*(\S*/)?(test|\[\[?)\s+-[efsrSL]\s+[^;&|`(]+")


def probe_key(group: str, resource: Resource) -> str:
    """Name a probe together with the commands that it belongs to."""
    commands = [probe_command(resource), *(str(getattr(resource.params, name, "")) for name in ("start", "user"))]
    return f"{group}.{resource.name}/{hashlib.sha256(json.dumps(commands).encode()).hexdigest()[:16]}"


def names_floating_address(cluster: Cluster, resource: Resource) -> bool:
    """Does the probe command contain a floating address? It may then say no on a standby for want of a route."""
    words = set(re.findall(r"\d+(?:\.\d+){3}|[0-9a-f]*:[0-9a-f:]*:[0-9a-f]*", probe_command(resource).lower()))
    return bool(words) and any(
        isinstance(word, Cidr) and word.address.lower() in words
        for group in cluster.groups.values()
        for one in group.resources
        for word in one.words
    )


def only_tests_a_file(resource: Resource) -> bool:
    """Is the probe command no more than `test -f PATH` or the like?"""
    return _FILE_TEST.fullmatch(probe_command(resource)) is not None


class ProbeTrust:
    """The facts about each probe, by `probe_key`. They outlast a reboot in the file `path`."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._facts: dict[str, set[str]] = {}
        self._is_saved = True
        self._believed: set[str] = set()  # a yes needs no earlier no, until the next start or a reboot
        with contextlib.suppress(OSError, ValueError, TypeError, AttributeError), open(path, encoding="utf-8") as file:
            self._facts = {key: set(facts) for key, facts in json.load(file).items()}

    def facts(self, key: str) -> frozenset[str]:
        """Return the facts that nodes exchange."""
        return SHARED.intersection(self._facts.get(key, ()))

    def learn(self, key: str, facts: Iterable[str]) -> None:
        self._add(key, SHARED.intersection(facts))

    def is_trusted(self, key: str, is_alone: bool) -> bool:
        """Does a yes count? `is_alone`: no other node has the group."""
        facts = self.facts(key)
        return FIRST_NO in facts and (LOCAL in facts or (is_alone and IDLE_YES not in facts))

    def is_suspect(self, key: str) -> bool:
        """Has it said yes where the resource was stopped, without having earned trust since?"""
        return self.lingers(key) or (IDLE_YES in self.facts(key) and not self.is_trusted(key, False))

    def lingers(self, key: str) -> bool:
        """Has it gone on saying yes on this node after the resource ended?"""
        return _LINGERS in self._facts.get(key, ())

    def believe(self, key: str) -> None:
        """Count a yes without an earlier no, until the next start."""
        if not self.lingers(key):
            self._believed.add(key)

    def record_start(self, key: str) -> None:
        self._believed.discard(key)
        self._remove(key, _CLEARED)

    def record_graceful_stop(self, key: str) -> None:
        """A probe that has confirmed such a stop before is expected to do so again."""
        if _STOP_CLEARS in self._facts.get(key, ()):
            self.believe(key)

    def record_suspended_end(self, key: str, is_file_test: bool) -> None:
        """An operator may start the server by hand before the probe has had a chance to say no."""
        if not is_file_test:
            self.believe(key)

    def record_no(self, key: str, after_graceful_stop: bool = False) -> None:
        self._add(key, {_CLEARED, _STOP_CLEARS} if after_graceful_stop else {_CLEARED})
        self._remove(key, _LINGERS)

    def record_yes(self, key: str) -> bool:
        """Take a yes of a trusted probe. Return False if the cluster's own copy may have left its cause behind."""
        if key in self._believed or _CLEARED in self._facts.get(key, ()):
            return True
        self._add(key, {_LINGERS})
        return False

    def record_answer(self, key: str, says_yes: bool, is_alone: bool, has_failed: bool) -> bool:
        """Take an answer from this node, where the resource is stopped. Return True for a yes that counts.

        `has_failed`: the group has failed here, so a no may only mean that something is still wrong.
        """
        if says_yes and self.is_trusted(key, is_alone):
            return self.record_yes(key)
        if says_yes:
            self._add(key, {_ANSWERED, IDLE_YES})
            return False
        self.record_no(key)
        if not has_failed and _ANSWERED not in self._facts.get(key, ()):
            self._add(key, {_ANSWERED, FIRST_NO})
        return False

    def keep_only(self, keys: Iterable[str]) -> None:
        for key in self._facts.keys() - set(keys):
            del self._facts[key]
            self._is_saved = False

    def take_unsaved(self) -> bytes:
        """Return the text for `save`, or nothing if the file is up to date."""
        is_saved = self._is_saved
        self._is_saved = True
        return b"" if is_saved else json.dumps({key: sorted(facts) for key, facts in self._facts.items()}).encode()

    def save(self, text: bytes) -> None:
        """Blocks. If the disk is full, the facts are learned again after a restart."""
        with contextlib.suppress(OSError):
            write_whole(self._path, text)

    def _remove(self, key: str, fact: str) -> None:
        if fact in self._facts.get(key, ()):
            self._facts[key].remove(fact)
            self._is_saved = False

    def _add(self, key: str, facts: Iterable[str]) -> None:
        known = self._facts.setdefault(key, set())
        self._is_saved = self._is_saved and known.issuperset(facts)
        known.update(facts)
