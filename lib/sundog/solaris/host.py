"""The local host as resource types see it: a way to run commands, and the hostid.

A `Host` has no mutable state, so SMF methods and the daemon's threads can share one.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from sundog.system.prefetch import Prefetcher, Query
from sundog.system.run import CommandFailed, CommandResult, Run, run

HOSTID = "/usr/bin/hostid"
INIT = "/usr/sbin/init"
COMMAND_TIMEOUT_S = 20.0


class Host:
    """The host object that is passed to a resource type. `run` is the function of system/run.py, or a test's fake.

    `fmri` is the SMF instance of the resource in question, if the caller has set it. `stretch` is the timeout
    multiplier, which `run` applies by itself. `variables` are those that the coordinator gives to an operator's
    commands. `check_timeout_s` is the timeout of one health check, and `check_interval_s` the interval of a
    recurring one. `stopping_groups` are the groups that stop together, in a search for holders; None means all.
    """

    fmri = ""
    stretch = 1.0
    variables: Mapping[str, str] = {}
    surroundings: Mapping[str, Any] = {}  # see resource/parts/group_surroundings.py
    check_timeout_s = 30.0
    check_interval_s = 0.0
    stopping_groups: Collection[str] | None = None

    def __init__(self, run: Run = run) -> None:
        self.run = run

    def stretched(self, factor: float) -> "Host":
        """Return a copy of this host on which the timeout of every command is multiplied by `factor`."""
        host = Host(lambda argv, *, timeout_s, **more: self.run(argv, timeout_s=timeout_s * factor, **more))
        host.stretch = factor
        return host

    def uncached(self) -> "Host":
        """Return a host that runs every command anew and with its own timeout, also during a health check."""
        return self

    @contextmanager
    def prefetching(self, *queries: Query) -> "Iterator[Host]":
        """Start the first command of each query now, and yield a host that uses their results (system/prefetch.py)."""
        prefetcher = Prefetcher() if self.run is run else self.run
        if not isinstance(prefetcher, Prefetcher):  # a timeout multiplier, or a test's fake
            yield self
            return
        host = Host()
        vars(host).update(vars(self), run=prefetcher)
        try:
            for query in queries:
                prefetcher.prefetch(query)
            yield host
        finally:
            prefetcher.discard()

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        """Run an operator's command as `user`; see system/run_as_user.py."""
        from sundog.system.run_as_user import run_as

        return run_as(user, argv, timeout_s=timeout_s)

    def shut_down(self, is_reboot: bool) -> None:
        """Request run level 6 or 5, which stops all services in order. Returns at once. Raises CommandFailed."""
        result = self.run([INIT, "6" if is_reboot else "5"], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)

    def hostid(self) -> str:
        """Return the hostid as eight hexadecimal digits, "00000000" if the host has none. Raises CommandFailed."""
        result = self.run([HOSTID], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        return result.out.strip().lower().rjust(8, "0")
