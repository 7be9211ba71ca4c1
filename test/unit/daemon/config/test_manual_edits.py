"""After a manual edit of cluster.yaml, running groups keep the configuration that they were started with."""

import os
from collections.abc import Callable
from typing import Any

import pytest

from sundog.daemon.config.bundle_store_and_transfer import Bundle, BundleStore
from sundog.daemon.config.manual_edits import load_active_config
from virtual import threads
from virtual.resources import Task
from virtual.three_nodes import SOURCE, ThreeNodes, run_on_three_nodes

pytestmark = pytest.mark.slow

TEXT = SOURCE.format(key="/etc/sundog/key", net=1, more=2, port=3121, start="/bin/true")


def write_config(cluster: ThreeNodes, text: str) -> None:
    with open(os.path.join(cluster["n1"].paths.etc, "cluster.yaml"), "w") as file:
        file.write(text)


@pytest.mark.parametrize(
    ("net", "edit"), [(110, lambda text: text.replace("/bin/true", "/bin/false")), (120, lambda text: "cluster: [\n")]
)
def test_running_groups_keep_previous_configuration(tmp_path, net: int, edit: Callable[[str], str]):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        one.kill()
        write_config(cluster, edit(cluster.text()))
        one.start()
        await cluster.until(lambda: "CONFIG-EDITED" in {entry["code"] for entry in one.run.journal.last(100)})
        assert one.run.cluster.source == cluster.text() and cluster.owner() == "n1"
        aside = os.path.join(one.paths.etc, "edited", "cluster.yaml")
        with open(aside) as file, open(os.path.join(one.paths.etc, "cluster.yaml")) as in_force:
            assert (file.read(), in_force.read()) == (edit(cluster.text()), cluster.text())

    run_on_three_nodes(tmp_path, scene)


def test_previous_configuration_is_kept_if_another_node_applied_it(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        new = cluster.text() + "  db:\n    nodes: [n2, n3]\n    resources:\n      app: {type: task, start: /bin/true}\n"
        assert (await cluster["n2"].ask(op="apply", source=new, files={}))["ok"]
        await cluster.until(lambda: one.run.daemon.rollout.cluster.source == new)
        one.kill()
        write_config(cluster, new.replace("/bin/true", "/bin/false"))
        one.start()
        await cluster.until(lambda: "CONFIG-EDITED" in {entry["code"] for entry in one.run.journal.last(100)})
        assert one.run.cluster.source == new

    run_on_three_nodes(tmp_path, scene)


def test_edited_file_is_used_if_no_group_runs(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1")
        one.power_off()
        new = cluster.text().replace("/bin/true", "/bin/false")
        write_config(cluster, new)
        one.boot()
        assert one.run.cluster.source == new

    run_on_three_nodes(tmp_path, scene)


def test_edited_file_is_saved_when_the_cluster_restores_its_configuration(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1")
        one.power_off()
        new = cluster.text().replace("/bin/true", "/bin/false")
        write_config(cluster, new)
        one.boot()
        await cluster.until(lambda: one.is_running and one.run.node.cluster.source == cluster.text())
        with open(os.path.join(one.paths.etc, "before", "cluster.yaml")) as file:
            assert file.read() == new

    run_on_three_nodes(tmp_path, scene)


def make_store(tmp_path: Any, laid_out: str, now: str) -> tuple[BundleStore, str]:
    """Store `laid_out` as a bundle, and write `now` to cluster.yaml. Return the store and the bundle's digest."""
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    bundle = Bundle(laid_out)
    shelf.put(bundle)
    os.makedirs(shelf.etc)
    with open(os.path.join(shelf.etc, "cluster.yaml"), "w") as file:
        file.write(now)
    return shelf, bundle.digest


@pytest.mark.parametrize("before", ["cluster: of an older version\n", TEXT.replace("3121", "3122")])
def test_edited_file_is_used_if_previous_is_unreadable_or_has_same_resources(tmp_path, before: str) -> None:
    shelf, digest = make_store(tmp_path, before, TEXT)
    cluster, aside = load_active_config(shelf, digest, {"task": Task}, lambda: True)
    assert (cluster.source, aside) == (TEXT, "")


def test_file_with_invalid_utf8_is_moved_aside_completely(tmp_path) -> None:
    shelf, digest = make_store(tmp_path, TEXT, "")
    with open(os.path.join(shelf.etc, "cluster.yaml"), "wb") as file:
        file.write(b"cluster: caf\xe9\n")
    cluster, aside = load_active_config(shelf, digest, {"task": Task}, lambda: True)
    with open(aside, encoding="utf-8") as kept:
        assert (cluster.source, kept.read()) == (TEXT, "cluster: café\n")


@pytest.mark.parametrize(("net", "half_applied"), [(200, False), (210, True)])
def test_restart_renews_lease_before_instances_are_recreated(tmp_path, net: int, half_applied: bool) -> None:
    """svccfg may take longer than the lease. It runs after a comment was added, or after a restart during an apply."""

    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        one.kill()
        if half_applied:
            os.unlink(os.path.join(one.paths.run, "laid_out"))
        else:
            write_config(cluster, cluster.text() + "# a comment\n")
        before = one.deadline.lease.at
        began = threads.Event()
        goes_on = threads.Event()
        apply = one.smf.define_units
        one.smf.define_units = lambda configuration: (began.set(), goes_on.wait(20), apply(configuration))
        one.start()
        await cluster.until(lambda: began.is_set() and one.deadline.lease.at > before + 1.0)
        assert not os.path.exists(os.path.join(one.paths.run, "laid_out"))
        goes_on.set()
        await cluster.until(lambda: os.path.exists(os.path.join(one.paths.run, "laid_out")))
        assert cluster.owner() == "n1" and cluster.entry("n2").epoch == 1

    run_on_three_nodes(tmp_path, scene)
