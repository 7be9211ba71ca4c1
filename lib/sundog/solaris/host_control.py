"""The identity, the shutdown and the reset of a Solaris host."""

from sundog.failfast.host_reset import reset_host
from sundog.platforms.host_control import HostControl
from sundog.solaris import smf
from sundog.solaris.host import COMMAND_TIMEOUT_S, Host
from sundog.system.run import Run

WHO = "/usr/bin/who"


class SolarisHostControl(HostControl):
    def read_hostid(self, run: Run) -> str:
        return Host(run).hostid()

    def shut_down(self, run: Run, is_reboot: bool) -> None:
        Host(run).shut_down(is_reboot)

    def is_shutting_down(self, run: Run) -> bool:
        return smf.current_milestone(run) in ("none", "svc:/milestone/single-user:default")

    def is_powering_off(self, run: Run) -> bool:
        """svc.startd records the new run level before it stops a service (graph.c, dgraph_set_runlevel)."""
        output = run([WHO, "-r"], timeout_s=COMMAND_TIMEOUT_S).out
        return "run-level 0" in output or "run-level 5" in output

    def reset(self, how: str) -> None:
        reset_host(how)
