"""One cluster lives through many troubles in a row, without `group clear` or a fresh start.

A fresh cluster hides the faults that need the traces of an earlier trouble, such as a failure record.
"""

import re
import time

import pytest

from lab.veteran_site import DATABASE_DISK, NODES, QUORUM_DISK, SIGNS, ZONES, run_veteran_site
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

#: Long enough for three health checks, and for a lease to end.
LASTING_S = 35
READ_DATABASE_PID = "head -1 /pgdata/15/postmaster.pid"
SITUATIONS = []


def situation(*rebooted):
    """Add a function to the run. No host may boot during it, except those named."""

    def add(function):
        SITUATIONS.append((function, rebooted))
        return function

    return add


def list_codes(site, node):
    return [problem["code"] for problem in site.status(node).get("problems", ())]


def list_owners(site):
    return {group: site.locate(group) for group in SIGNS}


def reboot(site, *nodes):
    boots = {node: site.status(node)["nodes"][node]["boot_id"] for node in nodes}
    for node in nodes:
        site.sh(node, "init 6", check=False)
    for node, boot_id in boots.items():
        site.until(
            f"{node} has rebooted",
            lambda node=node, old=boot_id: site.status(node).get("nodes", {}).get(node, {}).get("boot_id", old) != old,
        )


# ---- applications


@situation()
def nightly_job_meets_an_operators_suspension(site):
    site.type("n1", "sundog group suspend web --for 1h --reason repair")
    site.type("n1", "sundog group suspend web --for 1h --reason backup && sundog group resume web")
    status = site.type("n1", "sundog status web")
    assert "repair" in status and "backup" not in status, status

    def has_n2_followed():
        shown = site.type("n2", "sundog status web")
        return "repair" in shown and "backup" not in shown

    site.until("n2 shows only the operator's suspension", has_n2_followed, 5)
    site.type("n2", "sundog group resume web")


@situation()
def database_is_restarted_with_its_own_tool(site):
    owner = site.locate("db")
    site.type(owner, f"cd / && runuser -u postgres -- {POSTGRES}/pg_ctl -D /pgdata/15 -l /pgdata/15/log -w restart")
    pid = site.run(owner, READ_DATABASE_PID)
    time.sleep(LASTING_S)
    assert (site.locate("db"), site.run(owner, READ_DATABASE_PID)) == (owner, pid)


@situation()
def archiver_hangs_during_a_switchover(site):
    site.query("ALTER SYSTEM SET archive_command = 'sleep 3600'")
    site.query("SELECT pg_reload_conf(), pg_switch_wal()")
    site.until("the archiver hangs", lambda: site.sh(site.locate("db"), "pgrep -f 'slee[p] 3600'", check=False))
    began_at = time.monotonic()
    site.bring_to("db", site.pick_standby("db"))
    assert time.monotonic() - began_at < 200, "the stop has waited for the timeout of its first stage, 240 s"
    site.query("ALTER SYSTEM RESET archive_command")
    site.type("n1", "sundog resource restart db.server")


@situation()
def health_check_may_no_longer_log_in(site):
    owner = site.locate("db")
    pid = site.run(owner, READ_DATABASE_PID)
    reload = f"kill -HUP {pid}"
    site.run(owner, f"sed -i '1i local all all reject' /pgdata/15/pg_hba.conf && {reload}")
    time.sleep(LASTING_S)
    site.run(owner, f"sed -i 1d /pgdata/15/pg_hba.conf && {reload}")
    assert (site.locate("db"), site.run(owner, READ_DATABASE_PID)) == (owner, pid)


@situation()
def stop_script_hangs_during_a_switchover(site):
    site.bring_to("web", "n1")
    site.run("n1", "touch /var/tmp/hangs.7002")
    site.bring_to("web", "n2")
    site.type("n1", "/opt/server probe 7002", status=1)


@situation()
def server_is_started_by_hand_while_its_group_is_offline(site):
    site.type("n1", "sundog group offline web")
    site.run("n1", "/opt/server start 7002")
    site.until("the stray is reported", lambda: any("stray" in code for code in list_codes(site, "n1")))
    site.type("n1", "sundog group online web --node n2", status=1)
    site.run("n1", "/opt/server stop 7002")
    site.until("the stray is gone", lambda: not any("stray" in code for code in list_codes(site, "n1")))
    site.type("n1", "sundog group online web")


