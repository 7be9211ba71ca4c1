"""A copy is adopted only if everything that it needs was active before it started."""

import asyncio

import pytest

from virtual import threads, two_sites
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.full

NODES = ("n1", "n2", "n3")
POOL = "      pool: {type: zpool, pool: tank}\n"
SERVICE = "{type: service, fmri: 'svc:/site/store:default', needs: [pool]}"
COPIES = {
    "service": SERVICE,
    "ocf": "{type: ocf, agent: /opt/agent, needs: [pool]}",
    "nfs-share": "{type: nfs-share, path: /tank/files, access: all, needs: [pool]}",
    "smb-share": "{type: smb-share, path: /tank/files, access: all, name: files, needs: [pool]}",
    "postgresql": "{type: postgresql, data: /tank/db, needs: [pool]}",
    "nginx": "{type: nginx, config: /tank/nginx.conf, needs: [pool]}",
}


def describe_group(resources, settings=""):
    return f"  shop:\n    nodes: [n1, n2, n3]\n{settings}    resources:\n{resources}"


class Shop(VirtualSite):
    """A site whose group `shop` is online on n1. `events` has what has happened to its resources on n2."""

    def __init__(self, folder, resources=f"{POOL}      store: {SERVICE}\n"):
        super().__init__(folder, NODES, more=describe_group(resources), timeout_s=6)
        self.folder = folder
        self.boot()
        self.group = "shop"
        self.await_owner("n1")
        threads.sleep(12)
        self.events = []

    def await_owner(self, node):
        self.until(f"the group is online on {node}", lambda: self.owner("n3") == node, 200)

    def watch(self, node, *names):
        for name in names:
            resource = self[node].resource("shop", name)
            resource.during_start = lambda name=name: self.events.append(f"start {name}")
            resource.during_stop = lambda name=name: self.events.append(f"stop {name}")

    def start_by_hand(self, node, *names):
        for name in names:
            self[node].resource("shop", name).is_active = True

    def edit(self, old, new):
        file = self.folder / "new.yaml"
        file.write_text(self.configuration("n1").replace(old, new))
        ran = self.run("n1", f"sundog apply --yes {file}")
        assert ran.status == 0, ran
        return ran.out + ran.err


RESTARTED = ["stop store", "start pool", "start store"]


def make_shop(folder, node="n2", **options):
    site = Shop(folder, **options)
    site.watch(node, "pool", "store")
    return site


@pytest.mark.parametrize(("type_name", "age_s"), [*((name, 0) for name in COPIES), ("service", 30), ("nfs-share", 30)])
@scenario
def test_failover_stops_the_copy_before_it_imports_the_pool(tmp_path, type_name, age_s):
    site = make_shop(tmp_path, resources=f"{POOL}      store: {COPIES[type_name]}\n")
    site["n1"].power_off()
    if not age_s:  # no periodic check sees the copy
        site["n2"].run.daemon.stray_scanner._is_due = lambda *_: False
    site.start_by_hand("n2", "store")
    threads.sleep(age_s)
    site.await_owner("n2")
    assert site.events == RESTARTED
    assert site.said("STRAY-STOPPED", "n2") and not site.said("STRAY-ADOPTED", "n2")


@scenario
def test_pool_waits_for_a_stop_that_outlasts_a_request(tmp_path):
    site = make_shop(tmp_path)
    store = site["n2"].resource("shop", "store")
    store.stop_s = 50
    site["n2"].resource("shop", "pool").during_start = lambda: site.events.append(store.is_active)
    site.start_by_hand("n2", "store")
    site["n1"].power_off()
    site.await_owner("n2")
    assert site.events == ["stop store", False, "start store"] and not site.said("METHOD-FAILED", "n2")


@scenario
def test_pool_is_not_imported_under_a_copy_that_does_not_stop(tmp_path):
    site = make_shop(tmp_path)
    site.sh("n1", "sundog group offline shop")
    site.start_by_hand("n2", "store")
    site["n2"].resource("shop", "store").stop_error = "busy"
    site.run("n1", "sundog group online shop --no-wait")
    threads.sleep(60)
    assert "start pool" not in site.events


@scenario
def test_group_follows_a_service_without_its_pool_and_restarts_it(tmp_path):
    site = make_shop(tmp_path)
    site.sh("n1", "sundog suspend --for 1h --reason work")
    site["n1"].resource("shop", "store").is_active = False
    site.start_by_hand("n2", "store")
    site.sh("n1", "sundog resume")
    site.await_owner("n2")
    assert site.events == RESTARTED


