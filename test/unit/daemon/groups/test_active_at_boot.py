"""Resources that a host activates at boot, such as a pool in the cache file, are stopped before the node joins."""

from sundog.config.model import Cluster, Group
from sundog.units import Unit
from virtual import threads
from virtual.machine import Machine
from virtual.three_nodes import ThreeNodes, run_on_three_nodes


def test_pool_imported_at_boot_is_exported_before_its_group_starts_anywhere(tmp_path):
    happened: list[str] = []

    def bring_up(machine: Machine) -> None:
        """Make the next boot of this host find web's pool imported, and all instances disabled."""

        def came_up(cluster: Cluster) -> tuple[str, ...]:
            return () if "exported" in happened else ("web",)

        def stop_directly(group: Group, name: str) -> None:
            threads.sleep(0.2)  # an export takes time
            happened.append("exported")

        machine.smf.came_up = came_up
        machine.smf.stop_directly = stop_directly

    def watch(machine: Machine) -> None:
        enable = machine.smf.start

        def watched(units: tuple[Unit, ...]) -> None:
            happened.append("started")
            enable(units)

        machine.smf.start = watched

    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n2").state == "online")
        for machine in cluster.machines:
            machine.power_off()
            watch(machine)
        bring_up(cluster["n1"])
        for machine in cluster.machines:
            machine.boot()
        await cluster.until(lambda: cluster.owner() != "")
        assert happened == ["exported", "started"]

    run_on_three_nodes(tmp_path, scene)


def test_restarted_daemon_on_an_admitted_node_queries_no_pool(tmp_path):
    """The daemon must start quickly, and a pool may hang."""

    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        one.kill()
        one.smf.came_up = lambda cluster: threads.sleep(10)
        one.start()
        await cluster.until(lambda: one.run.node.lease_until is not None, 5.0)

    run_on_three_nodes(tmp_path, scene)