@situation("n1", "n2")
def owner_reboots_where_its_group_has_recently_failed(site):
    site.bring_to("web", "n1")
    site.run("n1", "touch /var/tmp/broken.7003 && /opt/server stop 7003")
    site.until("web has left n1", lambda: site.describe("web").get("owner") == "n2" == site.locate("web"))
    site.run("n1", "rm /var/tmp/broken.7003")
    site.sh("n2", "init 5", check=False)
    site.until("n2 is off", lambda: "n2" not in site.lab.init_pids())
    site.until("web has returned", lambda: site.locate("web") == "n1")
    site.until_leases_are_short("n1")
    reboot(site, "n1")
    site.power_on("n2")


@situation()
def prefix_length_of_an_address_changes(site):
    owner = site.locate("store")
    pid = site.run(owner, "cat /var/run/server.7001")
    site.edit_configuration("10.0.0.111/24", "10.0.0.111/32")
    site.edit_configuration("10.0.0.111/32", "10.0.0.111/24")
    assert (site.locate("store"), site.run(owner, "cat /var/run/server.7001")) == (owner, pid)


# ---- replicas


def list_kept_data(site):
    """Return each node with each dataset that it has set aside, the newest first."""
    listings = {node: site.run(node, "zfs list -H -o name") for node in NODES}
    return [(node, name) for node in NODES for name in re.findall(r"(?m)^\S+/kept-\d+$", listings[node])[::-1]]


def discard_kept_data(site):
    site.type("n1", "sundog replica sync store")
    for node, name in list_kept_data(site):
        site.type(node, f"sundog replica discard store {name} --node {node} --yes")


@situation()
def snapshot_tool_runs_on_a_standby(site):
    standby = site.pick_standby("store")
    for number in range(2):
        site.run(standby, f"zfs snapshot -r tank/store@hourly-{number}")
        site.write_file(f"after-snapshot-{number}")
        site.type(standby, "sundog replica sync store")
    site.bring_to("store", standby)


@situation()
def backup_tool_holds_a_snapshot_across_a_move(site):
    former = site.locate("store")
    site.run(former, "zfs snapshot tank/store@backup && zfs hold tool tank/store@backup")
    site.bring_to("store", site.pick_standby("store"))
    site.type(site.locate("store"), "zfs release tool tank/store@backup && zfs destroy tank/store@backup")
    site.type(former, "sundog replica sync store")
    site.until("the snapshot is gone", lambda: "@backup" not in site.run(former, "zfs list -H -t snapshot -o name"))


@situation()
def bad_deployment_is_rolled_back_while_its_group_is_offline(site):
    owner = site.locate("store")
    site.run(owner, "zfs snapshot -r tank/store@before && touch /tank/store/bad")
    site.type(owner, "sundog group offline store")
    site.until("the final round is over", lambda: site.sh(owner, "sundog replica sync store", check=False))
    site.type(owner, "sundog replica pause store")
    site.until("the rollback succeeds", lambda: site.sh(owner, "zfs rollback -r tank/store@before && echo .", False))
    site.type(owner, "sundog replica resume store")
    refusal = site.type(owner, "sundog group online store", status=1)
    # The leader refuses if it knows of the rollback by now, and otherwise the source's start does.
    assert "--accept-loss" in refusal and "sundog group online store --node" in refusal, refusal
    site.type(owner, f"sundog group online store --node {owner} --accept-loss --yes")
    assert "bad" not in site.run(site.locate("store"), "ls /tank/store").split()
    discard_kept_data(site)  # the standbys keep the bad deployment


@situation()
def operator_destroys_the_snapshots_of_a_child_dataset(site):
    owner = site.locate("store")
    site.run(owner, "for name in $(zfs list -H -t snapshot -o name -r tank/store/logs); do zfs destroy $name; done; :")
    site.run(owner, "echo entry > /tank/store/logs/today")
    site.bring_to("store", site.pick_standby("store"))
    assert site.run(site.locate("store"), "cat /tank/store/logs/today") == "entry\n"
    discard_kept_data(site)  # a standby keeps the snapshots that were taken there


# ---- zones


@situation()
def zone_is_rebooted_by_hand(site):
    owner = site.locate("hosting")
    before = site.list_running(owner)
    site.run(owner, "zoneadm -z www reboot")
    site.until_answering(ZONES)
    time.sleep(LASTING_S)
    assert site.locate("hosting") == owner and site.list_running(owner)["mail"] == before["mail"]


@situation()
def zone_stays_off_through_a_switchover(site):
    target = site.pick_standby("hosting")
    site.type("n1", "sundog resource stop hosting.mail --reason restore")
    site.bring_to("hosting", target)
    assert list(site.list_running(target)) == ["www"]
    site.type("n1", "sundog resource start hosting.mail")
    site.until_answering(ZONES)


