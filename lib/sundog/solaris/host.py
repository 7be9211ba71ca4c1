"""This host: how commands are run on it, and who it is. No state, so methods and threads of the daemon share it."""

from typing import Any, Sequence

from sundog.solaris.run import CommandFailed, Done, Run, begin, run

HOSTID = "/usr/bin/hostid"
PATIENCE_S = 20.0


class Host:
    """What a resource module is given. `run` is solaris.run.run, or a test's stand-in for the world.

    `fmri`: the instance that it is asked about, where who asks has told that. `stretch`: the factor on time limits;
    `run` applies it by itself.
    """

    fmri = ""
    stretch = 1.0

    def __init__(self, run: Run = run) -> None:
        self.run = run

    def stretched(self, factor: float) -> "Host":
        """The same host, where every command may take so many times as long."""
        host = Host(lambda argv, *, timeout_s, **more: self.run(argv, timeout_s=timeout_s * factor, **more))
        host.stretch = factor
        return host

    def ahead(self, argv: Sequence[str], *, timeout_s: float) -> Run:
        """Begin a command beside others: the Run that comes back is to be asked for just that, once."""
        if self.run is not run:
            return self.run
        answer = begin(argv, timeout_s=timeout_s)
        return lambda *_, **__: answer()

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> Done:
        """An operator's own command, as solaris.user.run_as has it."""
        from sundog.solaris.user import run_as

        return run_as(user, argv, timeout_s=timeout_s)

    def hostid(self) -> str:
        """hostid(1): eight hexadecimal digits; "00000000" is a host without one. Raises CommandFailed."""
        done = self.run([HOSTID], timeout_s=PATIENCE_S)
        if not done.ok:
            raise CommandFailed(done)
        return done.out.strip().lower().rjust(8, "0")
