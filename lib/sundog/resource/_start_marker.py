"""Marks the resources that have begun a start that no stop has undone yet.

Sundog cannot see what an operator's start has set up, so only the success of the resource's own stop, or an operator's
confirmation, removes the marker. A marker has two parts:

* Files in /var/run outlast a restart of the coordinator, and end with the host's boot. A resource that has them
  never counts as stopped (resource/_callers/observation.py).
* A record in /var/sundog has the resource's parameters, and outlasts a crash. A record without its file in /var/run is
  from an earlier boot, so the host still owes that stop (daemon/owed_stops.py). A start that sets up the same things
  takes the record over.

If a resource leaves the configuration with its marker, its record is *abandoned*, and that stop is owed at once. Any
start of a resource with the same name in the same boot takes such a record over, as after a change of its keys.

A full disk must not keep a group down. The record is then written with space from the coordinator's reserve. If that
fails too, it waits in its file in /var/run until the disk has space again.

A resource in a zone gets no record, because what it has set up moves with the zone.
"""

import contextlib
import json
import os
import zlib
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from sundog.atomic_files import sync_directory, write_atomically
from sundog.directories import PRIVATE, RUN, make_directory
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.method_args import format_param
from sundog.resource._unit_name import split_unit_name
from sundog.system.lock import exclusive_lock, is_locked
from sundog.system.log import log
from sundog.system.reserve_files import ReserveFiles, read_size

DIRECTORY = f"{RUN}/{PRIVATE}/starts"
RECORD_DIRECTORY = "/var/sundog/starts"
_RECORD_SUFFIX = ".json"
#: These keys do not change what a start sets up.
_OTHER_KEYS = ("stop", "probe", "drill", "timeout", "stop_timeout", "depth", "validate")
#: A record leaves this many pieces of the reserve to the vote file, without which the host is reset.
_SPARED_PIECES = 2


class StartRecord(NamedTuple):
    """What a stop after a crash needs. `params` are in the form of a method's arguments."""

    group: str
    resource: str
    type: str
    params: Mapping[str, str]

    @classmethod
    def describe(cls, group: str, resource: str, type_name: str, params: Any) -> "StartRecord":
        values = params._asdict() if isinstance(params, tuple) else vars(params)  # type: ignore[attr-defined]
        texts = {key: format_param(value) for key, value in values.items()}
        return cls(group, resource, type_name, {key: text for key, text in texts.items() if text})

    @property
    def label(self) -> str:
        return f"{self.group}.{self.resource}"

    @property
    def file_name(self) -> str:
        """The name is equal for the starts that set up the same things."""
        start = sorted(item for item in self.params.items() if item[0] not in _OTHER_KEYS)
        return f"{self.label}.{zlib.crc32(json.dumps([self.type, start]).encode()):08x}{_RECORD_SUFFIX}"

    def is_owed(self) -> bool:
        is_of_this_boot = os.path.exists(_locate_flag(self.file_name))
        return self.is_abandoned() if is_of_this_boot else os.path.exists(_locate_record(self.file_name))

    def is_abandoned(self) -> bool:
        return all(os.path.exists(_locate_flag(name)) for name in (self.file_name, f"{self.label}.abandoned"))

    def settle(self) -> None:
        """Remove the record of an owed stop, unless a start has taken it over."""
        if self.is_abandoned():
            _remove_marker(self.label)
        elif self.is_owed():
            _remove_record(self.file_name)


def list_owed_stops() -> list[StartRecord]:
    """Return the abandoned records, and those of the starts in earlier boots that no stop has undone."""
    paths = {name: _locate_record(name) for name in _list_records(RECORD_DIRECTORY)}
    paths.update({name: _locate_flag(name) for name in list_waiting_records()})
    records = []
    for name in sorted(paths):
        with contextlib.suppress(OSError, ValueError, TypeError), open(paths[name], encoding="utf-8") as file:
            records.append(StartRecord(**json.load(file)))
    return [record for record in records if record.is_owed()]


def abandon_own_record(label: str) -> bool:
    """Note that the resource GROUP.NAME has left the configuration. Return whether it has a record of this boot."""
    if not any(name.startswith(f"{label}.") for name in _list_records(DIRECTORY)):
        return False
    with contextlib.suppress(OSError):  # the stop is then owed only after the next boot
        _create_flag(_locate_flag(f"{label}.abandoned"))
    return True


def list_waiting_records() -> list[str]:
    """Return the names of the records for which the disk had no space. This reads only /var/run."""
    return [name for name in _list_records(DIRECTORY) if read_size(_locate_flag(name))]


def store_waiting_records() -> None:
    for name in list_waiting_records():
        with contextlib.suppress(OSError), open(_locate_flag(name), "rb") as file:
            if data := file.read():
                _store_record(name, data)
        if not os.path.exists(_locate_flag(name)):  # the resource has stopped meanwhile
            _remove_record(name)


def drop_own_records(label: str, kept: str = "") -> None:
    """Remove the records that the resource GROUP.NAME has written or taken over in this boot."""
    for name in _list_records(DIRECTORY):
        if name.startswith(f"{label}.") and name != kept:
            _remove_record(name)
            _unlink(_locate_flag(name))
    _unlink(_locate_flag(f"{label}.abandoned"))