@situation()
def zone_is_changed_with_zonecfg(site):
    owner = site.locate("hosting")
    target = site.pick_standby("hosting")
    site.run(owner, "zonecfg -z www 'add capped-memory; set physical=2G; end'")
    site.type(target, f"sundog group move hosting --node {target}", status=1)
    site.type(target, "sundog group add hosting --zone www --yes")
    site.bring_to("hosting", target)
    assert "physical" in site.run(target, "zonecfg -z www info capped-memory")


# ---- storage


@situation()
def shell_keeps_a_pool_busy(site):
    owner = site.locate("db")
    target = site.pick_standby("db")
    site.run(owner, "cd /pgdata && (setsid sleep 2000 > /dev/null 2>&1 < /dev/null &)")
    pid = site.run(owner, READ_DATABASE_PID)
    assert "sleep" in site.type(target, f"sundog group move db --node {target}", status=1)
    assert site.run(owner, READ_DATABASE_PID) == pid, "the refused move has stopped the database"
    site.type(target, f"sundog group move db --node {target} --force")


@situation()
def standby_lacks_a_disk(site):
    owner = site.locate("db")
    target = site.pick_standby("db")
    pid = site.run(owner, READ_DATABASE_PID)
    site.lab.disk(target, DATABASE_DISK, "fail")
    try:
        refusal = site.type(owner, f"sundog group move db --node {target}", status=1)
    finally:
        site.lab.disk(target, DATABASE_DISK, "ok")
    assert "another system" not in refusal and site.run(owner, READ_DATABASE_PID) == pid, refusal


# ---- networks and hosts


@situation()
def leaders_coordinator_is_killed_during_a_switchover(site):
    leader = site.status("n1")["leader"]
    asker = next(node for node in NODES if node != leader)
    target = site.pick_standby("db")
    site.type(asker, f"sundog group move db --node {target} --no-wait")
    site.run(leader, f"kill -9 {site.pid(leader)}")
    site.until("the move has ended", lambda: site.locate("db") == target)


@situation()
def switches_reboot(site):
    owners = list_owners(site)
    for node in NODES:
        site.lab.cut(node)
    time.sleep(LASTING_S)
    site.lab.heal()
    site.settle()
    assert list_owners(site) == owners


@situation()
def member_and_leader_lose_different_cables(site):
    leader = site.status("n1")["leader"]
    member = next(node for node in NODES if node != leader)
    site.lab.cut(member, "private")
    site.until("the cable is noticed", lambda: site.status(member)["nodes"][leader]["links"]["private"] == "lost")
    site.lab.cut(leader, "public")
    site.until("the broken path is named", lambda: "path-indirect" in list_codes(site, member))
    time.sleep(LASTING_S)
    site.lab.heal()


@situation("n3")
def quorum_disk_fails_and_then_a_host(site):
    site.bring_to("db", "n3")
    site.bring_to("store", "n3")
    site.type("n1", "sundog replica sync store")
    for node in NODES:
        site.lab.disk(node, QUORUM_DISK, "fail")
    site.until("the disk's vote is set aside", lambda: "set aside" in site.run("n1", "sundog quorum status"))
    site.lab.kill("n3")
    for group in SIGNS:
        site.until(f"{group} has left n3", lambda group=group: site.locate(group) != "n3")
    site.power_on("n3")
    for node in NODES:
        site.lab.disk(node, QUORUM_DISK, "ok")
    site.until("the disk votes again", lambda: "set aside" not in site.run("n1", "sundog quorum status"))
    site.settle()
    site.type("n1", "sundog replica sync store")
    # Without the property `written`, a source that has crashed cannot prove that it has no later writes.
    assert {node for node, _ in list_kept_data(site)} <= {"n3"}
    discard_kept_data(site)


@situation("n2", "n3")
def two_hosts_reboot_together(site):
    reboot(site, "n2", "n3")


def live_through(site, function, rebooted):
    boots = site.lab.init_pids()
    site.write_file(function.__name__)
    function(site)
    site.settle()
    assert {node for node, pid in site.lab.init_pids().items() if pid != boots[node]} == set(rebooted)
    assert site.double_runs == [] and site.list_lost_writes() == [] and list_kept_data(site) == []


def test_cluster_ends_healthy_and_has_lost_no_write():
    with run_veteran_site() as site:
        for function, rebooted in SITUATIONS:
            live_through(site, function, rebooted)
        site.type("n1", "sundog health --wait 3m")
        assert site.samples > len(SITUATIONS)
