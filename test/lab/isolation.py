"""Isolates the tests that share a lab. test/conftest.py registers this file as a pytest plugin.

After a test that fails or is marked `spoils_lab`, all shared fixtures are torn down, so the next test gets a new lab.
Any other test may leave faults behind, because `undo_faults` runs before the next one.
"""

import contextlib
from collections.abc import Generator

import pytest

from sunlab import network, serial
from sunlab.lab import Lab, LabError

BOOT_S = 180.0
FAILED = pytest.StashKey[bool]()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "spoils_lab: the test changes its shared lab for good; the next gets a new one")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        item.stash[FAILED] = True
    return report


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    try:
        yield
    except BaseException:
        item.stash[FAILED] = True
        raise
    finally:
        if item.stash.get(FAILED, False) or item.get_closest_marker("spoils_lab"):
            # This is what pytest does after the last test. It has no public call for it.
            item.session._setupstate.teardown_exact(None)


def undo_faults(lab: Lab) -> None:
    """Undo all network cuts, pulled cables and disk faults, and boot every host.

    Raise LabError if one does not boot.
    """
    lab.heal()
    status = lab.status()
    for name, server in status["nas"].items():
        if server["power"] == "off":
            lab.boot(name)
    for name, node in status["nodes"].items():
        if node["frozen"]:
            lab.thaw(name)
        for disk in node["faults"]:
            lab.disk(name, disk, "ok")
        for port in pulled_cables(lab, name):
            lab.plug(name, port)
        if node["power"] == "off":
            with contextlib.suppress(LabError):  # the host was in the middle of a reboot
                lab.boot(name)
    for name in status["nodes"]:
        lab.wait_booted(name, BOOT_S)


def pulled_cables(lab: Lab, node: str) -> list[str]:
    """Return the node's unplugged ports, named as `Lab.plug` expects them."""
    ends = {f"net{number}": network.cable_name(node, number) for number in range(len(lab.spec.nodes[node].addresses))}
    ends.update({f"term/{line[node]}": serial.cable_name(node, line[node]) for line in lab.spec.serial if node in line})
    ends["bmc"] = network.cable_name(network.bmc_name(node), 0)
    return [port for port, end in ends.items() if network.unplugged_marker(lab.places, end).exists()]
