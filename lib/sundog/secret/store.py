"""Stores this host's secrets: each value in /etc/sundog/NAME, and an index of their versions in /var/sundog.

The newest version of a secret wins on every node. A removal is a version too, so that a node that was down cannot bring
the secret back. The index has a salted digest of each value, which reveals a file that was changed by hand. Such a file
is neither overwritten by the same version nor passed to other nodes.

Another boot environment has its own /etc/sundog, but may share /var/sundog. The digests of replaced values are
kept too. A file that has such a value again is outdated, and is replaced like a lost one. All calls block.
"""

import contextlib
import hashlib
import json
import os
import stat
import threading
from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog import runtime
from sundog.config.install import (
    DIRECTORY,
    PRIVATE_MODE,
    sync_directory,
    write_atomically,
    write_failure_hint,
)
from sundog.directories import make_directory
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror
from sundog.secret.validation import MAX_BYTES, is_name
from sundog.system._known_secrets import refresh

VAR = "/var/sundog"
MAX_SECRETS = 200
_MAX_EARLIER_VALUES = 100  # of each secret
#: The states of a secret's file on one host.
OK = "ok"
MISSING = "missing"
MODIFIED = "modified"
OUTDATED = "outdated"
REMOVED = "removed"


class SecretVersion(NamedTuple):
    """One version of a secret. A removal has no `digest`.

    `stamp` is in microseconds since 1970, and is always greater than the stamp of the version that it replaces.
    """

    stamp: int
    salt: str
    digest: str
    author: str

    def matches(self, value: str) -> bool:
        return self.digest == _digest(self.salt, value)


class SecretUpdate(NamedTuple):
    """A version with its value. `value` is the text of the file, or None for a removal."""

    version: SecretVersion
    value: str | None

    def __repr__(self) -> str:
        return f"Update({self.version.stamp})"


def new_update(value: str | None, author: str, after: int) -> SecretUpdate:
    """Create an update that is newer than the stamp `after`, even if this host's clock is behind."""
    salt = runtime.current().random_bytes(16).hex()
    stamp = max(int(runtime.current().time() * 1_000_000), after + 1)
    return SecretUpdate(SecretVersion(stamp, salt, "" if value is None else _digest(salt, value), author), value)


def _digest(salt: str, value: str) -> str:
    return hashlib.sha256(f"{salt}{value}".encode(errors="replace")).hexdigest()


def _is_among(text: str, values: list[tuple[str, str]]) -> bool:
    return any(_digest(salt, text) == digest for salt, digest in values)


def parse_versions(plain: Any) -> dict[str, SecretVersion]:
    """Parse versions by name from their JSON form. Raises SundogError."""
    if not isinstance(plain, dict):
        raise SundogError(msg("the list of secrets is malformed"))
    for name, fields in plain.items():
        if not is_name(name) or not isinstance(fields, list) or list(map(type, fields)) != [int, str, str, str]:
            raise SundogError(msg("the list of secrets is malformed"))
    return {name: SecretVersion(*fields) for name, fields in plain.items()}


def parse_updates(plain: Any) -> dict[str, SecretUpdate]:
    """Parse updates by name from their JSON form. Raises SundogError."""
    if not isinstance(plain, dict) or not all(isinstance(pair, list) and len(pair) == 2 for pair in plain.values()):
        raise SundogError(msg("the list of secrets is malformed"))
    updates = {}
    for name, version in parse_versions({name: pair[0] for name, pair in plain.items()}).items():
        value = plain[name][1]
        if not (isinstance(value, str) and version.matches(value) if version.digest else value is None):
            raise SundogError(msg("secret {name} does not match its digest", name=name))
        updates[name] = SecretUpdate(version, value)
    return updates


