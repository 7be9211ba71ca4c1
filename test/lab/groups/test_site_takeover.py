"""A survivor that has booted without quorum reads its copy, so that a takeover can state the loss beforehand."""

import json

import pytest

from lab.replica_site import replica_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

CLUSTER = """cluster: site
timing: {timeout: 8s}
nodes:
  n1: {addresses: [10.213.0.1], site: east}
  n2: {addresses: [10.213.0.2], site: west, votes: 0}
links:
  public: {type: lan, network: 10.213.0.0/24}
groups:
  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, every: 5s, max_loss: 120s}
"""


def test_takeover_after_the_survivor_has_rebooted(tmp_path):
    with replica_lab(tmp_path, "tko", 213, "", files={"/etc/sundog/cluster.yaml": CLUSTER}) as site:
        site.sh("n1", "zfs create tank/shop && touch /tank/shop/order")
        site.start()
        site.until("n2 is in step", lambda: site.copy("n2", "n2").get("in_step"))
        site.run("n2", "site switchover west --dry-run")
        site.lab.kill("n1")
        site.lab.kill("n2")
        site.boot("n2")
        site.until("the coordinator of n2 answers", lambda: site.status("n2"))

        done = json.loads(site.run("n2", "site takeover west --yes --json"))

        assert done["needs_force"] and done["groups"][0]["loss"]["at_most_s"]
        site.sh("n2", "test -f /tank/shop/order")