class StartMarker:
    """The marker of the resource whose unit has this name."""

    def __init__(self, unit_name: str) -> None:
        self._type, self._group, self._resource = split_unit_name(unit_name)
        self._label = f"{self._group}.{self._resource}"
        self._path = _locate_flag(f"{self._label}.started")
        self._lock_path = _locate_flag(f"{self._label}.lock")
        self._was_marked = False
        self._owed: StartRecord | None = None  # the record that `starting` has taken over

    def exists(self) -> bool:
        return os.path.exists(self._path)

    @contextlib.contextmanager
    def starting(self, params: Any) -> Iterator[None]:
        """Create the marker before a start. Raises SundogError."""
        record = self._describe(params)
        self._was_marked = self.exists()
        self._owed = record if record is not None and record.is_owed() else None
        self.create(params)
        with exclusive_lock(self._lock_path, wait=True):
            yield

    def withdraw(self) -> None:
        """Undo `starting`, because that start has set nothing up."""
        if self._was_marked:
            return
        if self._owed is not None:
            _unlink(_locate_flag(self._owed.file_name))
        self.remove()

    @contextlib.contextmanager
    def stopping(self) -> Iterator[None]:
        """Remove the marker after a stop that raises no error. A stop beside a running start proves nothing."""
        is_starting = is_locked(self._lock_path)
        yield
        if not is_starting:
            self.remove()

    def adopt(self, params: Any) -> None:
        """Create or complete the marker of a resource that an earlier release has started. Raises SundogError."""
        record = self._describe(params)
        lacks_record = record is not None and self.exists() and not os.path.exists(_locate_record(record.file_name))
        if lacks_record or not os.path.exists(self._lock_path):
            self.create(params)

    def create(self, params: Any) -> None:
        """Raises SundogError."""
        record = self._describe(params)
        paths = [self._path, self._lock_path, *([_locate_flag(record.file_name)] if record else [])]
        try:
            make_directory(DIRECTORY, 0o700)
            for path in paths:
                _create_flag(path)
        except OSError as error:
            raise SundogError(
                msg("cannot write {path}: {error}", path=self._path, error=strerror(error)), f"df -h {RUN}"
            ) from None
        if record is not None:
            _write_record(record)
            drop_own_records(self._label, kept=record.file_name)  # the stop of the new definition gives the proof

    def follow_zone_boot(self, zone_id: int) -> None:
        """Remove the marker if the resource's zone has halted since the last call. Each boot has another ID."""
        path = _locate_flag(f"{self._label}.zone-id")
        with contextlib.suppress(OSError), open(path, encoding="ascii") as file:
            if file.read() != str(zone_id):
                self.remove()
                _unlink(path)
        with contextlib.suppress(OSError):  # the marker then stays until a stop or a confirmation
            make_directory(DIRECTORY, 0o700)
            write_atomically(path, str(zone_id).encode(), sync=False)

    def remove(self) -> None:
        _remove_marker(self._label)

    def _describe(self, params: Any) -> StartRecord | None:
        if not self._resource or getattr(params, "zone", None):
            return None
        return StartRecord.describe(self._group, self._resource, self._type, params)


def _remove_marker(label: str) -> None:
    drop_own_records(label)
    _unlink(_locate_flag(f"{label}.started"))


def _create_flag(path: str) -> None:
    os.close(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600))


def _write_record(record: StartRecord) -> None:
    data = json.dumps(record._asdict()).encode()
    reserve = ReserveFiles(
        os.path.dirname(RECORD_DIRECTORY), lambda path: log(f"sundog: the disk is full, so {path} was released")
    )
    try:
        reserve.write(lambda: _store_record(record.file_name, data), _SPARED_PIECES)
    except OSError as error:
        log(f"sundog: until the disk has space, a crash would leave {record.label} without its stop: {error}")
        with contextlib.suppress(OSError):
            write_atomically(_locate_flag(record.file_name), data, sync=False)


def _store_record(name: str, data: bytes) -> None:
    """Raises OSError."""
    is_new = not os.path.isdir(RECORD_DIRECTORY)
    make_directory(RECORD_DIRECTORY, 0o700)
    if is_new:
        sync_directory(os.path.dirname(RECORD_DIRECTORY))
    write_atomically(_locate_record(name), data)
    with contextlib.suppress(FileNotFoundError):
        os.truncate(_locate_flag(name), 0)  # no older text of the record waits there


def _remove_record(name: str) -> None:
    with contextlib.suppress(OSError):  # at worst, the stop runs once more after the next boot
        os.unlink(_locate_record(name))
        sync_directory(os.fspath(RECORD_DIRECTORY))


def _list_records(directory: str) -> list[str]:
    try:
        return [name for name in os.listdir(directory) if name.endswith(_RECORD_SUFFIX)]
    except OSError:
        return []


def _locate_flag(name: str) -> str:
    return os.path.join(DIRECTORY, name)


def _locate_record(name: str) -> str:
    return os.path.join(RECORD_DIRECTORY, name)


def _unlink(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
