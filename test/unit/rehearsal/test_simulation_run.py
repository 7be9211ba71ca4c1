"""Overlapping faults in one run of a rehearsal."""

from random import Random

from sundog import resource
from sundog.config.load import parse
from sundog.incident.start_stop_durations import GroupDurations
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
