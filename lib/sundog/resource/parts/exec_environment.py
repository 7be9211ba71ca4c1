"""The variables of an exec resource's commands, and the run-time files that a later command needs.

The coordinator supplies the variables. A stop must also work without a coordinator, so the start of a CLUSTERPRO
script saves them.
"""

import contextlib
import os
from collections.abc import Mapping

from sundog.atomic_files import write_atomically
from sundog.directories import PRIVATE, RUN, make_directory
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.resource.parts.unit_processes import split_unit_name

DIRECTORY = f"{RUN}/{PRIVATE}/exec"
#: clpdown writes REBOOT or HALT here before it shuts the host down.
LAST_ACTION_FILE = f"{RUN}/{PRIVATE}/last-action"
_WITHOUT_CAUSE = {"CLP_EVENT": "START", "CLP_FACTOR": "GROUPSTOP", "CLP_LASTACTION": "NONE", "CLP_DISK": "SUCCESS"}


def pidfile_path(fmri: str) -> str:
    """Return the file with the pid of the instance's background command."""
    return _path(fmri, "pid")


def save_pid(fmri: str, pid: int) -> None:
    """Raises SundogError."""
    _write(pidfile_path(fmri), f"{pid}\n")


def save_placeholder_pid(fmri: str, pid: int) -> None:
    """Raises SundogError."""
    _write(_path(fmri, "placeholder"), str(pid))


def forget_placeholder(fmri: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(_path(fmri, "placeholder"))


def read_placeholder_pid(fmri: str) -> int:
    """Return the pid of the instance's last placeholder (exec_legacy.py), or 0. It may have exited."""
    with contextlib.suppress(OSError, ValueError), open(_path(fmri, "placeholder"), encoding="ascii") as file:
        return int(file.read())
    return 0


def save_zone_id(fmri: str, zone_id: int) -> None:
    """Record the boot of its zone in which the instance starts. Raises SundogError."""
    _write(_path(fmri, "zone-id"), str(zone_id))


def read_zone_id(fmri: str) -> int | None:
    try:
        with open(_path(fmri, "zone-id"), encoding="ascii") as file:
            return int(file.read())
    except FileNotFoundError:
        return None


def save_variables(fmri: str, variables: Mapping[str, str]) -> None:
    import json  # imported late: only CLUSTERPRO's scripts need it

    with contextlib.suppress(SundogError):  # a stop then has fewer variables, and only while the coordinator is down
        _write(_path(fmri, "json"), json.dumps(dict(variables)))


def complete_variables(given: Mapping[str, str], fmri: str, is_clusterpro: bool) -> dict[str, str]:
    """Return the coordinator's variables, or what is known without it."""
    variables = dict(given)
    if not variables:
        _, group, resource = split_unit_name(fmri)
        variables = {
            "SUNDOG_GROUP": group,
            "SUNDOG_RESOURCE": resource,
            "SUNDOG_NODE": os.uname().nodename.split(".")[0],
        }
        if is_clusterpro:
            import json

            with contextlib.suppress(OSError, ValueError), open(_path(fmri, "json"), encoding="utf-8") as file:
                variables.update(json.load(file))
            variables.update(_WITHOUT_CAUSE)
        variables["SUNDOG_CAUSE"] = "unknown"
    if variables.get("CLP_FACTOR") in ("SERVERSHUTDOWN", "CLUSTERSHUTDOWN"):
        with contextlib.suppress(OSError), open(LAST_ACTION_FILE, encoding="ascii") as file:
            variables["CLP_LASTACTION"] = file.read().strip()
    return variables


def _path(fmri: str, suffix: str) -> str:
    _, group, resource = split_unit_name(fmri)
    return os.path.join(DIRECTORY, f"{group}.{resource}.{suffix}")


def _write(path: str, text: str) -> None:
    try:
        make_directory(DIRECTORY, 0o700)
        write_atomically(path, text.encode(), sync=False)
    except OSError as error:
        raise SundogError(
            msg("cannot write {path}: {error}", path=path, error=strerror(error)), f"df -h {RUN}"
        ) from None