@pytest.mark.parametrize("pause_s", [0, 30])
@scenario
def test_copy_that_has_had_its_pool_is_not_interrupted(tmp_path, pause_s):
    site = make_shop(tmp_path)
    site.sh("n1", "sundog group offline shop")
    site.start_by_hand("n2", "pool")
    threads.sleep(pause_s)
    site.start_by_hand("n2", "store")
    threads.sleep(pause_s)
    site.sh("n1", "sundog group online shop")
    assert site.owner("n1") == "n2" and site.events == ["start pool"]


@scenario
def test_copy_under_which_the_pool_was_imported_by_hand_is_killed_so_that_it_saves_nothing(tmp_path):
    site = make_shop(tmp_path)
    store = site["n2"].resource("shop", "store")
    store.during_stop = lambda: site.events.append(f"stop with processes: {bool(store.processes)}")
    site.sh("n1", "sundog group offline shop")
    site.start_by_hand("n2", "store")
    threads.sleep(30)
    site.start_by_hand("n2", "pool")
    site.sh("n1", "sundog group online shop")
    assert site.events[-2:] == ["start pool", "start store"] and "stop with processes: True" not in site.events


@scenario
def test_copy_that_was_started_again_after_its_pool_is_adopted(tmp_path):
    site = make_shop(tmp_path)
    site.sh("n1", "sundog group offline shop")
    site.start_by_hand("n2", "store")
    threads.sleep(30)
    site["n2"].resource("shop", "store").is_active = False
    threads.sleep(5)
    site.start_by_hand("n2", "pool", "store")
    site.sh("n1", "sundog group online shop")
    assert site.events == ["start pool"]


@scenario
def test_start_of_a_stopped_dependency_stops_the_copy_on_the_owner_first(tmp_path):
    service = SERVICE.replace("pool", "mount")
    mount = "      mount: {type: exec, start: /opt/mount, stop: /opt/unmount}\n"
    site = make_shop(tmp_path, "n1", resources=f"{mount}      store: {service}\n      job: {{type: exec, start: /j}}\n")
    site.watch("n1", "mount")
    site.sh("n1", "sundog resource stop shop.mount --yes --reason work")
    threads.sleep(5)
    site.events.clear()
    site.start_by_hand("n1", "store")
    site.sh("n1", "sundog resource start shop.mount")
    assert site.events == ["stop store", "stop mount", "start mount", "start store"]  # a script may have run by hand


@pytest.mark.parametrize(("by_hand", "events"), [(["store"], RESTARTED), (["pool", "store"], ["start pool"])])
@scenario
def test_change_that_adds_running_resources(tmp_path, by_hand, events):
    job = "      job: {type: exec, start: /j}\n"
    site = make_shop(tmp_path, "n1", resources=f"{job}{POOL}      store: {SERVICE}\n")
    site.edit(f"{POOL}      store: {SERVICE}\n", "")
    site.events.clear()
    site.start_by_hand("n1", *by_hand)
    output = site.edit(job, f"{job}{POOL}      store: {SERVICE}\n")
    assert site.events == events
    assert ("is restarted" in " ".join(output.split())) == (events == RESTARTED)


@scenario
def test_start_without_a_permit_stops_nothing(tmp_path):
    site = make_shop(tmp_path)
    site.start_by_hand("n2", "store")
    site["n2"].smf.start([site.cluster.config.groups["shop"].find_resource("pool").unit("shop")])
    threads.sleep(20)
    assert site.said("PERMIT-REFUSED", "n2") and site.events == []


@scenario
def test_pool_still_waits_if_the_coordinator_restarts_during_the_stop(tmp_path):
    site = make_shop(tmp_path)
    store = site["n2"].resource("shop", "store")
    store.stop_s = 20
    site["n2"].resource("shop", "pool").during_start = lambda: site.events.append(store.is_active)
    site.sh("n1", "sundog group offline shop")
    site.start_by_hand("n2", "store")
    site.sh("n1", "sundog group online shop --no-wait")
    site.until("the copy is stopping", lambda: site.events)
    site["n2"].coordinator.kill()
    site.start("n2")
    site.until("the group is online", lambda: site.owner("n3"), 200)
    assert True not in site.events


def test_replicated_group_follows_a_service_and_restarts_it_on_its_data(tmp_path):
    store = "store: {type: service, fmri: 'svc:/site/store:default', needs: [app]}"
    source = two_sites.SOURCE.replace("max_loss: 30s}", f"max_loss: 30s}}, {store}")

    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n1"))
        await asyncio.sleep(20)
        copy = cluster["n2"].resource("db", "store")
        copy.is_active = True
        await asyncio.sleep(15)
        cluster["n1"].smf.end_processes("db", "store")
        await cluster.until(lambda: cluster.is_online("db", "n2"))
        assert [method for method, _ in copy.runs] == ["stop", "start"]

    two_sites.run_on_sites(tmp_path, scene, source)
