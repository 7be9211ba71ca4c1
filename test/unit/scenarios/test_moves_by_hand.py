"""No start on a group's owner makes a second copy, and the group follows what an operator has moved (rule 14)."""

import pytest

from sundog.core.group.readiness import ERROR, Finding
from sundog.kinds import Activity
from sundog.monitord.health_state import BAD, ProbeResult
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.full

NODES = ("n1", "n2", "n3")
SHOP = """\
  shop:
    nodes: [n1, n2, n3]
    resources:
      pool: {type: zpool, pool: tank}
      db: {type: exec, start: /opt/db, needs: [pool]}
      vip: {type: floating-ip, address: 10.1.0.101/24}
      app: {type: exec, start: /opt/app, probe: /opt/ask, needs: [vip], recovery: {final: stop-group}}
"""


class Shop(VirtualSite):
    """A site whose group `shop` is online on n1. `by_hand` has the node and name of each copy of the operator."""

    def __init__(self, folder, source=SHOP):
        super().__init__(folder, NODES, more=source, timeout_s=6)
        self.by_hand = set()
        for node in NODES:
            self._connect(node)
        self.boot()
        self.group = "shop"
        self.until("the group is online", lambda: self.owner("n1") == "n1")
        threads.sleep(12)  # the nodes learn to trust the probe
        self.remember()

    def _connect(self, node):
        def is_active(resource):
            group = "tcp" if resource.name == "ip" else "shop"
            return (node, resource.name) in self.by_hand or self[node].resource(group, resource.name).is_active

        self[node].smf.run_probe = is_active
        self[node].smf.check_activity = lambda queries: {
            position: Activity("it is there", "remove it", True, resource.type == "zpool")
            if is_active(resource)
            else None
            for position, (resource, _) in enumerate(queries)
        }

    def end(self, name):
        if name in ("app", "db"):
            self["n1"].smf.end_processes("shop", name)
        else:
            self["n1"].resource("shop", name).is_active = False

    def move(self, node, *names):
        for name in names:
            self.end(name)
            self.by_hand.add((node, name))

    def count_starts(self, name):
        return [self.method_runs(node, name).count("start") for node in NODES]

    def entry(self):
        return self["n1"].run.node.ledger.groups["shop"]

    def await_report(self):
        self.until("the stray is reported", lambda: self.entry().strays)

    def assert_waits_for_operator(self, name):
        threads.sleep(45)
        assert self.count_starts(name) == [1, 0, 0]
        assert (self.entry().state, self.entry().owner, self.entry().failures) == ("online", "n1", ())
        assert "to stop it there" in " ".join(self.sh("n1", "sundog status", check=False).split())
        self.by_hand -= {(node, name) for node in NODES}
        self.until(
            "it runs on its owner again",
            lambda: self["n1"].resource("shop", name).has_started and self.count_starts(name) == [2, 0, 0],
            90,
        )
        assert not self["n1"].resets


@pytest.mark.parametrize(
    ("suspend", "resume"),
    [
        ("suspend --for 1h", "resume"),
        ("group suspend shop --for 1h", "group resume shop"),
        ("resource suspend shop.app --for 1h", "resource resume shop.app"),
        ("group suspend shop --for 3s", "status"),
    ],
    ids=["cluster", "group", "resource", "expiry"],
)
@scenario
def test_end_of_a_suspension_starts_no_second_server(tmp_path, suspend, resume):
    site = Shop(tmp_path)
    site.sh("n1", f"sundog {suspend} --reason work")
    site.move("n2", "app")
    site.sh("n3", f"sundog {resume}")
    site.assert_waits_for_operator("app")
    assert site.method_runs("n1", "db") == ["start"]


