"""The systemd units of Sundog's own services, as text. They correspond to the SMF manifests in manifests/.

sundog.service runs nothing. It gives the coordinator, failfast and the monitor service one name. They are ordered after
it, so that `systemctl stop sundog` returns only when they have stopped.
"""

import sys
from collections.abc import Mapping
from typing import NamedTuple

from sundog.config.witness_config import WITNESS_USER

#: The first line of every unit file that Sundog writes. A file without it is the operator's, and is never replaced.
MARKER = "# Written by 'sundog init', which replaces this file. To change a setting, run 'systemctl edit'."
#: The environment variable from which a later `sundog init` learns what a running daemon was started from.
FINGERPRINT_VARIABLE = "SUNDOG_INSTALLATION"

_NETWORK = "network-online.target"
_AT_BOOT = {"WantedBy": "multi-user.target"}
#: Only the daemon itself gets SIGTERM, and it is never killed: it ends when the groups allow that.
_ENDS_BY_ITSELF = {"KillMode": "mixed", "TimeoutStopSec": "infinity"}

Settings = Mapping[str, str]


class ServiceUnit(NamedTuple):
    """A unit that runs a module of Sundog. `unit` and `service` add to the settings of these sections, or replace them.

    By default the daemon starts at boot, after the network. systemd restarts it whenever it ends, except after the exit
    status 96, which means that its configuration is wrong.
    """

    name: str
    description: str
    module: str
    arguments: tuple[str, ...] = ()
    unit: Settings = {}
    service: Settings = {}
    install: Settings = _AT_BOOT


UMBRELLA = ServiceUnit(
    "sundog.service",
    "Sundog",
    "",
    unit={"Wants": "sundog-failfast.service sundog-coordinator.service sundog-monitor.service"},
    service={"Type": "oneshot", "ExecStart": "/bin/true", "RemainAfterExit": "yes"},
)
FAILFAST = ServiceUnit(
    "sundog-failfast.service",
    "Sundog failfast",
    "sundog.failfast.main",
    unit={"PartOf": UMBRELLA.name, "Wants": "", "After": UMBRELLA.name},
    service={**_ENDS_BY_ITSELF, "RestartSec": "200ms", "OOMScoreAdjust": "-1000"},
    install={},
)
# The coordinator only wants failfast. With Requires=, a restart of failfast would restart the coordinator too.
COORDINATOR = ServiceUnit(
    "sundog-coordinator.service",
    "Sundog coordinator",
    "sundog.daemon.start",
    unit={
        "PartOf": UMBRELLA.name,
        "Wants": f"{FAILFAST.name} {_NETWORK}",
        "After": f"{UMBRELLA.name} {FAILFAST.name} {_NETWORK}",
    },
    service={**_ENDS_BY_ITSELF, "OOMScoreAdjust": "-900"},
    install={},
)
MONITOR = ServiceUnit(
    "sundog-monitor.service",
    "Sundog health checks and alerts",
    "sundog.monitord.main",
    unit={"PartOf": UMBRELLA.name, "Wants": "", "After": UMBRELLA.name},
    service={"TimeoutStopSec": "30"},
    install={},
)
NODE_UNITS = (UMBRELLA, FAILFAST, COORDINATOR, MONITOR)
# The console starts as root and drops its privileges itself. It is ready when its port is open.
CONSOLE = ServiceUnit(
    "sundog-console.service",
    "Sundog web console",
    "sundog.console.main",
    service={"Type": "notify", "TimeoutStartSec": "180", "TimeoutStopSec": "60"},
)
WITNESS = ServiceUnit(
    "sundog-witness.service",
    "Sundog witness",
    "sundog.daemon.start",
    ("--witness",),
    service={
        "Type": "notify",
        "TimeoutStartSec": "180",
        "TimeoutStopSec": "60",
        "User": WITNESS_USER,
        "NoNewPrivileges": "yes",
        "ProtectSystem": "strict",
    },
)


def witness_unit(directory: str) -> ServiceUnit:
    """Return the unit of a witness that can write only in `directory`."""
    return WITNESS._replace(
        unit={"RequiresMountsFor": f"{quote(sys.prefix)} {quote(directory)}"},
        service={**WITNESS.service, "ReadWritePaths": quote(directory)},
    )


def quote(word: str) -> str:
    """Return `word` as one word of a setting, in which systemd expands no specifier (systemd.syntax(7))."""
    escaped = word.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%")
    return f'"{escaped}"' if any(character in word for character in " \t\\\"'") else escaped


def render_unit(unit: ServiceUnit, fingerprint: str) -> str:
    """Return the text of a unit file. A setting with an empty value is left out."""
    general = {"Description": unit.description}
    service: dict[str, str] = {}
    if unit.module:
        general.update(
            Wants=_NETWORK,
            After=_NETWORK,
            RequiresMountsFor=f"{quote(sys.prefix)} /var/sundog",
            StartLimitIntervalSec="0",
        )
        # With -I, Python imports nothing from the current directory, the user's home or the environment.
        words = (sys.executable, "-I", "-m", unit.module, *unit.arguments)
        service.update(
            ExecStart=" ".join(quote(word).replace("$", "$$") for word in words),
            SyslogIdentifier=unit.name.removesuffix(".service"),
            Environment=f"{FINGERPRINT_VARIABLE}={fingerprint}",
            Restart="always",
            RestartSec="1s",
            RestartPreventExitStatus="96",
        )
    sections = {"Unit": {**general, **unit.unit}, "Service": {**service, **unit.service}, "Install": unit.install}
    lines = [MARKER]
    for title, settings in sections.items():
        if settings:
            lines += ["", f"[{title}]", *(f"{key}={value}" for key, value in settings.items() if value)]
    return "\n".join(lines) + "\n"
