"""Assigns the tests to tiers by their markers and directories. test/conftest.py registers this pytest plugin."""

from pathlib import Path

import pytest

from runner.machine import find_lab_obstacle

TESTS = Path(__file__).parents[1]


def is_below(item: pytest.Item, *directories: str) -> bool:
    return any(item.path.is_relative_to(TESTS / directory) for directory in directories)


def pytest_itemcollected(item: pytest.Item) -> None:
    if not is_below(item, "unit") and not item.get_closest_marker("smoke"):
        item.add_marker(pytest.mark.full)
    if item.get_closest_marker("translation"):
        item.add_marker(pytest.mark.full)
    # Some tests of the console need a browser, but no lab.
    needs_lab = is_below(item, "lab", "conformance") and not is_below(item, "lab/console")
    if (needs_lab or item.get_closest_marker("lab")) and find_lab_obstacle():
        item.add_marker(pytest.mark.skip(reason=find_lab_obstacle()))


def may_need_any_package(item: pytest.Item) -> bool:
    if is_below(item, "simulation") or (is_below(item, "unit") and item.get_closest_marker("translation")):
        return False
    return bool(item.get_closest_marker("full"))


def choose_purpose(items: list[pytest.Item]) -> str:
    """Return the smallest purpose of bin/bootstrap that serves these tests."""
    if any(map(may_need_any_package, items)):
        return "test"
    return "smoke" if any(item.get_closest_marker("smoke") for item in items) else "unit"


def pytest_collection_finish(session: pytest.Session) -> None:
    file = session.config.getoption("--write-needs")
    if file:
        Path(file).write_text(choose_purpose(session.items))
