"""Runs the one-shot commands of a cluster that was upgraded from 0.1.0, which has no key `oneshot`.

0.1.0 accepted a start that left no process, and SMF then repeated it endlessly. Later releases fail such a start,
because it usually means that a server has died. The configuration does not tell the two cases apart, so history does:

* When a coordinator first rewrites an SMF instance of 0.1.0, it marks the instance with its start command. That command
  may leave no process, unless it puts one into the background.
* The owner records among the group's resource identities what a marked command has left. Once it has left a process,
  it is a server on every node. Until then, it is a one-shot also on nodes that were installed later.

Such a start leaves an idle placeholder process in the contract. The instance then stays online without a change of its
definition.
"""

import shlex
import signal
import sys
import time
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from typing import Any

from sundog import fmris
from sundog.platforms.processes import is_process_alive, send_signal, wait_for_exit
from sundog.resource.parts import exec_environment
from sundog.resource.parts.unit_processes import list_members
from sundog.solaris import smf
from sundog.system import host_speed, process
from sundog.system.run import CommandFailed, Run

MARK = "sundog/legacy_start"
_MAX_TIMEOUT_S = 9 * 60.0  # the longest that 0.1.0 accepted
#: Every later release gives each exec instance this property group.
_NEWER_GROUP = "start"
_SERVER = "server"
_ONESHOT = "oneshot"
_PLACEHOLDER = "__import__('signal').pause()#sundog-oneshot-placeholder"  # the comment names it in ps
_EXIT_WAIT_S = 2.0


def marking_lines(start: str, property_groups: AbstractSet[str]) -> list[str]:
    """Return the svccfg subcommands that mark an instance, if its own property groups are those of 0.1.0."""
    is_legacy = "sundog" in property_groups and _NEWER_GROUP not in property_groups
    return [f"setprop {MARK} = astring: {_digest(start)}"] if is_legacy else []


def may_leave_no_process(run: Run, fmri: str, start: str, known: Mapping[str, str]) -> bool:
    """Return whether the start command counts as a one-shot. Raises CommandFailed."""
    if _identity_key(_SERVER, fmri, start) in known:
        return False
    return _identity_key(_ONESHOT, fmri, start) in known or _is_candidate(run, fmri, start)


def could_be_inherited(params: Any) -> bool:
    """Return whether 0.1.0 had all the keys and the timeouts of these parameters."""
    later_values = (params.pidfile, params.oneshot, params.background, params.environment)
    limits = filter(None, (params.timeout, params.stop_timeout))
    return all(value is None for value in later_values) and all(limit.seconds <= _MAX_TIMEOUT_S for limit in limits)


def read_identities(run: Run, fmri: str, start: str) -> dict[str, str]:
    """On the owner, return what a start command of 0.1.0 has left. Raises CommandFailed."""
    if not _is_candidate(run, fmri, start):
        return {}
    if exec_environment.read_placeholder_pid(fmri):
        return {_identity_key(_ONESHOT, fmri, start): "seen"}
    # The methods are members too, so only a process that has outlived them is a server.
    members = list_members(run, fmri)
    instance = smf.read_states(run, fmri).get(fmri)
    is_online = instance is not None and instance.state == smf.ONLINE and not instance.moving
    if is_online and any(map(is_process_alive, members)):
        return {_identity_key(_SERVER, fmri, start): "seen"}
    return {}


def start_placeholder(fmri: str) -> None:
    """Raises SundogError, OSError."""
    exec_environment.save_placeholder_pid(fmri, process.start([sys.executable, "-ISc", _PLACEHOLDER], {}))


def end_placeholder(run: Run, fmri: str) -> None:
    """End the placeholder, so that the stop does not take it for a server. Raises CommandFailed."""
    pid = exec_environment.read_placeholder_pid(fmri)
    if pid and pid in list_members(run, fmri):
        send_signal(pid, signal.SIGKILL)
        wait_for_exit([pid], time.monotonic() + _EXIT_WAIT_S)


def _is_candidate(run: Run, fmri: str, start: str) -> bool:
    """Return whether this host had the command under 0.1.0, and its text does not show that it starts a server."""
    is_dotted = fmri.startswith(fmris.RESOURCE_PREFIX) and fmris.separator_of(fmri) == fmris.DOT
    if not is_dotted or _has_background_job(start):
        return False
    # The mark is written before the newer group, so it must be read after it.
    return not _is_rewritten(run, fmri) or smf.read_property(run, fmri, MARK, current=True) == _digest(start)


def _is_rewritten(run: Run, fmri: str) -> bool:
    argv = [smf.SVCPROP, "-C", "-p", f"{_NEWER_GROUP}/timeout_seconds", fmri]
    result = run(argv, timeout_s=host_speed.scale(smf.COMMAND_TIMEOUT_S))
    if not result.ok and not smf.is_missing_property(result):
        raise CommandFailed(result)
    return result.ok


def _has_background_job(command: str) -> bool:
    try:
        return any(word.strip(")") == "&" for word in shlex.shlex(command, posix=True, punctuation_chars=True))
    except ValueError:
        return command.rstrip().endswith("&")


def _identity_key(kind: str, fmri: str, start: str) -> str:
    """The leader of every release with identities records keys that begin with "program"."""
    return f"program {kind} {fmris.split_fmri(fmri)[2]} {_digest(start)}"


def _digest(start: str) -> str:
    import hashlib  # imported late: it loads OpenSSL, and monitord needs it only for an instance of 0.1.0

    return hashlib.sha256(start.encode()).hexdigest()[:12]