class SecretStore:
    """The secrets of this host. Every method raises SundogError."""

    def __init__(self, etc: str = DIRECTORY, var: str = VAR) -> None:
        self.etc = etc
        self.var = var
        self._index = os.path.join(var, "secrets")
        self._earlier_directory = os.path.join(var, "secrets.earlier")
        self._lock = threading.RLock()

    def path(self, name: str) -> str:
        return os.path.join(self.etc, name)

    def versions(self) -> dict[str, SecretVersion]:
        try:
            with open(self._index, "rb") as file:
                return parse_versions(json.load(file))
        except FileNotFoundError:
            return {}
        except OSError as error:
            raise SundogError(
                msg("{index}: {error}", index=self._index, error=strerror(error)), msg("run it as root")
            ) from None
        except (ValueError, SundogError):
            raise SundogError(
                msg("{index} is damaged", index=self._index), msg("remove it; the other nodes send their secrets again")
            ) from None

    def states(self) -> dict[str, tuple[SecretVersion, str]]:
        """Map each secret to its version and the state of its file."""
        with self._lock:
            return {name: (version, self._inspect(name, version)[0]) for name, version in self.versions().items()}

    def find_wrong_values(self) -> dict[str, str]:
        """Return the state of each secret whose file lacks its value. Another owner or mode does not count."""
        with self._lock:
            found = {name: self._inspect(name, version) for name, version in self.versions().items() if version.digest}
        return {name: state for name, (state, text) in found.items() if text is None}

    def _read_file(self, name: str) -> tuple[str, os.stat_result]:
        with open(self.path(name), "rb") as file:
            return file.read(MAX_BYTES + 2).decode(errors="replace"), os.fstat(file.fileno())

    def _read_earlier_values(self, name: str) -> list[tuple[str, str]]:
        """Return the salt and digest of each replaced value. Without this record, an outdated file counts as edited."""
        try:
            with open(os.path.join(self._earlier_directory, name), "rb") as file:
                return [(salt, digest) for salt, digest in json.load(file)]
        except (OSError, ValueError, TypeError):
            return []

    def _record_earlier_values(self, name: str, previous: SecretVersion | None, salt: str) -> None:
        """Record the version that is about to be replaced, and the file's text, which may have been written by hand."""
        refresh()  # A running program may still print the present value.
        values = self._read_earlier_values(name)
        if previous is not None and previous.digest:
            values.append((previous.salt, previous.digest))
        with contextlib.suppress(OSError):
            text = self._read_file(name)[0]
            if not _is_among(text, values):
                values.append((salt, _digest(salt, text)))
        if values:
            make_directory(self._earlier_directory, 0o700)
            newest = list(dict.fromkeys(values))[-_MAX_EARLIER_VALUES:]
            write_atomically(os.path.join(self._earlier_directory, name), json.dumps(newest).encode(), PRIVATE_MODE)

    def _inspect(self, name: str, version: SecretVersion) -> tuple[str, str | None]:
        """Return the state of the file, and its text if that matches the version."""
        if not version.digest:
            return REMOVED, None
        try:
            text, status = self._read_file(name)
        except FileNotFoundError:
            return MISSING, None
        except OSError:
            return MODIFIED, None
        if not version.matches(text):
            return OUTDATED if _is_among(text, self._read_earlier_values(name)) else MODIFIED, None
        is_private = status.st_uid == os.geteuid() and not stat.S_IMODE(status.st_mode) & 0o077
        return OK if is_private else MODIFIED, text

    def updates(self) -> dict[str, SecretUpdate]:
        """Return the updates that this host can pass on: its removals, and the values that are unchanged."""
        with self._lock:
            updates = {
                name: SecretUpdate(version, self._inspect(name, version)[1])
                for name, version in self.versions().items()
            }
        return {name: update for name, update in updates.items() if update.value or not update.version.digest}

    def wanted(self, offered: Mapping[str, SecretVersion]) -> list[str]:
        """Return the offered secrets that are newer than this host's, or whose file here is lost or outdated."""
        states = self.states()
        return [
            name
            for name, version in offered.items()
            if name not in states
            or version > states[name][0]
            or states[name] in ((version, MISSING), (version, OUTDATED))
        ]

    def apply(self, updates: Mapping[str, SecretUpdate]) -> list[str]:
        """Store the updates that are wanted here, and return their names."""
        with self._lock:
            names = self.wanted({name: update.version for name, update in updates.items()})
            versions = self.versions()
            try:
                for name in names:
                    make_directory(self.var, 0o700)
                    self._record_earlier_values(name, versions.get(name), updates[name].version.salt)
                    self._write(name, updates[name].value, versions.get(name))
                    versions[name] = updates[name].version
                    write_atomically(self._index, json.dumps(versions).encode())
            except OSError as error:
                path = error.filename2 or error.filename or self.etc
                raise SundogError(
                    msg("{path}: {error}", path=path, error=strerror(error)), write_failure_hint(os.path.dirname(path))
                ) from None
            return names

    def _write(self, name: str, value: str | None, previous: SecretVersion | None) -> None:
        path = self.path(name)
        if value is not None:
            os.makedirs(self.etc, 0o755, exist_ok=True)
            write_atomically(path, value.encode(), PRIVATE_MODE)
        elif previous is not None and previous.digest and os.path.lexists(path):
            os.unlink(path)
            sync_directory(self.etc)

    def check_change(self, name: str, value: str | None) -> None:
        """Raise ConfigProblem unless the secret can be set, or removed if `value` is None."""
        names = [known for known, version in self.versions().items() if version.digest]
        if value is None and name not in names:
            raise ConfigProblem(
                msg("there is no secret {name}", name=name), msg("'sundog secret list' shows the secrets")
            )
        if name not in names and len(names) >= MAX_SECRETS:
            raise ConfigProblem(
                msg("there are {max_secrets} secrets already", max_secrets=MAX_SECRETS),
                msg("remove some with 'sundog secret remove'"),
            )
        if os.path.isdir(self.path(name)):
            raise ConfigProblem(msg("{path} is a directory", path=self.path(name)), msg("choose another name"))

    def change(self, name: str, value: str | None, author: str, newest: SecretVersion | None = None) -> bool:
        """Set a secret on this host, or remove it if `value` is None. Returns False if it has that value already.

        `newest` is the newest version on the other nodes.
        """
        text = None if value is None else f"{value}\n"
        with self._lock:
            self.check_change(name, value)
            local, state = self.states().get(name, (None, MISSING))
            newest = max(filter(None, (local, newest)), default=None)
            if local is not None and local == newest and state == OK and text is not None and local.matches(text):
                return False
            self.apply({name: new_update(text, author, newest.stamp if newest else 0)})
            return True
