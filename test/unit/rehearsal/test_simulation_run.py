"""Overlapping faults in one run of a rehearsal."""

from random import Random

from sundog import resource
from sundog.config.load import parse
from sundog.incident.start_stop_durations import GroupDurations
from sundog.rehearsal.faults import HOST, Fault
from sundog.rehearsal.simulation_run import SimulationRun

SOURCE = """
cluster: shop
timing: {timeout: 10s}
key_file: /etc/sundog/key
nodes: {n1: {addresses: [192.0.2.1]}, n2: {addresses: [192.0.2.2]}, n3: {addresses: [192.0.2.3]}}
links: {lan: {type: lan, network: 192.0.2.0/24}}
groups:
  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank, watch: {every: 1s}}}}
"""


def test_a_failure_that_is_detected_while_the_coordinator_is_down_is_repaired():
    cluster = parse(SOURCE, name="cluster.yaml", types=resource.parameters(), files={})
    run = SimulationRun(cluster, {"web": GroupDurations([0.2], [0.2], [])}, Random(1))
    run._set_up()
    host = run._hosts["n1"]
    host.kill_coordinator()
    host.break_resource("web")
    host.site.run(1)
    host.start_coordinator()
    host.site.run(20)
    assert run._serving["web"] == {"n1"}


def test_a_group_that_serves_only_until_its_long_lease_ends_counts_as_down():
    cluster = parse(SOURCE, name="cluster.yaml", types=resource.parameters(), files={})
    run = SimulationRun(cluster, {"web": GroupDurations([0.2], [0.2], [])}, Random(1))
    # Each fault is followed by a pause, so n3 is evicted before n2 crashes.
    faults = [Fault(f"{node} crashes", HOST, node) for node in ("n3", "n3", "n3", "n3", "n2")]
    assert run.play(faults) == {"web": None}
    assert "n1" in run._hosts["n2"]._stored.ledger.long_leases
