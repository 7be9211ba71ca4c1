"""The processes of a resource's unit, on any platform: shorthands for platforms/processes.py, and the unit's name.

The functions that take `run` raise SundogError.
"""

from sundog import platforms
from sundog.resource._unit_name import own_unit as own_unit
from sundog.resource._unit_name import split_unit_name as split_unit_name
from sundog.system.run import Run


def list_members(run: Run, name: str) -> list[int]:
    return platforms.current().processes.list_members(run, name)


def stopped_pids(run: Run, name: str) -> tuple[int, ...]:
    return platforms.current().processes.stopped_pids(run, name)


def signal_members(run: Run, name: str, signal_number: int = 0) -> list[int]:
    return platforms.current().processes.signal_members(run, name, signal_number)


def kill_all(run: Run, name: str) -> None:
    platforms.current().processes.kill_all(run, name)


def terminate(run: Run, name: str, term_at: float, kill_at: float) -> None:
    platforms.current().processes.terminate(run, name, term_at, kill_at)
