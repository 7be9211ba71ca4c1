"""Controls and queries SMF through svcs(1), svcadm(8), svcprop(1) and svccfg(8). It never waits for a state."""

import os
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from sundog.messages import msg
from sundog.system import host_speed
from sundog.system._answers import require_answer, require_rows
from sundog.system.run import CommandFailed, CommandResult, Run

SVCS = "/usr/bin/svcs"
SVCADM = "/usr/sbin/svcadm"
SVCPROP = "/usr/bin/svcprop"
SVCCFG = "/usr/sbin/svccfg"
RESTARTER = "svc:/system/svc/restarter:default"
COMMAND_TIMEOUT_S = 60.0
BATCH_TIMEOUT_S = 300.0

DISABLED = "disabled"
OFFLINE = "offline"
ONLINE = "online"
DEGRADED = "degraded"
MAINTENANCE = "maintenance"
#: The states that svcs shows for an instance that svc.startd has not yet initialised. "incomplete" occurs only on
#: Solaris.
UNFINISHED = ("-", "uninitialized", "incomplete")


class InstanceState(NamedTuple):
    """The state of an instance as svcs shows it. `next_state` is "-" if no method is running."""

    state: str
    next_state: str

    @property
    def moving(self) -> bool:
        return self.next_state != "-"


class RestarterProperties(NamedTuple):
    """The properties that svc.startd records for an instance, in the property group `restarter`."""

    state: str = ""
    next_state: str = "none"
    reason: str = ""  # the reason for the last state change
    changed_at: str = ""
    start_pid: str = ""  # the pid of the last start method

    @property
    def is_in_transition(self) -> bool:
        return self.next_state != "none"

    @property
    def is_operators_request(self) -> bool:
        """Whether an operator requested the last state change.

        svc.startd keeps the first two reasons throughout the start, and the third only until the start begins
        (start_instance).
        """
        return self.reason in ("restart_request", "clear_request", "enable_request")


_NO_MATCH = "doesn't match any entities"
#: After these errors svcprop continues with the other instances.
_OMISSIONS = (_NO_MATCH, "Couldn't find property")
_RESTARTER_FIELDS = {
    "state": "state",
    "next_state": "next_state",
    "auxiliary_state": "reason",
    "state_timestamp": "changed_at",
    "start_pid": "start_pid",
}


def read_restarter_properties(run: Run, fmris: Sequence[str]) -> dict[str, RestarterProperties]:
    """Read the restarter properties with one svcprop call, omitting instances that do not exist.

    Raises CommandFailed.
    """
    result = run([SVCPROP, "-f", "-p", "restarter", *fmris], timeout_s=host_speed.scale(COMMAND_TIMEOUT_S))
    require_answer(result, *(_OMISSIONS if result.out else ()))
    properties: dict[str, dict[str, str]] = {}
    for row in (line.split(None, 2) for line in result.out.splitlines()):
        fmri, _, name = row[0].partition("/:properties/restarter/") if len(row) == 3 else ("", "", "")
        if name in _RESTARTER_FIELDS:
            properties.setdefault(fmri, {})[_RESTARTER_FIELDS[name]] = row[2].strip()
    return {fmri: RestarterProperties(**fields) for fmri, fields in properties.items()}


def read_states(run: Run, *patterns: str) -> dict[str, InstanceState]:
    """Map each instance that matches one of `patterns` to its state, with one svcs call. Raises CommandFailed.

    A pattern that matches nothing is not an error: a host without any group has no instances.
    """
    result = run([SVCS, "-H", "-o", "state,nstate,fmri", *patterns], timeout_s=host_speed.scale(COMMAND_TIMEOUT_S))
    if not result.ok and not (result.rc == 1 and has_only_unmatched_patterns(result.err)):
        raise CommandFailed(result)
    return require_rows(result, dict(_parse_states(result.out)))


@lru_cache(2)  # a monitor parses the same output for each of hundreds of resources
def _parse_states(text: str) -> dict[str, InstanceState]:
    rows = (line.split() for line in text.splitlines())
    return {row[2]: InstanceState(row[0].rstrip("*"), row[1]) for row in rows if len(row) == 3}


def explain_states(run: Run, fmris: Sequence[str]) -> str:
    """Return the output of `svcs -x`, or its error message."""
    result = run([SVCS, "-x", *fmris], timeout_s=host_speed.scale(COMMAND_TIMEOUT_S))
    return (result.out or result.err).strip()


def has_only_unmatched_patterns(err: str) -> bool:
    """Return whether the error output of svcs reports nothing but patterns that match no instance."""
    lines = [line for line in err.splitlines() if line.strip()]
    return bool(lines) and all("doesn't match any instances" in line for line in lines)


def enable(run: Run, fmris: Sequence[str]) -> None:
    """Enable until the next boot (-t). Raises CommandFailed."""
    run_svcadm(run, "enable", ["-t"], fmris)


