"""Run level changes and host shutdown: services stop, dependents first, and then the power state changes
(startd/graph.c, halting).
"""

from typing import TYPE_CHECKING

from sunlab.smf import milestone
from sunlab.smf.configd.fmri import MASTER

if TYPE_CHECKING:
    from sunlab.smf.interface import Startd
    from sunlab.smf.request import Reply, Request

#: The run levels that end this boot, and the final action of each.
ENDS = {"0": "halt", "5": "power off", "6": "reboot"}
LEVELS = {
    "s": "svc:/milestone/single-user:default",
    "S": "svc:/milestone/single-user:default",
    "1": "svc:/milestone/single-user:default",
    "2": "svc:/milestone/multi-user:default",
    "3": "all",
}


class ComingDown:
    """A shutdown in progress, started by init 0, 5 or 6."""

    def __init__(self, startd: "Startd", level: str) -> None:
        self.startd = startd
        self.level = level
        startd.say("svc.startd: The system is coming down.  Please wait.")
        startd.say(f"svc.startd: {len(self.up())} system services are now being stopped.")
        go(startd, "none")

    def up(self) -> "list[str]":
        return [f for f, u in self.startd.machine.units.items() if f != MASTER and (u.running or u.moving)]

    def look(self) -> None:
        """Halt, power off or reboot the host if all services have stopped; the call then does not return.

        It is made at the end of every turn of the event loop.
        """
        if self.up() or self.startd.queue:
            return
        self.startd.store.commit(self.startd.repository)
        self.startd.say("svc.startd: The system is down.")
        from sunlab import ending

        ending.flush_file_systems()
        ending.reboot_or_power_off(ENDS[self.level])


def go(startd: "Startd", name: str) -> None:
    """Go to a milestone as init does.

    The target is recorded first, so that it can be read while services stop (dgraph_set_runlevel).
    """
    restarter = milestone.master(startd.repository)
    if restarter is not None:
        milestone.note(startd.repository, restarter, name)
    milestone.go(startd, name)


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    """Handle an init(8) request, whose only argument is a run level. Return the exit status."""
    level = request.args[0] if len(request.args) == 1 else ""
    if request.uid != 0:
        reply.err("Must be super-user")
        return 1
    if level in ENDS:
        if startd.coming_down is None:
            startd.coming_down = ComingDown(startd, level)
    elif level in LEVELS:
        go(startd, LEVELS[level])
    elif level not in ("q", "Q"):
        reply.err("Usage: init [0123456SsQqabc]")
        return 1
    return 0
