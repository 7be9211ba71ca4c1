"""Time-outs change and Sundog stops on all hosts, by the commands of docs/tasks.md, while a group serves."""
import shlex

import pytest

from lab.site import FAILFAST, Site, layout
from sunlab.lab import Lab
from unit.daemon.test_upkeep import task

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]

NET = 131
NODES = ("n1", "n2", "n3")
SERVER = "sundog/resource/exec:tcp.server"


def lines(heading):
    return [shlex.join(words) for words in task(heading)]


def limits(site):
    """SMF's, of the server's start and stop."""
    said = site.sh("n1", f"for m in start stop; do svcprop -p $m/timeout_seconds {SERVER}; done")
    return [int(word) for word in said.split()]


def server(site):
    return site.sh("n1", f"svcs -Hp {SERVER}").split("\n")[1].split()[1]


def test_a_group_runs_on_through_a_stretch_another_timeout_and_the_end_of_all_coordinators(tmp_path):
    stretch, show, reset = lines("Stretch time-outs for a while")
    suspend, disable, enable, resume = lines("Stop Sundog while the groups run on")
    with Lab.up(layout(tmp_path, "upkeep", NET, NODES)) as lab:
        site = Site(lab, NODES)
        for node in NODES:
            lab.wait_booted(node, 60)
        site.start()
        site.until("the group is online", lambda: site.owner("n2") and site.status("n2")["nodes"]["n3"]["version"], 60)
        site.bring("n1", "n2", 60)
        pid, plain = server(site), limits(site)

        assert "after 9 s" in site.sh("n2", stretch) and "storage firmware" in site.sh("n2", show)
        site.until("SMF has the longer limits", lambda: limits(site) == [3 * limit_s for limit_s in plain])
        site.sh("n2", "cd /tmp && sed 's/timeout: 3s/timeout: 4s/' /etc/sundog/cluster.yaml > cluster.yaml")
        for line in lines("Change the timeout or a link"):
            site.sh("n2", f"cd /tmp && {line}")

        site.sh("n2", suspend)
        site.sh("n1", f"{disable} && svcadm disable -s {FAILFAST}")             # that ends only when it is disarmed
        assert "n1 runs its groups without a coordinator" in site.sh("n2", "sundog status || true")
        for node in NODES[1:]:
            site.sh(node, disable.replace(" -s", ""))
        site.until("no coordinator runs", lambda: not any(map(site.pid, NODES)), 60)
        for node in NODES:
            site.sh(node, enable)
        site.until("n1 is guarded again", lambda: site.status("n1").get("lease_s")
                   and not site.status("n1")["nodes"]["n1"]["detached"], 60)
        site.sh("n1", f"{resume} && {reset}")
        site.until("SMF has its limits back", lambda: limits(site) == plain)
        site.until("the new timeout is in force", lambda: site.status("n1")["timeouts"]["timeout_s"] == 4)
        assert (site.owner("n1"), server(site)) == ("n1", pid)
