"""Run level changes and host shutdown: services stop, dependents first, and then the power state changes
(startd/graph.c, halting).
"""

from typing import TYPE_CHECKING

from sunlab.smf import milestone
from sunlab.smf.configd.fmri import MASTER

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

#: The run levels that end this boot, and the final action of each.
FINAL_ACTIONS = {"0": "halt", "5": "power off", "6": "reboot"}
MILESTONE_BY_RUN_LEVEL = {
    "s": "svc:/milestone/single-user:default",
    "S": "svc:/milestone/single-user:default",
    "1": "svc:/milestone/single-user:default",
    "2": "svc:/milestone/multi-user:default",
    "3": "all",
}


class HostShutdown:
    """A shutdown in progress, started by init 0, 5 or 6."""

    def __init__(self, startd: "Startd", level: str) -> None:
        self.startd = startd
        self.level = level
        from sunlab import system_halt

        with open(system_halt.RUN_LEVEL, "w", encoding="ascii") as file:
            file.write(level)
        startd.write_console("svc.startd: The system is coming down.  Please wait.")
        startd.write_console(f"svc.startd: {len(self.list_active_instances())} system services are now being stopped.")
        change_run_level(startd, "none")

    def list_active_instances(self) -> "list[str]":
        return [f for f, u in self.startd.machine.units.items() if f != MASTER and (u.running or u.in_transition)]

    def finish_if_down(self) -> None:
        """Halt, power off or reboot the host if all services have stopped; the call then does not return.

        It is made at the end of every turn of the event loop.
        """
        if self.list_active_instances() or self.startd.queue:
            return
        self.startd.store.commit(self.startd.repository)
        self.startd.write_console("svc.startd: The system is down.")
        from sunlab import system_halt

        system_halt.flush_file_systems()
        system_halt.reboot_or_power_off(FINAL_ACTIONS[self.level])


def change_run_level(startd: "Startd", name: str) -> None:
    """Go to a milestone as init does.

    The target is recorded first, so that it can be read while services stop (dgraph_set_runlevel).
    """
    restarter = milestone.find_master_restarter(startd.repository)
    if restarter is not None:
        milestone.record_milestone(startd.repository, restarter, name)
    milestone.enter_milestone(startd, name)


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    """Handle an init(8) request, whose only argument is a run level. Return the exit status."""
    level = request.args[0] if len(request.args) == 1 else ""
    if request.uid != 0:
        reply.err("Must be super-user")
        return 1
    if level in FINAL_ACTIONS:
        if startd.shutdown is None:
            startd.shutdown = HostShutdown(startd, level)
    elif level in MILESTONE_BY_RUN_LEVEL:
        change_run_level(startd, MILESTONE_BY_RUN_LEVEL[level])
    elif level not in ("q", "Q"):
        reply.err("Usage: init [0123456SsQqabc]")
        return 1
    return 0
