"""Sundog's requirements for a Linux host with systemd, in the form of requirements.py.

A check returns a description of the deviation, or "" if it passes.
"""

import os

from sundog.control.client import PACEMAKER_FILE
from sundog.control.rights import CONSOLE_USER
from sundog.errors import SundogError
from sundog.linux import python_environment, unit_files
from sundog.linux.service_units import CONSOLE, NODE_UNITS, UMBRELLA, render_unit
from sundog.linux.systemctl import run_systemctl
from sundog.messages import join, msg
from sundog.solaris.host import Host
from sundog.support.host import system_checks
from sundog.support.host.requirements import HostRequirement, RequirementResult, check_requirement

#: The version of Debian 12, on which Sundog is tested.
TESTED_SYSTEMD = 252
_UNITS = (*NODE_UNITS, CONSOLE)


def check_systemd(host: Host) -> str:
    unit_files.read_statuses(host.run, (UMBRELLA,))
    return ""


def check_systemd_version(host: Host) -> str:
    version = "".join(run_systemctl(host.run, "--version").split()[1:2])
    return (
        msg("its version is {version}", version=version)
        if version.isdecimal() and int(version) < TESTED_SYSTEMD
        else ""
    )


def check_control_groups(host: Host) -> str:
    return "" if os.path.exists("/sys/fs/cgroup/cgroup.controllers") else msg("/sys/fs/cgroup is not of version 2")


def check_run_directory(host: Host) -> str:
    return "" if os.path.realpath("/var/run") == "/run" else msg("/var/run is not a link to /run")


def check_python_environment(host: Host) -> str:
    try:
        python_environment.require_usable(host.run)
    except SundogError as error:
        return error.what
    return ""


def check_readable(host: Host) -> str:
    closed = python_environment.find_closed_path()
    return python_environment.describe_closed_path(closed, CONSOLE_USER) if closed else ""


def check_units(host: Host) -> str:
    """Check that the unit files and the running daemons are those of the installed package."""
    if os.path.exists(PACEMAKER_FILE):
        return ""  # the agent takes the place of these daemons
    texts = {unit.name: unit_files.read_own_file(unit) for unit in _UNITS}
    if not any(texts.values()):
        return msg("they are not installed")
    statuses = unit_files.read_statuses(host.run, _UNITS)
    outdated = [
        unit.name
        for unit in _UNITS
        if texts[unit.name] != render_unit(unit, unit_files.fingerprint(unit))
        or (os.geteuid() == 0 and unit_files.is_outdated(unit, statuses[unit.name]))
    ]
    return msg("{outdated} came from another installation", outdated=", ".join(outdated)) if outdated else ""


def check_services(host: Host) -> str:
    """Check that no service has failed. A stopped one is assumed to be intentional."""
    statuses = unit_files.read_statuses(host.run, _UNITS)
    return join("; ", (msg("{name} has failed", name=name) for name, status in statuses.items() if status.has_failed))


REQUIREMENTS: tuple[HostRequirement, ...] = (
    HostRequirement(
        msg("system"),
        msg("Linux with systemd as process 1"),
        "systemctl is-system-running",
        check_systemd,
        msg("see 'systemctl is-system-running'; users other than root need D-Bus to reach systemd"),
    ),
    HostRequirement(
        msg("release"),
        msg("systemd {tested_systemd} or later", tested_systemd=TESTED_SYSTEMD),
        "systemctl --version",
        check_systemd_version,
        msg("test all operations of your groups before you rely on this release"),
        must=False,
    ),
    HostRequirement(
        msg("control groups"),
        msg("the unified hierarchy, in which it finds the processes of a resource"),
        "stat -f /sys/fs/cgroup",
        check_control_groups,
        msg("boot with the kernel option systemd.unified_cgroup_hierarchy=1"),
    ),
    HostRequirement(
        "/var/run",
        msg("directories that are emptied at every boot"),
        "ls -ld /var/run",
        check_run_directory,
        msg("make it a link, or the node will mistake a reboot for a restart of its daemon"),
    ),
    HostRequirement(
        msg("clock"),
        msg("a monotonic clock with a resolution of a millisecond or better"),
        "python3 -c 'import time; print(time.get_clock_info(\"monotonic\"))'",
        system_checks.check_clock,
        msg("use a kernel with high-resolution timers"),
        must=False,
    ),
    HostRequirement(
        msg("Python environment"),
        msg("an installation that systemd can run"),
        "python3 -I -c 'import sundog'",
        check_python_environment,
        python_environment.REINSTALL_REMEDY,
    ),
    HostRequirement(
        msg("access to the installation"),
        msg("files that every user can read"),
        "namei -l $(command -v sundog)",
        check_readable,
        python_environment.REINSTALL_REMEDY,
        must=False,
    ),
    HostRequirement(
        msg("owner of the installation"),
        msg("files that only root can change"),
        "namei -l $(command -v sundog)",
        lambda host: python_environment.describe_foreign_owner(),
        python_environment.REINSTALL_REMEDY,
        must=False,
    ),
    HostRequirement(
        msg("Sundog's units"),
        msg("units and daemons of the installed package"),
        "systemctl cat sundog-coordinator",
        check_units,
        msg("run 'sundog init --single'"),
        must=False,
    ),
    HostRequirement(
        msg("Sundog's services"),
        msg("services that run or were stopped"),
        "systemctl --failed",
        check_services,
        msg("read the log with 'journalctl -u UNIT', correct the cause, then run 'systemctl start UNIT'"),
        must=False,
    ),
)


def check_requirements(host: Host) -> list[RequirementResult]:
    return [check_requirement(host, row) for row in REQUIREMENTS]
