"""SMF through svcs(1), svcadm(8), svcprop(1) and svccfg(8). Acts and reads; never waits for a state."""

import os
from functools import lru_cache
from typing import NamedTuple, Sequence

from sundog.solaris.run import CommandFailed, Run

SVCS = "/usr/bin/svcs"
SVCADM = "/usr/sbin/svcadm"
SVCPROP = "/usr/bin/svcprop"
SVCCFG = "/usr/sbin/svccfg"
RESTARTER = "svc:/system/svc/restarter:default"
PATIENCE_S = 60.0
BATCH_PATIENCE_S = 300.0

DISABLED = "disabled"
OFFLINE = "offline"
ONLINE = "online"
DEGRADED = "degraded"
MAINTENANCE = "maintenance"
#: What svcs shows for an instance that svc.startd has not taken up; "incomplete" only on Solaris.
UNFINISHED = ("-", "uninitialized", "incomplete")


class Seen(NamedTuple):
    """An instance as svcs shows it; `next_state` is "-" where no method runs."""

    state: str
    next_state: str

    @property
    def moving(self) -> bool:
        return self.next_state != "-"


class Restarter(NamedTuple):
    """What svc.startd has noted of an instance, in its property group `restarter`."""

    state: str = ""
    next_state: str = "none"
    reason: str = ""  # of its last change of state
    changed_at: str = ""
    start_pid: str = ""  # of its last start method

    @property
    def is_moving(self) -> bool:
        return self.next_state != "none"

    @property
    def is_operators_request(self) -> bool:
        """svc.startd keeps the first two through the start, and the third only until it begins (start_instance)."""
        return self.reason in ("restart_request", "clear_request", "enable_request")


_NOTED = {
    "state": "state",
    "next_state": "next_state",
    "auxiliary_state": "reason",
    "state_timestamp": "changed_at",
    "start_pid": "start_pid",
}


def restarter(run: Run, fmris: Sequence[str]) -> dict[str, Restarter]:
    """By one svcprop; an instance that does not exist is left out. Raises CommandFailed."""
    done = run([SVCPROP, "-f", "-p", "restarter", *fmris], timeout_s=PATIENCE_S)
    if not done.ok and not done.out:
        raise CommandFailed(done)
    found: dict[str, dict[str, str]] = {}
    for row in (line.split(None, 2) for line in done.out.splitlines()):
        fmri, _, name = row[0].partition("/:properties/restarter/") if len(row) == 3 else ("", "", "")
        if name in _NOTED:
            found.setdefault(fmri, {})[_NOTED[name]] = row[2].strip()
    return {fmri: Restarter(**noted) for fmri, noted in found.items()}


def states(run: Run, *patterns: str) -> dict[str, Seen]:
    """FMRI -> state of every instance that one of `patterns` names, by one svcs. Raises CommandFailed.

    A pattern that matches nothing is no error: a host without any group has no instances.
    """
    done = run([SVCS, "-H", "-o", "state,nstate,fmri", *patterns], timeout_s=PATIENCE_S)
    if not done.ok and not (done.rc == 1 and only_unmatched(done.err)):
        raise CommandFailed(done)
    return dict(_seen(done.out))


@lru_cache(2)  # a monitor reads one answer for each of hundreds of resources
def _seen(text: str) -> dict[str, Seen]:
    rows = (line.split() for line in text.splitlines())
    return {row[2]: Seen(row[0].rstrip("*"), row[1]) for row in rows if len(row) == 3}


def explanation(run: Run, fmris: Sequence[str]) -> str:
    """What `svcs -x` prints, or its complaint."""
    done = run([SVCS, "-x", *fmris], timeout_s=PATIENCE_S)
    return (done.out or done.err).strip()


def only_unmatched(err: str) -> bool:
    lines = [line for line in err.splitlines() if line.strip()]
    return bool(lines) and all("doesn't match any instances" in line for line in lines)


def enable(run: Run, fmris: Sequence[str]) -> None:
    """Enable until the next boot (-t). Raises CommandFailed."""
    act(run, "enable", ["-t"], fmris)