def disable(run: Run, fmris: Sequence[str], *, lasting: bool = False) -> None:
    """Disable until the next boot, or permanently with `lasting`. Raises CommandFailed."""
    run_svcadm(run, "disable", [] if lasting else ["-t"], fmris)


def enable_once(run: Run, fmri: str) -> None:
    """Permanently enable an instance that its manifest leaves disabled, but only the first time.

    The property sundog/begun records that this was done. An instance with a temporary setting is left alone, because
    whoever made it wants no change beyond this boot. Raises CommandFailed.
    """
    is_first_time = read_property(run, fmri, "sundog/begun", current=True) == "false"
    if is_first_time and not read_property(run, fmri, "general_ovr/enabled", current=True):
        run_svcadm(run, "enable", [], [fmri])
        run_svccfg(run, f"select {fmri.rpartition(':')[0]}\nsetprop sundog/begun = boolean: true\n")


def run_svcadm(run: Run, subcommand: str, options: list[str], fmris: Sequence[str]) -> None:
    """Run an svcadm subcommand for these instances, if there are any. Raises CommandFailed."""
    if not fmris:
        return
    result = run([SVCADM, subcommand, *options, *fmris], timeout_s=host_speed.scale(COMMAND_TIMEOUT_S))
    if not result.ok:
        raise CommandFailed(result)


def read_property(run: Run, fmri: str, prop: str, *, current: bool = False) -> str:
    """Return a property as svcprop prints it, or "" if the instance does not have it.

    With `current`, read the current value instead of the one in the running snapshot.
    """
    result = run(
        [SVCPROP, *(["-c"] if current else []), "-p", prop, fmri], timeout_s=host_speed.scale(COMMAND_TIMEOUT_S)
    )
    if result.ok:
        return result.out.strip()
    if is_missing_property(result):
        return ""
    raise CommandFailed(result)


def is_missing_property(result: CommandResult) -> bool:
    """Return whether svcprop has failed only because the property or its group does not exist."""
    return "Couldn't find property" in result.err


def read_property_of_instances(run: Run, prop: str, pattern: str, *, current: bool = False) -> dict[str, str]:
    """Map each matching instance that has the property `prop` to its values, joined by spaces. Raises CommandFailed."""
    result = run(
        [SVCPROP, *(["-c"] if current else []), "-f", "-p", prop, pattern],
        timeout_s=host_speed.scale(COMMAND_TIMEOUT_S),
    )
    require_answer(result, *(_OMISSIONS if result.out else (_NO_MATCH,)))
    return dict(_parse_properties(result.out))


@lru_cache(2)
def _parse_properties(text: str) -> dict[str, str]:
    rows = (line.split(None, 2) for line in text.splitlines())  # FMRI/:properties/PG/PROP TYPE VALUE
    return {row[0].partition("/:properties/")[0]: unquote_value(row[2]) for row in rows if len(row) == 3}


def quote_value(value: str) -> str:
    """Return a value in double quotes, escaped for svccfg."""
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def unquote_value(value: str) -> str:
    """Return a value without the backslashes that svcprop adds to protect it from the shell."""
    import shlex

    try:
        return " ".join(shlex.split(value))
    except ValueError:
        return value


def is_enabled(run: Run, fmri: str) -> bool:
    """Return whether the instance is enabled now. An instance that does not exist is not enabled.

    A temporary setting, made by `svcadm -t` or a milestone, takes precedence (smf(7)). Raises CommandFailed.
    """
    try:
        value = read_property(run, fmri, "general_ovr/enabled", current=True) or read_property(
            run, fmri, "general/enabled", current=True
        )
    except CommandFailed as error:
        if _NO_MATCH not in error.done.err:
            raise
        return False
    return value == "true"


def current_milestone(run: Run) -> str:
    """Return the milestone that svc.startd is heading for or has reached: "all", a milestone, or "none" at shutdown.

    svc.startd writes it before it disables the first instance for that milestone (dgraph_set_runlevel). Raises
    CommandFailed.
    """
    return (
        read_property(run, RESTARTER, "options_ovr/milestone", current=True)
        or read_property(run, RESTARTER, "options/milestone", current=True)
        or "all"
    )


def run_svccfg(run: Run, batch: str) -> str:
    """Run a batch of svccfg subcommands, and return their output. Raises CommandFailed at the first that fails."""
    if not batch:
        return ""
    import tempfile

    from sundog.system._scratch import find_scratch_directory

    directory = find_scratch_directory()
    with tempfile.NamedTemporaryFile("w", prefix="sundog.", suffix=".svccfg", dir=directory, encoding="utf-8") as file:
        file.write(batch)
        file.flush()
        os.chmod(file.name, 0o600)
        result = run([SVCCFG, "-f", file.name], timeout_s=host_speed.scale(BATCH_TIMEOUT_S))
    if not result.ok:
        raise CommandFailed(
            result,
            msg("'svcs -a' lists the instances; 'svcadm restart svc:/system/manifest-import' imports missing services"),
        )
    return result.out
