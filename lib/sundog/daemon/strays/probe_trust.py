"""Decides when a positive result of an operator's probe command proves that the resource runs on this host.

Two kinds of probe are positive on a host that runs nothing. The first kind queries the floating address: it is negative
everywhere while the group is down, and positive everywhere while the group runs. The second kind is positive whenever
nothing is wrong, so an occasional negative result proves nothing either. The nodes therefore collect three facts about
each probe, and exchange them:

* FIRST_NO: on some node, the probe's very first result with the resource stopped was negative. A probe of the second
  kind never earns this fact.
* LOCAL: the probe was negative on a standby between two positive results on the owner. A probe of the floating address
  never earns this fact.
* IDLE_YES: the probe was positive where the resource was stopped, at a time when that result did not count.

With FIRST_NO and LOCAL, a positive result always counts. With FIRST_NO alone, it counts only while no other node has
the group, and only until IDLE_YES is seen. The facts are forgotten when the resource's commands change.

A third kind of probe tests a file that the server leaves behind. It may be negative after a clean stop, and positive
after a crash or a power cut. A positive result therefore counts on a node only after a negative one there since the
resource's last start. There are two exceptions: `record_graceful_stop` and `record_suspended_end`.
"""

import contextlib
import hashlib
import json
import re
from collections.abc import Iterable

from sundog.atomic_files import write_atomically
from sundog.config.fields import Cidr
from sundog.config.model import Cluster, Resource
from sundog.resource._callers.activity_checks import probe_command

FIRST_NO = "first-no"
LOCAL = "local"
IDLE_YES = "idle-yes"
SHARED = frozenset({FIRST_NO, LOCAL, IDLE_YES})
#: The probe has given its first result on this node. This fact is not exchanged.
_ANSWERED = "answered"
#: These facts about this node are not exchanged either. _CLEARED: the probe was negative since the last start.
#: _LINGERS: it was positive without such a negative result. _STOP_CLEARS: it was negative after some graceful stop.
_CLEARED = "cleared"
_LINGERS = "lingers"
_STOP_CLEARS = "stop-clears"
_FILE_TEST = re.compile(r"\s*(\S*/)?(test|\[\[?)\s+-[efsrSL]\s+[^;&|`(]+")


def probe_key(group: str, resource: Resource) -> str:
    """Return a key that identifies a probe together with the resource's commands."""
    commands = [probe_command(resource), *(str(getattr(resource.params, name, "")) for name in ("start", "user"))]
    return f"{group}.{resource.name}/{hashlib.sha256(json.dumps(commands).encode()).hexdigest()[:16]}"


def mentions_floating_address(cluster: Cluster, resource: Resource) -> bool:
    """Return whether the probe command contains a floating address. It may then fail on a standby that has no route."""
    addresses = set(re.findall(r"\d+(?:\.\d+){3}|[0-9a-f]*:[0-9a-f:]*:[0-9a-f]*", probe_command(resource).lower()))
    return bool(addresses) and any(
        isinstance(value, Cidr) and value.address.lower() in addresses
        for group in cluster.groups.values()
        for configured in group.resources
        for value in configured.param_values
    )


def is_file_test_probe(resource: Resource) -> bool:
    """Return whether the probe command is only `test -f PATH` or similar."""
    return _FILE_TEST.fullmatch(probe_command(resource)) is not None


class ProbeTrust:
    """The facts about each probe, by `probe_key`. They are stored in the file `path`, and survive a reboot."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._facts: dict[str, set[str]] = {}
        self._is_saved = True
        # a positive result needs no earlier negative one, until the next start or reboot
        self._believed: set[str] = set()
        with contextlib.suppress(OSError, ValueError, TypeError, AttributeError), open(path, encoding="utf-8") as file:
            self._facts = {key: set(facts) for key, facts in json.load(file).items()}

    def facts(self, key: str) -> frozenset[str]:
        """Return the facts that nodes exchange."""
        return SHARED.intersection(self._facts.get(key, ()))

    def learn(self, key: str, facts: Iterable[str]) -> None:
        self._add(key, SHARED.intersection(facts))

    def is_trusted(self, key: str, is_alone: bool) -> bool:
        """Return whether a positive result counts. `is_alone` is true if no other node has the group."""
        facts = self.facts(key)
        return FIRST_NO in facts and (LOCAL in facts or (is_alone and IDLE_YES not in facts))

    def is_suspect(self, key: str) -> bool:
        """Return whether the probe was positive where the resource was stopped, and has not earned trust since."""
        return self.lingers(key) or (IDLE_YES in self.facts(key) and not self.is_trusted(key, False))

    def list_suspect_groups(self) -> set[str]:
        """Return the groups that have or had a suspect probe."""
        return {key.partition(".")[0] for key in self._facts if self.is_suspect(key)}

    def lingers(self, key: str) -> bool:
        """Return whether the probe has stayed positive on this node after the resource ended."""
        return _LINGERS in self._facts.get(key, ())

    def is_cleared(self, key: str) -> bool:
        """Return whether a positive result cannot stem from the cluster's own copy."""
        return key in self._believed or _CLEARED in self._facts.get(key, ())

    def believe(self, key: str) -> None:
        """Count a positive result without an earlier negative one, until the next start."""
        if not self.lingers(key):
            self._believed.add(key)

    def record_start(self, key: str) -> None:
        self._believed.discard(key)
        self._remove(key, _CLEARED)

    def record_graceful_stop(self, key: str) -> None:
        """Record a graceful stop. A probe that has confirmed such a stop before is expected to do so again."""
        if _STOP_CLEARS in self._facts.get(key, ()):
            self.believe(key)

    def record_suspended_end(self, key: str, is_file_test: bool) -> None:
        """Record that a suspended resource has ended.

        An operator may start it by hand before the probe has been negative.
        """
        if not is_file_test:
            self.believe(key)

    def record_negative(self, key: str, after_graceful_stop: bool = False) -> None:
        self._add(key, {_CLEARED, _STOP_CLEARS} if after_graceful_stop else {_CLEARED})
        self._remove(key, _LINGERS)

    def record_positive(self, key: str) -> bool:
        """Record a positive result of a trusted probe.

        Return False if leftovers of the cluster's own copy may explain it.
        """
        if self.is_cleared(key):
            return True
        self._add(key, {_LINGERS})
        return False

    def record_result(self, key: str, is_positive: bool, is_alone: bool, has_failed: bool) -> bool:
        """Record a result from this node, where the resource is stopped. Return True for a positive result that counts.

        `has_failed` is true if the group has failed here. A negative result may then only mean that something is still
        wrong.
        """
        if is_positive and self.is_trusted(key, is_alone):
            return self.record_positive(key)
        if is_positive:
            self._add(key, {_ANSWERED, IDLE_YES})
            return False
        self.record_negative(key)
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
        """Write the facts; this blocks. If the disk is full, the facts are learned again after a restart."""
        with contextlib.suppress(OSError):
            write_atomically(self._path, text)

    def _remove(self, key: str, fact: str) -> None:
        if fact in self._facts.get(key, ()):
            self._facts[key].remove(fact)
            self._is_saved = False

    def _add(self, key: str, facts: Iterable[str]) -> None:
        known = self._facts.setdefault(key, set())
        self._is_saved = self._is_saved and known.issuperset(facts)
        known.update(facts)