@pytest.mark.parametrize("is_reported", [False, True], ids=["new", "reported"])
@pytest.mark.parametrize("event", ["end_processes", "restart"])
@scenario
def test_service_manager_starts_no_second_server(tmp_path, event, is_reported):
    site = Shop(tmp_path)
    site.by_hand.add(("n3", "app"))
    if is_reported:
        site.await_report()
        site["n3"].smf.run_probe = lambda resource: threads.sleep(4) or bool(site.by_hand)  # too slow for a restart
    getattr(site["n1"].smf, event)("shop", "app")
    site.assert_waits_for_operator("app")


@pytest.mark.parametrize("node", ["n1", "n2"])
@scenario
def test_restart_of_a_coordinator_starts_no_second_server(tmp_path, node):
    site = Shop(tmp_path)
    site.move("n2", "app")
    site.until("the failure is reported", lambda: site.entry().is_unhealthy)
    site[node].coordinator.kill()
    site.start(node)
    site.assert_waits_for_operator("app")
    assert site.method_runs("n1", "db") == ["start"]


@scenario
def test_aborted_stop_starts_no_second_server(tmp_path):
    site = Shop(tmp_path)
    address = site["n1"].resource("shop", "vip")
    address.stop_error = "busy"
    address.during_stop = lambda: site.by_hand.add(("n3", "app"))
    site.run("n1", "sundog group move shop --node n2")
    address.stop_error = ""
    address.during_stop = lambda: None
    site.assert_waits_for_operator("app")


@pytest.mark.parametrize("moved", [("db", "pool"), ("vip",), ("db", "pool", "vip")], ids="+".join)
@pytest.mark.parametrize("pause_s", [0, 40])
@scenario
def test_group_follows_what_can_be_adopted(tmp_path, moved, pause_s):
    site = Shop(tmp_path)
    site.sh("n1", "sundog suspend --for 1h --reason work")
    site.move("n3", *moved)
    threads.sleep(pause_s)
    assert site.owner("n1") == "n1"
    site.sh("n1", "sundog resume")
    site.until("the group has followed", lambda: site.owner("n1") == "n3", 90)
    for name in moved:
        assert site.count_starts(name) == [1, 0, 1] and site.method_runs("n3", name) == ["start"]
    assert site.said("STRAY-ADOPTED", "n3")
    assert (site.entry().cause.code, site.entry().failures) == ("moved-by-hand", ())


@scenario
def test_group_follows_although_a_server_that_is_not_critical_would_not_start(tmp_path):
    site = Shop(tmp_path, SHOP + "      wiki: {type: exec, start: /opt/wiki, critical: false}\n")
    site["n3"].smf.problems["shop"] = [Finding("file-missing", "wiki", ERROR, "/opt/wiki is missing")]
    threads.sleep(35)
    site.sh("n1", "sundog suspend --for 1h --reason work")
    site.move("n3", "vip")
    site.sh("n1", "sundog resume")
    site.until("the group has followed", lambda: site.owner("n1") == "n3", 90)


@scenario
def test_restart_of_the_owners_coordinator_after_a_move_by_hand_records_no_failure(tmp_path):
    site = Shop(tmp_path, SHOP.replace("      db: {type: exec, start: /opt/db, needs: [pool]}\n", ""))
    site.move("n3", "app")
    site.until("the failure is reported", lambda: site.entry().is_unhealthy)
    site["n1"].coordinator.kill()
    site.start("n1")
    threads.sleep(20)
    assert site.count_starts("app") == [1, 0, 0] and site.entry().failures == ()
    site.by_hand.clear()
    site.until("it runs on its owner again", lambda: site.count_starts("app") == [2, 0, 0], 60)


@pytest.mark.parametrize("case", ["two nodes", "drained", "with a server"])
@scenario
def test_group_stays_if_it_could_not_adopt_everything(tmp_path, case):
    site = Shop(tmp_path)
    if case == "drained":
        site.sh("n1", "sundog node drain n2 --reason repair")
    site.by_hand.update({"two nodes": [("n3", "app")], "with a server": [("n2", "app")]}.get(case, ()))
    site.sh("n1", "sundog group suspend shop --for 1h --reason work")
    site.move("n2", "vip")
    site.sh("n1", "sundog group resume shop")
    site.assert_waits_for_operator("vip")
    assert site.method_runs("n1", "db") == ["start"]


