"""Adds each test's processor time to pytest's report. test/conftest.py registers this plugin.

Unlike the duration, that time says what a test costs even if it has waited for the processors. It includes the programs
that the test has run to their end, but not the hosts of a lab.
"""

import os
from collections.abc import Generator

import pytest

from runner.results import PROCESSOR_PROPERTY

_USED_BEFORE = pytest.StashKey[float]()


def read_processor_time() -> float:
    return sum(os.times()[:4])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    item.stash[_USED_BEFORE] = read_processor_time()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    if call.when == "teardown" and _USED_BEFORE in item.stash:
        item.user_properties.append((PROCESSOR_PROPERTY, round(read_processor_time() - item.stash[_USED_BEFORE], 2)))
    return (yield)
