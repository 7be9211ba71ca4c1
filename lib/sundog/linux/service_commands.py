"""The names of Sundog's services under systemd, and the Linux commands that remedies name."""

import os

from sundog.messages import msg
from sundog.platforms.commands import ServiceCommands

#: Where `sundog init` writes the units of Sundog's own services.
UNIT_DIRECTORY = "/etc/systemd/system"

#: Pacemaker has run on a host that has this file.
PACEMAKER_CIB = "/var/lib/pacemaker/cib/cib.xml"


class SystemdCommands(ServiceCommands):
    def daemon_name(self, daemon: str) -> str:
        return f"sundog-{daemon}.service"

    def control_daemon(self) -> str:
        return "pacemaker" if _is_installed("sundog-pacemaker") else "coordinator"

    def short_daemon_name(self, daemon: str) -> str:
        return f"sundog-{daemon}"

    def explain(self, name: str) -> str:
        return f"systemctl status {name}"

    def describe_failed(self, subject: str, name: str) -> str:
        return msg("{subject} has failed (systemctl status {name})", subject=subject, name=name)

    def describe_missing(self, name: str) -> str:
        return msg("systemd has no unit {name}", name=name)

    def show_log(self, name: str) -> str:
        return f"journalctl -u {name}"

    def show_resource_log(self, group: str, resource: str) -> str:
        return f'journalctl -u "sundog-resource-*:{group}.{resource}.service"'

    def show_processes(self, name: str) -> str:
        return f"systemctl status {name}"

    def enable(self, name: str) -> str:
        return f"systemctl enable --now {name}"

    def disable(self, name: str) -> str:
        return f"systemctl disable --now {name}"

    def stop(self, name: str) -> str:
        return f"systemctl stop {name}"

    def restart(self, name: str) -> str:
        return f"systemctl restart {name}"

    def clear(self, name: str) -> str:
        return f"systemctl reset-failed {name} && systemctl start {name}"

    def enable_sundog(self) -> str:
        return "systemctl enable --now sundog" if _is_installed("sundog") else "sundog init --single"

    def describe_start(self, is_configured: bool) -> str:
        if _is_installed("sundog-pacemaker") and not is_configured:
            return msg(
                "see 'systemctl status sundog-pacemaker'; start it with 'systemctl enable --now sundog-pacemaker'"
            )
        if not is_configured and os.path.exists(PACEMAKER_CIB):
            return msg("on a Pacemaker cluster, use the node that runs the agent, or run 'sundog init --pacemaker'")
        if not is_configured or not _is_installed("sundog"):
            return msg("this host is not set up yet: run 'sundog init --single'")
        return msg(
            "see 'systemctl status sundog-coordinator'; start it with '{command}'",
            command=self.enable_sundog(),
        )

    def show_stack(self, pid: int) -> str:
        return f"cat /proc/{pid}/stack"

    def show_open_files(self, pid: int) -> str:
        return f"ls -l /proc/{pid}/fd"

    def show_memory(self) -> str:
        return "free -m"

    def program(self) -> str:
        return "systemctl"


def _is_installed(service: str) -> bool:
    return os.path.exists(f"{UNIT_DIRECTORY}/{service}.service")