@scenario
def test_group_does_not_follow_a_copy_that_is_not_critical(tmp_path):
    site = Shop(tmp_path, SHOP + "      extra: {type: floating-ip, address: 10.1.0.102/24, critical: false}\n")
    site.move("n2", "extra")
    site.assert_waits_for_operator("extra")


@scenario
def test_moved_resource_that_is_not_critical_hides_no_other_failure(tmp_path):
    site = Shop(tmp_path, SHOP + "      extra: {type: floating-ip, address: 10.1.0.102/24, critical: false}\n")
    site.move("n2", "extra")
    site.until("the owner reports the address", lambda: site.entry().is_unhealthy, 60)
    site["n1"].resource("shop", "db").start_error = "bad"
    site.end("db")
    site.until("the ledger names the database", lambda: site.entry().cause.resource == "db", 30)
    assert site.count_starts("extra") == [1, 0, 0]


@pytest.mark.parametrize("owner_answers", [True, False])
@scenario
def test_pool_that_may_have_been_imported_on_both_nodes_is_not_adopted(tmp_path, owner_answers):
    site = Shop(tmp_path)
    if not owner_answers:
        site["n1"].smf.check_activity = lambda queries: {}
    site.by_hand.add(("n2", "pool"))
    site.await_report()
    site.end("pool")
    threads.sleep(90)
    assert site.entry().is_unhealthy and site.count_starts("pool") == [1, 0, 0]


@scenario
def test_stray_neither_stops_its_group_nor_holds_back_other_resources(tmp_path):
    site = Shop(tmp_path)
    site.by_hand.add(("n2", "vip"))
    assert site.run("n1", "sundog resource restart shop.vip").status == 1
    site.await_report()
    assert site.run("n1", "sundog group restart shop").status == 1
    site.end("app")
    threads.sleep(30)
    assert site.method_runs("n1", "vip") == ["start"] and site.count_starts("app") == [2, 0, 0]


@scenario
def test_recovery_does_not_stop_a_server_that_could_not_start_again(tmp_path):
    site = Shop(tmp_path)
    site.by_hand.add(("n2", "app"))
    site.await_report()
    site["n1"].check_results["shop.app"] = lambda: ProbeResult(BAD, "slow")
    site.until("the failure is reported", lambda: site.entry().is_unhealthy, 200)
    assert site.method_runs("n1", "app") == ["start"]


@scenario
def test_dead_standby_does_not_prevent_a_restart(tmp_path):
    site = Shop(tmp_path)
    site[next(node for node in ("n2", "n3") if node != site.status("n1")["leader"])].power_off()
    site.end("app")
    site.until("the server is restarted", lambda: site.count_starts("app") == [2, 0, 0], 5)


@pytest.mark.parametrize("change", ["add", "restart"])
@scenario
def test_change_that_would_start_a_second_copy_is_refused(tmp_path, change):
    site = Shop(tmp_path)
    if change == "add":
        site.by_hand.add(("n2", "extra"))
        edit = "      vip:", "      extra: {type: floating-ip, address: 10.1.0.102/24}\n      vip:"
    else:
        site.by_hand.add(("n2", "app"))
        site.await_report()
        edit = "10.1.0.101", "10.1.0.102"
    (tmp_path / "new.yaml").write_text(site.configuration("n1").replace(*edit))
    ran = site.run("n1", f"sundog apply --yes {tmp_path}/new.yaml")
    assert ran.status == 1 and "second copy" in " ".join((ran.out + ran.err).split()), ran
    assert site.method_runs("n1", "app") == ["start"] and not site.method_runs("n1", "extra")