def disable(run: Run, fmris: Sequence[str], *, lasting: bool = False) -> None:
    """Disable until the next boot, or with `lasting` also what was enabled for ever. Raises CommandFailed."""
    act(run, "disable", [] if lasting else ["-t"], fmris)


def enable_once(run: Run, fmri: str) -> None:
    """Enable for good what its manifest leaves disabled, once: sundog/begun keeps that. Raises CommandFailed."""
    if values(run, fmri, "sundog/begun", current=True) == "false":
        act(run, "enable", [], [fmri])
        configure(run, f"select {fmri.rpartition(':')[0]}\nsetprop sundog/begun = boolean: true\n")


def act(run: Run, verb: str, options: list[str], fmris: Sequence[str]) -> None:
    if not fmris:
        return
    done = run([SVCADM, verb, *options, *fmris], timeout_s=PATIENCE_S)
    if not done.ok:
        raise CommandFailed(done)


def values(run: Run, fmri: str, prop: str, *, current: bool = False) -> str:
    """A property as svcprop prints it, "" if the instance has not got it; `current`: not the running snapshot's."""
    done = run([SVCPROP, *(["-c"] if current else []), "-p", prop, fmri], timeout_s=PATIENCE_S)
    if done.ok:
        return done.out.strip()
    if "Couldn't find property" in done.err:
        return ""
    raise CommandFailed(done)


def each(run: Run, prop: str, pattern: str) -> dict[str, str]:
    """FMRI -> a property of one value, of the instances that match and have it. Raises CommandFailed."""
    done = run([SVCPROP, "-f", "-p", prop, pattern], timeout_s=PATIENCE_S)
    if not done.ok and not done.out and "doesn't match any entities" not in done.err:
        raise CommandFailed(done)
    return dict(_valued(done.out))


@lru_cache(2)
def _valued(text: str) -> dict[str, str]:
    rows = (line.split(None, 2) for line in text.splitlines())  # FMRI/:properties/PG/PROP TYPE VALUE
    return {row[0].partition("/:properties/")[0]: unquoted(row[2]) for row in rows if len(row) == 3}


def quoted(value: str) -> str:
    """A value in double quotes, as svccfg reads it."""
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def unquoted(value: str) -> str:
    """Without the backslashes by which svcprop keeps a value from the shell."""
    import shlex

    try:
        return " ".join(shlex.split(value))
    except ValueError:
        return value


def enabled(run: Run, fmri: str) -> bool:
    """Is the instance wanted to run at present? What is temporary, by svcadm -t or a milestone, goes first (smf(7)).

    One that is not there, or not any more, is not. Raises CommandFailed.
    """
    try:
        said = values(run, fmri, "general_ovr/enabled", current=True) or values(
            run, fmri, "general/enabled", current=True
        )
    except CommandFailed as failed:
        if "doesn't match any entities" not in failed.done.err:
            raise
        return False
    return said == "true"


def milestone(run: Run) -> str:
    """Where svc.startd takes this host, or has taken it: "all", a milestone, or "none" as it goes down.

    It is written before the first instance is disabled for it (svc.startd, dgraph_set_runlevel). Raises CommandFailed.
    """
    return (
        values(run, RESTARTER, "options_ovr/milestone", current=True)
        or values(run, RESTARTER, "options/milestone", current=True)
        or "all"
    )


def configure(run: Run, batch: str) -> str:
    """Give subcommands to svccfg, which stops at the first that fails; what they print. Raises CommandFailed."""
    if not batch:
        return ""
    import tempfile

    with tempfile.NamedTemporaryFile("w", prefix="sundog.", suffix=".svccfg", encoding="utf-8") as file:
        file.write(batch)
        file.flush()
        os.chmod(file.name, 0o600)
        done = run([SVCCFG, "-f", file.name], timeout_s=BATCH_PATIENCE_S)
    if not done.ok:
        raise CommandFailed(
            done,
            "svcs -a | grep sundog shows which instances there are; svcadm restart "
            "svc:/system/manifest-import brings services that are missing",
        )
    return done.out
