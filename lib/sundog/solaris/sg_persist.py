"""Manages the SCSI-3 persistent reservations of a disk through sg_persist(8), which Solaris and illumos package.

Calls block, and durations are in seconds. Messages and exit statuses are those of sg3_utils 1.46 (src/sg_persist.c,
sg3_utils(8)).
"""

import errno
import os
import re
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import CommandResult, Run, run

PATHS = (
    "/usr/sbin/sg_persist",
    "/usr/bin/sg_persist",
    "/opt/ooce/bin/sg_persist",
    "/usr/local/bin/sg_persist",
    "/opt/local/bin/sg_persist",
)
#: The reservation type that lets only initiators with a registered key write (SPC-4, table 64).
REGISTRANTS_ONLY = "Write Exclusive, registrants only"
_TYPE = "5"
_ILLEGAL_REQUEST = 5
_UNIT_ATTENTION = 6
_INVALID_OPCODE = 9
_FILE_ERROR = 15
_CONFLICT = 24
#: The statuses of a failing disk or path: not ready (2, 12, 13, 16), medium or hardware error (3, 18),
#: aborted (11, 29), busy (26, 27), timeout (33), and other errors of the disk or the transport (35, 98, 99).
_DISK_FAULTS = (2, 3, 11, 12, 13, 16, 18, 26, 27, 29, 33, 35, 98, 99)
#: An error of the host is reported as 50 plus its errno. Older versions report 15.
_ERRNO = range(51, 97)
#: illumos returns EACCES if a reservation command meets a conflict (sd.c).
_CONFLICT_ON_ILLUMOS = 50 + errno.EACCES
#: A disk reports each event, such as a reset or a removed key, once, instead of executing the command.
_MAX_UNIT_ATTENTIONS = 4
_KEY = re.compile(r"^\s+0x([0-9a-fA-F]{1,16})\s*$", re.MULTILINE)
_RESERVATION = re.compile(r"Key=0x([0-9a-fA-F]{1,16})\s+scope: ([A-Z_]+|\d+)\s*,?\s*type: ([^\n]*)")


class ReservationFailed(SundogError):
    """A reservation command failed on a disk, or its output could not be parsed."""


class SgPersistMissing(ReservationFailed):
    """The host has no sg_persist."""


class ReservationsNotSupported(ReservationFailed):
    """The disk does not support persistent reservations, or this particular command."""


class ReservationConflict(ReservationFailed):
    """The disk refuses the command because this host has no key on it (status RESERVATION CONFLICT)."""


class DiskNotResponding(ReservationFailed):
    """The disk cannot be opened, does not respond in time, is failing, or was deleted from its array."""


class Reservation(NamedTuple):
    """The key that holds a disk's reservation, and the reservation type."""

    key: int
    type: str


class DiskCapabilities(NamedTuple):
    """The result of REPORT CAPABILITIES: whether the disk supports our reservation type, and keeps keys after a power
    loss.
    """

    registrants_only: bool
    persists_through_power_loss: bool