@pytest.mark.parametrize(("name", "advises_stop"), [("vip", False), ("app", True)])
@scenario
def test_resume_advises_no_stop_of_a_resource_that_it_can_adopt(tmp_path, name, advises_stop):
    site = Shop(tmp_path)
    site.sh("n1", "sundog group suspend shop --for 1h --reason work")
    site.move("n2", name)
    reply = site.sh("n1", "sundog group resume shop")
    assert "active outside the cluster on n2" in reply and ("to stop it there" in reply) == advises_stop


@pytest.mark.parametrize(
    "command",
    ["group move shop", "group move shop --force", "group restart shop", "node drain n1 --no-wait --reason repair"],
)
@scenario
def test_command_during_a_suspension_starts_no_second_server(tmp_path, command):
    site = Shop(tmp_path)
    site.sh("n1", "sundog resource suspend shop.app --for 1h --reason work")
    site.move("n3", "app")
    site.run("n1", f"sundog {command}")
    threads.sleep(5)
    assert site.count_starts("app") == [1, 0, 0] and site.method_runs("n1", "db") == ["start"]


@pytest.mark.parametrize(("name", "advises_resume"), [("vip", True), ("app", False)])
@scenario
def test_status_of_a_suspended_group_says_that_it_can_follow_a_moved_resource(tmp_path, name, advises_resume):
    site = Shop(tmp_path)
    site.sh("n1", "sundog group suspend shop --for 1h --reason work")
    site.move("n2", name)
    site.await_report()
    status = " ".join(site.run("n1", "sundog status shop").out.split())
    assert ("stop the resource on n2" in status, "the group can follow it" in status) == (
        not advises_resume,
        advises_resume,
    )


@scenario
def test_adopted_service_is_stopped_although_a_move_has_kept_it_from_its_permit(tmp_path):
    site = Shop(tmp_path, SHOP + "      web: {type: service, fmri: 'svc:/network/web:default'}\n")
    site.sh("n1", "sundog group offline shop")
    site["n2"].resource("shop", "web").is_active = True
    site.await_report()
    run_method = site["n2"].smf._run_method
    site["n2"].smf._run_method = lambda *call: threads.sleep(2) or run_method(*call)
    site.sh("n1", "sundog group online shop --no-wait")
    site.until("the service is adopted", lambda: site.said("STRAY-ADOPTED", "n2"))
    site.sh("n1", "sundog group move shop --node n3")
    assert site.said("PERMIT-REFUSED", "n2") and not site["n2"].resource("shop", "web").is_active


def apply_address_of_other_node(site, tmp_path):
    """Give `vip` an address that n3 has. good.yaml has the former configuration."""
    site["n3"].smf.check_activity = lambda queries: {
        position: Activity("it is there", "remove it") if "10.1.0.77" in str(resource.params) else None
        for position, (resource, _) in enumerate(queries)
    }
    source = site.configuration("n1")
    (tmp_path / "good.yaml").write_text(source)
    (tmp_path / "bad.yaml").write_text(source.replace("10.1.0.101", "10.1.0.77"))
    site.run("n1", f"sundog apply --yes --no-check {tmp_path}/bad.yaml")
    site.await_report()
    site.cluster.network.draw_delay = lambda: 0.05


@pytest.mark.parametrize("layout_s", [0, 0.6, 20], ids=["slow ledger", "slow standby", "very slow standby"])
@scenario
def test_stray_of_an_abandoned_address_does_not_keep_the_former_one_from_starting(tmp_path, layout_s):
    site = Shop(tmp_path)
    apply_address_of_other_node(site, tmp_path)
    rollout = site["n3"].run.daemon.rollout
    install = rollout._install
    rollout._install = lambda *arguments: threads.sleep(layout_s) or install(*arguments)
    site.sh("n1", f"sundog apply --yes --no-check {tmp_path}/good.yaml")
    assert site["n1"].resource("shop", "vip").has_started and not site.said("PERMIT-REFUSED", "n1")


