"""SMF on one host refuses the instances of one group: how that is reported, what keeps running, and the repair."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]

NODES = ("n1", "n2", "n3")
SERVICE = "svc:/system/sundog/resource/service"
APP = "svc:/system/sundog/resource/exec:good,app"
#: The bad group comes first in the batch.
GROUPS = """groups:
  bad:
    nodes: [n2, n1]
    resources:
      zones: {type: service, fmri: 'svc:/site/plain:default'}
  good:
    nodes: [n2, n1]
    resources:
      app: {type: exec, start: /usr/bin/sleep 100000 &}
"""
PLAIN = """select svc:/site/plain
addpg start method
setprop start/exec = astring: :true
addpg stop method
setprop stop/exec = astring: :true
addpg startd framework
setprop startd/duration = astring: transient
add default
add other
"""


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with Lab.up(layout(tmp_path, "layout", 131, NODES, timeout_s=RESTARTS_WITHIN_S)) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
            lab.exec(
                node,
                [
                    "/bin/sh",
                    "-c",
                    "svccfg add site/plain && svccfg && svcadm disable site/plain:default site/plain:other",
                ],
                input=PLAIN,
            )
        site = Site(lab, NODES)
        site.start()
        site.until("all have joined", lambda: all(site.status(node).get("lease_s") for node in NODES), 60)
        site.until("the group is online", lambda: site.owner("n1"), 60)
        yield site


def failures(site: Site, node: str) -> list:
    return [(one["node"], one["group"]) for one in site.status(node).get("layout_failures", ())]


def check_adding_a_resource_that_the_owner_cannot_set_up(good: Site, text: str) -> None:
    """Check that the group keeps running, even across a coordinator restart, and that a rollback ends the failure."""
    more = "      more: {type: service, fmri: 'svc:/site/plain:other'}\n      app: "
    servers = good.sh("n2", f"svcs -Hp {APP}").splitlines()[1:]
    good.lab.exec("n1", ["/bin/sh", "-c", "cat > /var/tmp/more.yaml"], input=text.replace("      app: ", more))
    done = good.lab.exec("n1", ["/usr/sbin/sundog", "apply", "/var/tmp/more.yaml"], check=False, timeout=120)
    assert done.returncode == 1 and "n2 cannot apply the configuration" in " ".join(done.stderr.split()), done
    before = good.pid("n2")
    good.sh("n2", f"svcadm restart {COORDINATOR}")
    good.until(
        "the new coordinator reports the same failure",
        lambda: good.pid("n2") not in ("", before) and ("n2", None) in failures(good, "n2"),
        60,
    )
    good.until("the group is online there", lambda: good.owner("n3") == "n2", 60)
    assert servers and good.sh("n2", f"svcs -Hp {APP}").splitlines()[1:] == servers
    assert "CONFIG-EDITED" not in good.lab.path("n2", "/var/sundog/journal").read_text()
    good.lab.exec("n1", ["/usr/sbin/sundog", "rollback", "--yes"], check=False, timeout=120)
    good.until("only the other group fails", lambda: failures(good, "n1") == [("n2", "bad")], 60)
    good.bring("n2", "n1", 60)


def test_a_group_that_one_host_cannot_set_up_fails_apply_and_runs_elsewhere(site: Site) -> None:
    site.sh("n2", f"svccfg delete {SERVICE}")
    text = site.sh("n1", "cat /etc/sundog/cluster.yaml").replace("groups:\n", GROUPS)
    site.lab.exec("n1", ["/bin/sh", "-c", "cat > /var/tmp/new.yaml"], input=text)
    apply = ["/usr/sbin/sundog", "apply", "/var/tmp/new.yaml"]
    done = site.lab.exec("n1", apply, check=False, timeout=120)
    expected = f"n2 cannot set up the services of bad: svccfg refused 'select {SERVICE}'"
    assert done.returncode == 1 and expected in " ".join(done.stderr.split())

    site.until("every node shows the failure", lambda: all(failures(site, node) == [("n2", "bad")] for node in NODES))
    assert expected in " ".join(site.sh("n3", "sundog status").split())
    bad = Site(site.lab, NODES, "bad")
    good = Site(site.lab, NODES, "good")
    site.until("each group runs where it can", lambda: (bad.owner("n3"), good.owner("n3")) == ("n1", "n2"), 60)
    assert site.status("n3")["groups"]["bad"]["failures"] == [], "n2 was not even tried"
    again = site.lab.exec("n3", [*apply[:2], "/etc/sundog/cluster.yaml", "--json"], check=False, timeout=120)
    assert again.returncode == 1 and json.loads(again.stdout)["layout_failures"][0]["node"] == "n2"
    assert site.lab.path("n2", "/var/sundog/journal").read_text().count("CONFIG-NOT-TAKEN") == 1

    check_adding_a_resource_that_the_owner_cannot_set_up(good, text)

    site.lab.kill("n2")
    site.until("n1 has taken over", lambda: good.owner("n3") == "n1", 60)
    site.lab.boot("n2")
    site.lab.wait_booted("n2", 60)
    site.until(
        "n2 has rejoined and reports the same failure",
        lambda: site.status("n2").get("lease_s") and failures(site, "n1") == [("n2", "bad")],
        60,
    )
    assert site.sh("n2", f"grep -c 'Executing start method' $(svcs -L {COORDINATOR})").strip() == "3", (
        "expected one start for each boot, and one for the restart"
    )

    site.sh("n2", "svccfg import /lib/svc/manifest/system/sundog/resource-service.xml")
    site.lab.exec("n1", apply, timeout=120)
    site.until("no node reports the failure any more", lambda: not any(failures(site, node) for node in NODES))
    bad.bring("n2", "n1", 60)