class ScsiDisk:
    """One disk, named by a path such as /dev/rdsk/c0t3d0s2. Every method raises ReservationFailed."""

    def __init__(self, path: str, run: Run = run) -> None:
        self.path = path
        self.run = run

    def read_capabilities(self, within_s: float) -> DiskCapabilities:
        output = self._run_sg_persist(within_s, "--in", "--report-capabilities").out
        has_type_mask = "Type Mask Valid(TMV): 1" in output
        return DiskCapabilities(
            not has_type_mask or f"{REGISTRANTS_ONLY}: 1" in output,
            "Persist Through Power Loss Capable(PTPL_C): 1" in output,
        )

    def keys(self, within_s: float) -> frozenset[int]:
        """Return the registered keys of all initiators."""
        result = self._run_sg_persist(within_s, "--in", "--read-keys")
        registered = frozenset(int(digits, 16) for digits in _KEY.findall(result.out))
        if not registered and "NO registered reservation keys" not in result.out:
            raise self._to_error(result)
        return registered

    def read_reservation(self, within_s: float) -> Reservation | None:
        """Return the disk's reservation, or None if it has none."""
        result = self._run_sg_persist(within_s, "--in", "--read-reservation")
        match = _RESERVATION.search(result.out)
        if match is None and "NO reservation held" not in result.out:
            raise self._to_error(result)
        return None if match is None else Reservation(int(match[1], 16), match[3].strip())

    def register(self, key: int, lasting: bool, within_s: float) -> None:
        """Register `key` in place of any key of this host.

        With `lasting`, the key survives a power loss of the disk.
        """
        self._run_sg_persist(
            within_s, "--out", "--register-ignore", f"--param-sark={key:#x}", *(["--param-aptpl"] if lasting else [])
        )

    def reserve(self, key: int, within_s: float) -> None:
        """Reserve the disk, so that only hosts with a key can write.

        Raises `ReservationConflict` also if it is already reserved.
        """
        self._run_sg_persist(within_s, "--out", "--reserve", f"--param-rk={key:#x}", f"--prout-type={_TYPE}")

    def preempt(self, key: int, victim: int, abort: bool, within_s: float) -> None:
        """Remove the key `victim` from all initiators. With `abort`, also abort their commands in the disk."""
        self._run_sg_persist(
            within_s,
            "--out",
            "--preempt-abort" if abort else "--preempt",
            f"--param-rk={key:#x}",
            f"--param-sark={victim:#x}",
            f"--prout-type={_TYPE}",
        )

    def _run_sg_persist(self, within_s: float, *args: str) -> CommandResult:
        argv = [find_sg_persist(), "--no-inquiry", *args, self.path]
        for _ in range(_MAX_UNIT_ATTENTIONS):
            result = self.run(argv, timeout_s=within_s)
            if result.rc != _UNIT_ATTENTION or result.timed_out:
                break
        if result.ok:
            return result
        raise self._to_error(result)

    def _to_error(self, result: CommandResult) -> ReservationFailed:
        remedy = msg("try: {command}", command=" ".join(result.argv))
        last_line = result.last_line or None
        if result.timed_out:
            return DiskNotResponding(
                msg("disk {path} did not answer within {took_s:.0f} s", path=self.path, took_s=result.took_s),
                remedy,
                last_line,
            )
        opened = "error opening" not in result.said
        if result.rc == _CONFLICT or result.rc == _CONFLICT_ON_ILLUMOS and opened:
            return ReservationConflict(
                msg("disk {path} refuses the command: reservation conflict", path=self.path), remedy, last_line
            )
        # Every disk that knows the opcode can read keys, so this refusal comes from an array that lacks the LUN.
        is_deleted = result.rc == _ILLEGAL_REQUEST and "--read-keys" in result.argv
        if is_deleted or result.rc in _DISK_FAULTS:
            return DiskNotResponding(
                msg("disk {path} has failed, or is no longer on its array", path=self.path),
                msg("reconnect or replace it; see 'iostat -En'"),
                last_line,
            )
        if result.rc in (_ILLEGAL_REQUEST, _INVALID_OPCODE):
            return ReservationsNotSupported(
                msg(
                    "disk {path} does not support {action} of SCSI-3 persistent reservations",
                    path=self.path,
                    action=result.argv[3].lstrip("-"),
                ),
                remedy,
                last_line,
            )
        if result.rc == _FILE_ERROR or result.rc in _ERRNO:
            problem = msg("disk {path} does not answer") if opened else msg("disk {path} cannot be opened")
            return DiskNotResponding(
                problem.format(path=self.path),
                msg("check the path to the disk on this node with 'format'"),
                last_line,
            )
        return ReservationFailed(
            msg("sg_persist failed on disk {path} with status {status}", path=self.path, status=result.rc),
            remedy,
            last_line,
        )


def find_sg_persist() -> str:
    """Return the path of sg_persist. Raises `SgPersistMissing`."""
    executable = next((path for path in PATHS if os.access(path, os.X_OK)), None)
    if executable is None:
        raise SgPersistMissing(msg("this host has no sg_persist"), "pkg install sg3_utils")
    return executable
