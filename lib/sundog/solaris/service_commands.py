"""The names of Sundog's services under SMF, and the Solaris commands that remedies name."""

from sundog import fmris
from sundog.messages import msg
from sundog.platforms.commands import ServiceCommands


class SmfCommands(ServiceCommands):
    def daemon_name(self, daemon: str) -> str:
        return f"svc:/system/sundog/{daemon}:default"

    def short_daemon_name(self, daemon: str) -> str:
        return f"system/sundog/{daemon}"

    def explain(self, name: str) -> str:
        return f"svcs -x {name}"

    def describe_failed(self, subject: str, name: str) -> str:
        return msg("{subject} is in maintenance (svcs -x {name})", subject=subject, name=name)

    def describe_missing(self, name: str) -> str:
        return msg("SMF has no instance {name}", name=name)

    def show_log(self, name: str) -> str:
        return f"svcs -L {name}"

    def show_resource_log(self, group: str, resource: str) -> str:
        instances = fmris.resource_fmri("*", group, resource, fmris.ANY_SEPARATOR)
        return f'tail -30 $(svcs -L "{instances}")'

    def show_processes(self, name: str) -> str:
        return f"svcs -p {name}"

    def enable(self, name: str) -> str:
        return f"svcadm enable {name}"

    def disable(self, name: str) -> str:
        return f"svcadm disable {name}"

    def stop(self, name: str) -> str:
        return f"svcadm disable {name}"

    def restart(self, name: str) -> str:
        return f"svcadm restart {name}"

    def clear(self, name: str) -> str:
        return f"svcadm clear {name}"

    def enable_sundog(self) -> str:
        return "svcadm enable -r sundog"

    def describe_start(self, is_configured: bool) -> str:
        if is_configured:
            return msg("see 'svcs -x sundog/coordinator'; start it with '{command}'", command=self.enable_sundog())
        return msg(
            "this host is not in a cluster yet: run 'sundog init' to create one, or 'sundog join HOST' to join one"
        )

    def show_stack(self, pid: int) -> str:
        return f"pstack {pid}"

    def show_open_files(self, pid: int) -> str:
        return f"pfiles {pid}"

    def show_memory(self) -> str:
        return "swap -s"

    def program(self) -> str:
        return "svcadm"
