"""Sundog finds a panic only in the boot that follows it, although the monotonic clock keeps running across boots."""

import pytest

from conformance.target import LabTarget
from conformance.test_libraries import python
from conformance.test_reboot_and_panic import reboot_with
from lab.two_hosts import plan
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(120)]

QUERY = """import sys
sys.path.insert(0, "/usr/lib/sundog/lib")
from sundog.solaris.host_control import SolarisHostControl
from sundog.system.run import run
print(SolarisHostControl().has_panicked(run))
"""
#: A real host needs far longer from one boot to the next. Times in the log are compared in whole seconds.
SHORTEST_BOOT_S = 3


def test_a_panic_counts_only_in_the_next_boot() -> None:
    with Lab.up(plan("pe")) as lab:
        lab.wait_booted("n1")
        host = LabTarget(lab, "n1", "illumos")
        found = [python(host, QUERY)]
        for command in ("uadmin sunlab-panic 'BAD TRAP: type=e'", "uadmin 5 1", "uadmin 1 1"):
            reboot_with(host, f"sleep {SHORTEST_BOOT_S}; {command}")
            found.append(python(host, QUERY))
        assert found == ["False", "True", "False", "False"]
