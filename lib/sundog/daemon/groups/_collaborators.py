"""The questions that the runner of the groups asks the rest of the coordinator."""

from collections.abc import Callable, Collection, Coroutine
from typing import Any, NamedTuple

from sundog.config.model import Group
from sundog.errors import SundogError
from sundog.units import Unit


class Collaborators(NamedTuple):
    has_leader: Callable[[], bool]
    #: Returns whether the ledger wants the group online.
    is_wanted: Callable[[str], bool]
    #: Returns the groups that the leader has ordered to stop.
    list_stopping: Callable[[], list[str]]
    #: Returns whether a health check or a unit of the group is failing.
    is_failing: Callable[[str], bool]
    #: Returns why the group should not stop for its target, or "" (daemon/config_changes/target_checks.py).
    check_target: Callable[[Group], Coroutine[Any, Any, str]]
    #: Looks for a copy that has survived the stop of the units, and is told whether the stop was graceful
    #: (daemon/strays/stop_confirmation.py).
    confirm_stop: Callable[[Group, bool], Coroutine[Any, Any, str] | None]
    #: Returns the group without the resources that keep running when their units stop (config_changes/_release.py).
    without_released: Callable[[Group], Group]
    #: Returns the group's resources that are stopped on request. See daemon/_resource_stops.py for the next two also.
    list_stopped: Callable[[str], Collection[str]]
    #: Takes an operator's disabling of a resource's unit as such a request. Returns the refusal, if any.
    take_disable: Callable[[Unit], SundogError | None]
    #: Waits until the ledger has all that operators have done to the group's resources. It is told whether a planned
    #: start follows the stop, and returns an objection to that stop, or "".
    record_commands: Callable[[str, bool], Coroutine[Any, Any, str]]
    #: Returns the group's suspended resources that were found stopped here.
    list_halted: Callable[[str], Collection[str]]
    has_newest_ledger: Callable[[], bool]
    #: The file of daemon/groups/_resource_commands.py, which lasts for one boot.
    watched_path: str
