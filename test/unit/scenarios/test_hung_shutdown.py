"""`protection.shutdown` limits the time for which a stopping host may keep its groups."""

import pytest

from virtual.machine import Machine
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
SERVER = "exec, start: /opt/serve, stop: /opt/halt, timeout: 9m"
SECTIONS = "protection: {shutdown: 10s}\nrecovery: {on_stop_failed: block}"


@pytest.mark.parametrize("stop", [Machine.disable, Machine.shut_down])
@scenario
def test_host_that_hangs_during_shutdown_is_reset_and_its_group_fails_over(tmp_path, stop):
    site = VirtualSite(tmp_path, NODES, server=SERVER, more=SECTIONS, timeout_s=6).boot()
    site["n1"].resource("tcp", "server").stop_s = 1000
    stop(site["n1"])
    site.until("n1 is reset", lambda: site["n1"].resets, 60)
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2", 90)