@pytest.mark.parametrize("is_lagging", [False, True], ids=["current", "lagging"])
@scenario
def test_slow_probe_of_a_lagging_node_prevents_a_second_server(tmp_path, is_lagging):
    site = Shop(tmp_path)
    rollout = site["n3"].run.daemon.rollout
    if is_lagging:

        def fail(*arguments):
            raise OSError(28, "No space left on device")

        rollout._install = fail
    (tmp_path / "new.yaml").write_text(site.configuration("n1").replace("final: stop-group", "final: nothing"))
    site.run("n1", f"sundog apply --yes --no-check {tmp_path}/new.yaml")
    threads.sleep(10)
    assert site["n1"].run.daemon.rollout.version == 2 and (rollout.version is None) == is_lagging
    probe = site["n3"].smf.run_probe
    site["n3"].smf.run_probe = lambda resource: threads.sleep(2.5) or probe(resource)
    site.move("n3", "app")
    threads.sleep(20)
    assert site.count_starts("app") == [1, 0, 0]


def detach_with_copy(folder):
    """Move `app` to n2 by hand, and disable the coordinator there while n2 runs another group."""
    site = Shop(folder, SHOP + "  other: {nodes: [n2, n3], resources: {job: {type: exec, start: /opt/job}}}\n")
    site.sh("n1", "sundog suspend --for 1h --reason work")
    site.move("n2", "app")
    site.await_report()
    site["n2"].disable()
    site.until("n2 is detached", lambda: "n2" in site["n1"].run.node.ledger.detached)
    threads.sleep(60)
    return site


@scenario
def test_stray_of_a_detached_node_is_kept_as_long_as_its_groups(tmp_path):
    site = detach_with_copy(tmp_path)
    site.sh("n1", "sundog resume")
    threads.sleep(60)
    assert site.count_starts("app") == [1, 0, 0]
    site["n2"].power_off()
    site.sh("n1", "sundog fence confirm n2 --yes")
    site.until("it runs on its owner again", lambda: site.count_starts("app") == [2, 0, 0], 90)


@pytest.mark.parametrize("absence", ["detached", "off"])
@scenario
def test_resume_names_a_node_that_it_could_not_ask(tmp_path, absence):
    if absence == "detached":
        site = detach_with_copy(tmp_path)
    else:
        site = Shop(tmp_path)
        site.sh("n1", "sundog suspend --for 1h --reason work")
        site["n2"].power_off()
        threads.sleep(60)
    assert "n2 could not be asked" in " ".join(site.sh("n1", "sundog resume").split())


@scenario
def test_restart_is_accepted_as_soon_as_the_copy_has_stopped(tmp_path):
    site = Shop(tmp_path)
    site.by_hand.add(("n2", "vip"))
    site.await_report()
    site.cluster.network.draw_delay = lambda: 0.05
    site.by_hand.clear()
    site.sh("n1", "sundog resource restart shop.vip")


@scenario
def test_group_follows_a_pool_with_its_scripts_as_soon_as_the_stop_is_confirmed(tmp_path):
    site = Shop(tmp_path, SHOP.replace("start: /opt/db,", "start: /tank/db, stop: /tank/db stop, stop_timeout: 5s,"))
    database = site["n1"].resource("shop", "db")
    site.sh("n1", "sundog group suspend shop --for 1h --reason work")
    database.stop_fails_if_down = True
    site.end("db")
    database.effects.clear()
    site.move("n3", "pool")
    site.sh("n1", "sundog group resume shop")
    site.until("the switchover is aborted", lambda: site.entry().unproven and site.entry().state == "online")
    site.sh("n2", "sundog resource confirm-stop shop.db --yes")
    site.until("the group has followed", lambda: site.owner("n1") == "n3", 20)
    assert not site["n1"].resets
