"""Process contracts (contract(5), process(5)), modelled as cgroup v2 directories that are named by contract number.

The kernel reports through cgroup.events when a contract becomes empty. A zombie's /proc/PID/cgroup still names its
contract.

One case is not modelled: a member that is killed from outside and reaped by its own parent. svc.startd sees only the
deaths of the processes that it reaps.
"""

import contextlib
import ctypes
import errno
import os
import signal
import struct
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

CLONE3 = 435
CLONE_INTO_CGROUP = 0x200000000
CORE_SIGNALS = (
    signal.SIGQUIT,
    signal.SIGILL,
    signal.SIGTRAP,
    signal.SIGABRT,
    signal.SIGBUS,
    signal.SIGFPE,
    signal.SIGSEGV,
    signal.SIGSYS,
    signal.SIGXCPU,
    signal.SIGXFSZ,
)
ERR_CONFIG = 96
CONFIG_ERRNOS = (errno.EINVAL, errno.EPERM, errno.ENOENT, errno.ENAMETOOLONG, errno.ERANGE, errno.ESRCH)
_libc = ctypes.PyDLL(None, use_errno=True)


class ContractUnavailable(Exception):
    """The contract file system, or the system call that starts a process in a contract, is not available."""


class Contracts:
    """The contracts below `root`, a cgroup v2 directory that nothing else uses."""

    def __init__(self, root: str) -> None:
        self.root = root
        if not os.path.exists(os.path.join(root, "cgroup.procs")):
            raise ContractUnavailable(f"{root} is not a cgroup v2 directory: bind one there before svc.startd starts")
        self.events: dict[int, int] = {}  # contract -> file descriptor of its cgroup.events
        self.last = max([int(n) for n in os.listdir(root) if n.isdigit()], default=0)

    def path(self, contract: int, name: str = "") -> str:
        return f"{self.root}/{contract}/{name}"

    def create(self, fmri: str, method: str) -> int:
        """Create an empty contract and return its number. Its `events` descriptor signals POLLPRI when its last member
        has gone.

        The owner is stored in extended attributes of the directory, because ctstat(1) queries the kernel, not
        svc.startd.
        """
        self.last += 1
        os.mkdir(self.path(self.last))
        os.setxattr(self.path(self.last), "user.fmri", fmri.encode())
        os.setxattr(self.path(self.last), "user.aux", method.encode())
        self.events[self.last] = os.open(self.path(self.last, "cgroup.events"), os.O_RDONLY)
        self.is_populated(self.last)
        return self.last

    def abandon(self, contract: int) -> None:
        """Orphan a contract. Its members keep running in it."""
        with contextlib.suppress(FileNotFoundError):
            os.setxattr(self.path(contract), "user.orphan", b"")

    def is_populated(self, contract: int) -> bool:
        """Return whether the contract has a live process. The read also arms the next notification."""
        descriptor = self.events.get(contract)
        return descriptor is not None and b"populated 1" in os.pread(descriptor, 256, 0)

    def members(self, contract: int) -> list[int]:
        try:
            with open(self.path(contract, "cgroup.procs"), encoding="ascii") as file:
                return [int(line) for line in file]
        except (FileNotFoundError, OSError):
            return []

    def signal(self, contract: int, number: int) -> None:
        """Send a signal to every member."""
        if number == signal.SIGKILL and os.path.exists(self.path(contract)):
            with open(self.path(contract, "cgroup.kill"), "w", encoding="ascii") as file:
                file.write("1")
            return
        for pid in self.members(contract):
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass  # the process has exited meanwhile

    def kill_group(self, contract: int, group: int) -> None:
        """Send SIGKILL to the members in this process group."""
        for pid in self.members(contract):
            with contextlib.suppress(ProcessLookupError):
                if os.getpgid(pid) == group:
                    os.kill(pid, signal.SIGKILL)

    def remove(self, contract: int) -> bool:
        """Remove an empty contract. Return False if the kernel still counts a member."""
        try:
            os.rmdir(self.path(contract))
        except FileNotFoundError:
            pass
        except OSError:
            return False
        descriptor = self.events.pop(contract, None)
        if descriptor is not None:
            os.close(descriptor)
        return True

    def find_by_pid(self, pid: int) -> int | None:
        """Return the contract of a process or zombie, or None if it is in none of ours."""
        try:
            with open(f"/proc/{pid}/cgroup", encoding="ascii") as file:
                for line in file:
                    if line.startswith("0::"):
                        name = line.rstrip().rsplit("/", 1)[-1]
                        return int(name) if name.isdigit() and int(name) in self.events else None
        except (FileNotFoundError, ProcessLookupError):
            pass
        return None


class Program(NamedTuple):
    """A program to run. `prepare` is called in the child, before exec."""

    argv: Sequence[str]
    environment: Mapping[str, str]
    prepare: Callable[[], None]


def spawn(directory: str, program: Program) -> int:
    """Start a process that is in the contract at `directory` from its first instruction, and return its pid.

    This uses clone3(2) with CLONE_INTO_CGROUP, because moving a process afterwards waits for a kernel grace period of
    up to 20 ms.
    """
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        arguments = struct.pack("=11Q", CLONE_INTO_CGROUP, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, 0, 0, descriptor)
        pid = _libc.syscall(CLONE3, arguments, len(arguments))
        if pid == 0:
            _exec_child(program)
        if pid < 0:
            raise OSError(ctypes.get_errno(), f"clone3 into {directory}: {os.strerror(ctypes.get_errno())}")
        return int(pid)
    finally:
        os.close(descriptor)


def _exec_child(program: Program) -> None:
    """Execute the program in the child; never return.

    The exit status is 10 if the program cannot be run. If the context cannot be set up it is 96, or 1 if the error may
    be temporary (exec_method in method.c).
    """
    try:
        signal.set_wakeup_fd(-1)
        for number in (signal.SIGPIPE, signal.SIGCHLD):
            signal.signal(number, signal.SIG_DFL)
        os.setsid()
        try:
            program.prepare()
        except OSError as error:
            step = f"chdir: {error.filename}" if error.filename else "ids"
            os.write(2, f"svc.startd could not set context for method: {step}: {error.strerror}\n".encode())
            os._exit(ERR_CONFIG if error.errno in CONFIG_ERRNOS else 1)
        os.execve(program.argv[0], list(program.argv), dict(program.environment))
    except OSError as error:
        os.write(2, f"svc.startd: {program.argv[0]}: {error.strerror}\n".encode())
    finally:
        os._exit(10)
