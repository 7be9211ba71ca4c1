"""Keeps the replication service from changing a copy on which the group starts, even if the service hangs.

Three files for each dataset are in a directory that only root can enter, and that is empty after a boot:

* The service holds the *lock* while it changes the copy as a standby.
* Meanwhile the *receiver* file has its pid. The service leads a session, so the pid also identifies its commands.
* The start method writes its epoch into the *claim*, and the stop method removes that file.

The start method writes the claim and then takes the lock. The service takes the lock and then reads the claim. So
either the service does not begin, or the start method waits for it. The service gives up its round when it sees the
claim, and is killed if it does not.
"""

import contextlib
import os
import signal
import time
from collections.abc import Iterator

from sundog import directories, polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.lock import exclusive_lock
from sundog.system.log import log

DIRECTORY = os.path.join(directories.RUN, directories.PRIVATE, "replicas")
#: The time that the service gets to end its receives.
GRACE_S = 3.0
#: The time that killed processes get to leave the kernel.
EXIT_TIMEOUT_S = 60.0
#: The time that the commands of a dead service get to notice the end of their input.
ORPHAN_TIMEOUT_S = 10.0
_POLL_INTERVAL_S = 0.01


class CopyInUse(SundogError):
    """The group has claimed this copy, or a receive into it does not end."""

    code = "replica-in-use"


class ReceiveGuard:
    """The lock and the claim of one dataset."""

    def __init__(self, dataset: str, directory: str = DIRECTORY) -> None:
        self._dataset = dataset
        # A dataset's name has no "+", and may be as long as a file's.
        stem = dataset.replace("/", "+")
        self._lock_path = os.path.join(directory, "lock", stem)
        self._receiver_path = os.path.join(directory, "receiver", stem)
        self._claim_path = os.path.join(directory, "claim", stem)

    def is_claimed(self, epoch: int) -> bool:
        """Return whether the group has begun to start here at `epoch` or later, and has not stopped."""
        claimed = _read_number(self._claim_path)
        return claimed is not None and claimed >= epoch

    @contextlib.contextmanager
    def receiving(self, epoch: int) -> Iterator[None]:
        """Hold the lock for the service. The holder must watch `is_claimed`. Raises CopyInUse, OSError."""
        self._make_directories()
        with exclusive_lock(self._lock_path, wait=False) as is_locked:
            if not is_locked or self.is_claimed(epoch):
                raise CopyInUse(
                    msg("{dataset} is in use by its group on this node", dataset=self._dataset),
                    msg("if this lasts, see 'sundog status'"),
                )
            self._await_orphans()
            _write_number(self._receiver_path, os.getpid())
            try:
                yield
            finally:
                _remove(self._receiver_path)

    @contextlib.contextmanager
    def claiming(self, epoch: int) -> Iterator[None]:
        """Claim the copy, end all receives, and hold the lock. The claim remains. Raises CopyInUse, OSError."""
        self._make_directories()
        _write_number(self._claim_path, epoch)
        kill_at = time.monotonic() + GRACE_S
        deadline = kill_at + EXIT_TIMEOUT_S
        while time.monotonic() < deadline:
            with exclusive_lock(self._lock_path, wait=False) as is_locked:
                if is_locked:
                    self._await_orphans()
                    yield
                    return
            if time.monotonic() >= kill_at:
                kill_at = deadline
                self._kill_receiver()
            time.sleep(_POLL_INTERVAL_S)
        raise CopyInUse(
            msg("a receive into {dataset} does not end", dataset=self._dataset),
            msg("check the pool: zpool status {pool}", pool=self._dataset.split("/")[0]),
        )

    def drop_claim(self) -> None:
        _remove(self._claim_path)

    def _make_directories(self) -> None:
        for path in (self._lock_path, self._receiver_path, self._claim_path):
            directories.make_directory(os.path.dirname(path), 0o700)

    def _kill_receiver(self) -> None:
        """Kill the service and its commands. The service holds the lock, so the recorded pid is still its own."""
        pid = _read_number(self._receiver_path)
        if pid is None or pid == os.getpid():
            return
        log(
            f"sundog: the replication service (process {pid}) has not ended its receive into {self._dataset}; "
            "killing it"
        )
        for member in (pid, *list_session(pid)):
            with contextlib.suppress(ProcessLookupError):
                os.kill(member, signal.SIGKILL)

    def _await_orphans(self) -> None:
        """Wait for the commands of a service that died during a round.

        They are not killed, because the session's ID may belong to another program by now.
        """
        session = _read_number(self._receiver_path)
        if session is None:
            return
        if session != os.getpid():
            polling.wait_until(lambda: not list_session(session), ORPHAN_TIMEOUT_S, _POLL_INTERVAL_S)
        _remove(self._receiver_path)


def list_session(session: int) -> list[int]:
    """Return the live processes of a session, except its leader."""
    members = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            # A zombie has no open files, and cannot show its working directory.
            if pid != session and os.getsid(pid) == session and os.stat(f"/proc/{pid}/cwd"):
                members.append(pid)
    return members


def _read_number(path: str) -> int | None:
    try:
        with open(path, "rb") as file:
            return int(file.read())
    except (FileNotFoundError, ValueError):
        return None


def _write_number(path: str, number: int) -> None:
    # The reader of an empty file sees no number, which is the state before this call.
    with open(path, "w", encoding="ascii") as file:
        file.write(str(number))


def _remove(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
