"""Finds and stops the systemd units of the host that run the same server as an application resource."""

import re

from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.linux import systemctl
from sundog.linux.host_unit import is_started_at_boot
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts.application.server import Application
from sundog.system.log import log

_PROPERTIES = ("ActiveState", "UnitFileState", "WantedBy", "RequiredBy", "ExecStart", "Environment")


def stop_competing_units(server: Application, timeout_s: float) -> None:
    """Stop the units, because systemd might restart their processes. Raises SundogError."""
    run = server.shell.host.run
    for name in _find_competing_units(server):
        log(f"sundog: stopping {name}, because it also runs {server.title}")
        if not run([systemctl.SYSTEMCTL, "stop", "--", name], timeout_s=timeout_s / server.shell.host.stretch).ok:
            raise SundogError(
                msg("service {name} also runs {title}, and does not stop", name=name, title=server.title),
                f"systemctl status {name}",
            )


def check_competing_units(server: Application) -> list[Problem]:
    """The remedy is a mask, because the upgrade of a package may start a unit that is only disabled."""
    return [
        CodedProblem(
            "starts-outside-cluster",
            msg(
                "service {name} is enabled on this host, and runs {title} without its group",
                name=name,
                title=server.title,
            ),
            f"systemctl mask --now {name}",
        )
        for name in _find_competing_units(server)
    ]


def _find_competing_units(server: Application) -> list[str]:
    """Return the units that run the server now, or at the next boot."""
    patterns = [*(f"{pattern}.service" for pattern in server.SERVICES), *server.PACKAGED_UNITS]
    units = {unit["Id"]: unit for unit in systemctl.show(server.shell.host.run, patterns, _PROPERTIES)}
    return [
        name
        for name, unit in units.items()
        if not name.startswith("sundog-")
        and (unit["ActiveState"] not in systemctl.STOPPED_STATES or is_started_at_boot(unit))
        and server.is_run_by_unit(name, _split_words(unit))
    ]


def _split_words(unit: systemctl.Properties) -> set[str]:
    text = f"{unit.get('ExecStart', '')} {unit.get('Environment', '')}"
    return {word.rstrip("/") for word in re.split(r"""[\s="']""", text)}
