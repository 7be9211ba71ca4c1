"""How the loss of a daemon, an unsafe key file or a duplicate hostid affects a group on three lab hosts."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from lab.reusable_site import LabCache, ReusableSite
from lab.site import COORDINATOR, RESTARTS_WITHIN_S, layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2", "n3")
GROUP = "svc:/system/sundog/group:tcp"
START = "/usr/bin/sleep 100000 & test ! -e /var/tmp/dies || kill -9 $PPID"
#: An SMF service of the host that a test can make fail.
WEB = """<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>
<service_bundle type='manifest' name='web'><service name='site/web' type='service' version='1'>
<create_default_instance enabled='false'/>
<exec_method type='method' name='start' exec='sh -c "test -e /var/tmp/broken &amp;&amp; exit 1; sleep 100000 &amp;"'
 timeout_seconds='20'/>
<exec_method type='method' name='stop' exec=':kill' timeout_seconds='20'/></service></service_bundle>"""


@pytest.fixture(scope="module")
def keeper(request: pytest.FixtureRequest) -> Iterator[LabCache]:
    with closing(LabCache(request)) as keeper:
        yield keeper


def write_lab_files(folder: Path) -> Path:
    return layout(folder, "daemon", 81, NODES, server=f"exec, start: '{START}'", timeout_s=RESTARTS_WITHIN_S)


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(write_lab_files, ReusableSite)


def test_group_stays_online_when_its_coordinator_is_killed_or_restarted(site: ReusableSite) -> None:
    assert "10.81.0.100" in site.sh("n1", "ipadm show-addr")
    server = site.sh("n1", "svcs -H -o ctid svc:/system/sundog/resource/exec:tcp,server")
    epoch = site.status("n1")["groups"]["tcp"]["epoch"]
    log = f"cat $(svcs -L {COORDINATOR})"
    before = site.sh("n1", log)
    for _ in range(3):
        pid = site.pid("n1")
        site.sh("n1", f"kill -9 {pid}")
        site.until("SMF starts another sundogd", lambda pid=pid: site.pid("n1") not in ("", "-", pid))
        site.until("the coordinator has a lease", lambda: site.status("n1").get("lease_s"))
    for node in NODES:
        group = site.status(node)["groups"]["tcp"]
        assert (group["owner"], group["state"], group["epoch"]) == ("n1", "online", epoch)
    assert site.sh("n1", "svcs -H -o ctid svc:/system/sundog/resource/exec:tcp,server") == server
    assert site.sh("n1", log).removeprefix(before).count("adopts tcp (online)") == 3
    # A package upgrade restarts all services at once.
    pid = site.pid("n1")
    booted = site.sh("n1", "cat /var/run/sundog/boot_id")
    site.sh("n1", "svcadm restart sundog/failfast sundog/coordinator sundog/monitor")
    site.until("SMF starts another sundogd", lambda: site.pid("n1") not in ("", "-", pid))
    site.until("the coordinator has a lease", lambda: site.status("n1").get("lease_s"))
    assert site.sh("n1", "svcs -H -o ctid svc:/system/sundog/resource/exec:tcp,server") == server
    # The service `sundog` stands for all of them, and disabling it resets no host.
    site.sh("n1", "svcadm enable -r sundog")
    site.until("sundog is online", lambda: site.state("n1", "svc:/system/sundog:default") == "online")
    site.sh("n1", "svcadm disable sundog")
    site.until("sundog has ended", lambda: site.state("n1", "svc:/system/sundog:default") == "disabled")
    assert {site.state("n1", f"sundog/{part}") for part in ("failfast", "coordinator", "monitor")} == {"disabled"}
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2")
    assert site.sh("n1", "cat /var/run/sundog/boot_id") == booted


def test_processes_of_a_killed_start_method_end_before_the_group_fails_over(site: ReusableSite) -> None:
    site.request("n2", "offline")
    site.until("the group is offline", lambda: site.status("n2")["groups"]["tcp"]["state"] == "offline")
    site.sh("n1", "touch /var/tmp/dies")
    site.request("n2", "online")
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"))
    assert site.sh("n1", "pgrep -x sleep", check=False) == ""
    assert {one["node"] for one in site.status("n2")["groups"]["tcp"]["failures"]} == {"n1"}
    site.sh("n1", "rm /var/tmp/dies")


def test_svcadm_on_the_group_instance_acts_on_the_whole_cluster(site: ReusableSite) -> None:
    site.sh("n1", f"svcadm disable {GROUP}")
    site.until(
        "the group is offline everywhere",
        lambda: all(site.status(node)["groups"]["tcp"]["state"] == "offline" for node in NODES),
    )
    site.sh("n2", f"svcadm enable {GROUP}")
    site.until("the group is online where it was enabled", lambda: site.owner("n3") == "n2")


def test_host_shutdown_switches_groups_over_although_smf_stops_them_before_the_coordinator(site: ReusableSite) -> None:
    site.sh("n1", "init 5", check=False)
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"))
    site.until("the host is off", lambda: "n1" not in site.lab.init_pids())
    assert not site.said("TAKEOVER"), "the group must move without waiting for the lease to expire"


def test_host_is_reset_and_group_fails_over_if_the_coordinator_stays_down(site: ReusableSite) -> None:
    site.spent = True
    booted = site.sh("n1", "cat /var/run/sundog/boot_id")
    daemon = "/usr/lib/sundog/sundogd"
    site.sh("n1", f"printf '#!/bin/sh\\nsleep 999\\n' > {daemon}.new; chmod 755 {daemon}.new; mv {daemon}.new {daemon}")
    site.sh("n1", f"kill -9 {site.pid('n1')}")
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"))
    site.lab.wait_booted("n1", 60)
    assert site.sh("n1", "cat /var/run/sundog/boot_id", check=False) != booted
    assert site.state("n1", GROUP) == "disabled"
    assert "10.81.0.100" not in site.sh("n1", "ipadm show-addr")


# ---- two hosts that run an SMF service, and a third host that is refused


def with_duplicate_hostid(folder: Path) -> Path:
    """Write the files of a lab in which n3 has the hostid of n2."""
    file = layout(
        folder,
        "svc",
        84,
        NODES,
        server="service, fmri: 'svc:/site/web:default'",
        files={"/lib/svc/manifest/site/web.xml": WEB},
        hostids={"n2": "00c0ffee", "n3": "00c0ffee"},
    )
    cluster = folder / "cluster.yaml"
    # n3 gets no vote: it starts later than the others, and a new cluster waits for every vote.
    cluster.write_text(cluster.read_text().replace("  n3: {", "  n3: {votes: 0, "))
    return file


class Pair(ReusableSite):
    def prepare(self) -> None:
        self.nodes = NODES[:2]

    def all_vote(self, ask: str) -> bool:
        return all(self.holder(ask, node).get("state") == "answers" for node in self.nodes)

    def refusal(self) -> str:
        """Start n3 and wait until it is refused. Return the new part of its coordinator's log."""
        log = f"cat $(svcs -L {COORDINATOR}) 2> /dev/null; true"
        before = self.sh("n3", log)
        self.start("n3")
        self.until("n3 is refused", lambda: self.state("n3", COORDINATOR) == "maintenance")
        output = self.sh("n3", log).removeprefix(before)
        self.sh("n3", f"svcadm disable {COORDINATOR}; svcadm clear {COORDINATOR}", check=False)
        self.until("the coordinator of n3 is disabled again", lambda: self.state("n3", COORDINATOR) == "disabled")
        return output


@pytest.fixture
def pair(keeper: LabCache) -> Pair:
    return keeper.site(with_duplicate_hostid, Pair)


def test_key_file_that_others_can_read_is_refused_with_a_remedy(pair: Pair) -> None:
    pair.sh("n3", "chmod 644 /etc/sundog/key")
    assert "chmod 600 /etc/sundog/key" in pair.refusal()
    pair.sh("n3", "chmod 600 /etc/sundog/key")


def test_duplicate_hostid_is_refused_with_the_reason(pair: Pair) -> None:
    assert "hostid" in pair.refusal()
    assert pair.owner("n2") == "n1"


def test_group_fails_over_when_its_smf_service_keeps_failing(pair: Pair) -> None:
    pair.spent = True
    pair.sh("n1", "touch /var/tmp/broken; kill -9 $(svcs -Hp site/web | awk 'NR == 2 {print $2}')")
    pair.until("the group is online elsewhere", lambda: pair.owner("n2") == "n2")
    assert pair.state("n2", "svc:/site/web:default") == "online"
    assert pair.state("n1", "svc:/site/web:default") in ("disabled", "maintenance")
    assert "site/web" in pair.status("n2")["groups"]["tcp"]["failures"][0]["reason"]
