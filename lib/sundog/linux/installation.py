"""Installs and starts Sundog's own services under systemd, for `sundog init`."""

import os
import pwd
import shutil
import time
from collections.abc import Sequence

from sundog.config.witness_config import WITNESS_USER
from sundog.control.rights import CONSOLE_USER
from sundog.directories import make_directory
from sundog.errors import SundogError
from sundog.linux import python_environment, service_units, unit_files
from sundog.linux.service_units import CONSOLE, NODE_UNITS, WITNESS, ServiceUnit
from sundog.linux.systemctl import run_systemctl
from sundog.messages import msg
from sundog.platforms.installation import ServiceChanges
from sundog.system.run import CommandFailed, Run
from sundog.system.run_as_user import run_as

#: This directory exists if systemd has booted the host (sd_booted(3)).
SYSTEMD_RUNS = "/run/systemd/system"
WITNESS_DIRECTORY = "/var/lib/sundog-witness"
CONSOLE_SETTINGS = "/etc/sundog/console.yaml"
USERADD = "/usr/sbin/useradd"
_COMMAND_TIMEOUT_S = 60.0
_START_TIMEOUT_S = 300.0


def require_systemd() -> None:
    if not os.path.isdir(SYSTEMD_RUNS):
        raise SundogError(
            msg("this host does not run systemd, which Sundog needs on Linux"),
            msg("use a host whose process 1 is systemd; 'sundog check FILE' and 'sundog rehearse' work without it"),
            code="no-service-manager",
        )


def require_installable(run: Run, units: Sequence[ServiceUnit] = ()) -> None:
    """Raise SundogError if `units` cannot be installed. Call this before any other file is written."""
    require_systemd()
    if os.geteuid() != 0:
        raise SundogError(msg("only root can install Sundog's services"), msg("run it as root"))
    python_environment.require_usable(run)
    for unit in units:
        unit_files.read_own_file(unit)


def prepare_node(run: Run, with_console: bool) -> None:
    """Raise SundogError if `install_node` would be refused."""
    require_installable(run, (*NODE_UNITS, CONSOLE))
    if with_console:
        python_environment.require_readable_by(CONSOLE_USER)


def install_node(run: Run) -> ServiceChanges:
    """Install and start the services of a single host. The console's unit is written, but not started."""
    changes = _install(run, NODE_UNITS, NODE_UNITS) + _install(run, (CONSOLE,), ())
    closed = python_environment.find_closed_path()
    changes += _warn(python_environment.describe_closed_path(closed, CONSOLE_USER) if closed else "")
    return changes + warn_of_foreign_owner()


def warn_of_foreign_owner() -> ServiceChanges:
    """Return a warning if other users can change the code of a service that runs as root."""
    return _warn(python_environment.describe_foreign_owner())


def _warn(text: str) -> ServiceChanges:
    return ServiceChanges(
        warnings=(msg("{text}; {remedy}", text=text, remedy=python_environment.REINSTALL_REMEDY),) if text else ()
    )


def require_node_running(run: Run) -> None:
    """Raise SundogError if a daemon of the node has failed."""
    _require_running(run, NODE_UNITS)


def install_console(run: Run) -> ServiceChanges:
    """Install and start the console. Returns when its port is open.

    A console that has started before the last change of console.yaml is restarted.
    """
    python_environment.require_readable_by(CONSOLE_USER)
    changes = install_service(run, CONSOLE)
    if changes.started or changes.restarted or not _has_started_before_change(run, CONSOLE, CONSOLE_SETTINGS):
        return changes
    _start(run, "restart", (CONSOLE,))
    return changes + ServiceChanges(restarted=(CONSOLE.name,))


def _has_started_before_change(run: Run, unit: ServiceUnit, path: str) -> bool:
    try:
        file_age_s = time.time() - os.stat(path).st_mtime
    except OSError:
        return False
    started_us = run_systemctl(run, "show", "--value", "--property=ExecMainStartTimestampMonotonic", unit.name)
    return file_age_s < time.monotonic() - int(started_us) / 1e6


def install_service(run: Run, unit: ServiceUnit, settings: str = "") -> ServiceChanges:
    """Write, enable and start one unit. Its daemon is restarted if the code, the unit or `settings` have changed."""
    return _install(run, (unit,), (unit,), settings)


def prepare_witness(run: Run) -> None:
    """Raise SundogError if `install_witness` would be refused."""
    require_installable(run, (WITNESS,))
    python_environment.require_readable_by(WITNESS_USER)


def install_witness(run: Run, config_file: str, directory: str, key_files: Sequence[str]) -> ServiceChanges:
    """Install and start the witness under its own account, which gets the directory and the keys."""
    user = _ensure_account(run, WITNESS_USER)
    if not os.path.isdir(directory):
        make_directory(directory, 0o700)
        os.chown(directory, user.pw_uid, user.pw_gid)
    _require_access(user, "-r", config_file, msg("run 'chmod 644 {config_file}'", config_file=config_file))
    _require_access(
        user,
        "-w",
        directory,
        msg(
            "give the directory to that user with 'chown -R', or set 'directory: {witness_directory}' in {config_file}",
            witness_directory=WITNESS_DIRECTORY,
            config_file=config_file,
        ),
    )
    versions = [f"{path} {os.stat(path).st_mtime_ns}" for path in (config_file, *key_files)]
    for path in key_files:
        # Other files, such as the cluster key of a node, keep their owner.
        if os.path.dirname(path) == os.path.join(os.path.dirname(config_file), "keys"):
            os.chown(path, user.pw_uid, user.pw_gid, follow_symlinks=False)
        _require_access(
            user, "-r", path, msg("move the key to {directory}/keys", directory=os.path.dirname(config_file))
        )
    return install_service(run, service_units.witness_unit(directory), "\n".join(versions))


def _ensure_account(run: Run, name: str) -> pwd.struct_passwd:
    try:
        return pwd.getpwnam(name)
    except KeyError:
        shell = shutil.which("nologin", path="/usr/sbin:/sbin") or "/bin/false"
        argv = [USERADD, "--system", "--user-group", "--no-create-home", "--home-dir", "/", "--shell", shell, name]
        result = run(argv, timeout_s=_COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result) from None
        return pwd.getpwnam(name)


def _require_access(user: pwd.struct_passwd, test: str, path: str, remedy: str) -> None:
    if not run_as(user, ["/usr/bin/test", test, path], timeout_s=_COMMAND_TIMEOUT_S).ok:
        raise SundogError(
            msg("the witness runs as user {user}, who has no access to {path}", user=user.pw_name, path=path),
            remedy,
        )


def _install(
    run: Run, units: Sequence[ServiceUnit], wanted: Sequence[ServiceUnit], settings: str = ""
) -> ServiceChanges:
    """Write `units`, restart their outdated daemons, and enable and start those in `wanted`."""
    written = unit_files.write_units(run, units, settings)
    statuses = unit_files.read_statuses(run, units)
    outdated = [unit for unit in units if unit_files.is_outdated(unit, statuses[unit.name], settings)]
    disabled = [unit.name for unit in wanted if unit.install and statuses[unit.name].file_state != "enabled"]
    stopped = [unit for unit in wanted if statuses[unit.name].active_state != "active"]
    if disabled:
        run_systemctl(run, "enable", *disabled)
    # One at a time, so that failfast and the coordinator are never down together.
    for unit in outdated:
        _start(run, "restart", (unit,))
    if stopped:
        _start(run, "start", stopped)
    return ServiceChanges(
        tuple(written), tuple(disabled), tuple(unit.name for unit in stopped), tuple(unit.name for unit in outdated)
    )


def _start(run: Run, verb: str, units: Sequence[ServiceUnit]) -> None:
    try:
        run_systemctl(run, verb, *(unit.name for unit in units), timeout_s=_START_TIMEOUT_S)
    except CommandFailed:
        _require_running(run, units)  # this error has the daemon's own words
        raise


def _require_running(run: Run, units: Sequence[ServiceUnit]) -> None:
    statuses = unit_files.read_statuses(run, units)
    for unit in units:
        if statuses[unit.name].has_failed:
            raise unit_files.failure_of(run, unit, statuses[unit.name])
