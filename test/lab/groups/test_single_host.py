"""A single host as docs/single.md sets it up, and the host monitors against the lab's commands."""

import json

import pytest

from lab.manual import commands
from lab.single_host import code_blocks, single_host

pytestmark = pytest.mark.lab
#: Runs many monitors in one process. A command for each would take most of the test's time.
RUN_MONITORS = """import json, sys
sys.path.insert(0, "/usr/lib/sundog/lib")
from sundog.monitord.history_and_test_queries import tried
print(json.dumps([tried(spec) for spec in json.load(sys.stdin)]))
"""


def with_fast_checks(text):
    for kind in ("http", "disk", "faults"):
        text = text.replace(f"type: {kind},", f"type: {kind}, every: 1s,")
    return text


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    with single_host(tmp_path_factory.mktemp("single"), with_fast_checks) as host:
        yield host


@pytest.fixture
def site(built):
    built.until(
        "all checks are good", lambda: {built.states().get(one) for one in ("page", "data", "hardware")} == {"good"}
    )
    return built


def run_monitors(site, zone="", within_s=60, **monitors):
    """Run each monitor type once with its parameters. Return "state: text; warning" for each type."""
    site.put("/var/tmp/ask.py", RUN_MONITORS)
    site.put(
        "/var/tmp/specs",
        json.dumps(
            [
                {"type": kind.replace("_", "-"), "params": params, "zone": zone, "within_s": within_s}
                for kind, params in monitors.items()
            ]
        ),
    )
    answers = json.loads(site.sh("n1", "/usr/bin/python3 /var/tmp/ask.py < /var/tmp/specs"))
    return {kind: "{state}: {said}; {warning}".format(**one) for kind, one in zip(monitors, answers)}


def not_good(answers):
    return {kind: text for kind, text in answers.items() if not text.startswith("good")}


def test_a_fault_of_the_host_is_shown_until_it_is_repaired(site):
    site.sh("n1", "fmadm sunlab-inject fault.memory.dimm GMCA-8000-YN Major mem:///dimm=0 errors")
    site.until("the hardware check is bad", lambda: site.states()["hardware"] == "bad")
    shown = site.sh("n1", "sundog status", check=False)
    assert "single host office" in shown and "GMCA-8000-YN (major)" in shown and "no other node" not in shown
    site.sh("n1", "fmadm repaired mem:///dimm=0")
    site.until("the hardware check is good", lambda: site.states()["hardware"] == "good")
    site.until(
        "the host has no problem but those of checks",
        lambda: all(one["subject"]["kind"] in ("check", "group") for one in site.status("n1")["problems"]),
    )
    site.until("the alert is sent", lambda: "GMCA-8000-YN" in site.sh("n1", "cat /var/tmp/told", check=False))


def test_host_monitors_check_a_host_and_a_zone_while_the_coordinator_is_paused(site):
    coordinator = site.pid("n1")
    boot = site.lab.pid("n1")
    site.sh("n1", f"kill -STOP {coordinator}")
    try:
        site.sh(
            "n1",
            "zpool create -f -o cachefile=none shop c0t1d0s0\n"
            "zonecfg -z web1 'create -b; set zonepath=/shop/web1; set brand=sparse; set ip-type=shared'\n"
            "zoneadm -z web1 install; zoneadm -z web1 boot\n"
            "ipadm delete-addr net1/v4; ipadm delete-addr net2/v4; ipadm create-ipmp -i net1,net2 ipmp0",
        )
        both = {
            "swap": {},
            "process_table": {},
            "descriptors": {},
            "zombies": {},
            "disk": {"write": "/etc"},
            "root_disk": {"pool": "shop"},
            "ping": {"targets": "127.0.0.1,"},
        }
        site.lab.unplug("n1", "net2")
        host = run_monitors(
            site,
            **both,
            memory={},
            pool={"pool": "shop"},
            ipmp={"interface": "ipmp0"},
            nic={"link": "net2"},
            process={"name": "python3"},
        )
        assert not_good(host) == {"nic": "bad: link net2 is down; "}
        assert "unusable: net2" in host["ipmp"] and "a read of /dev/rdsk/c0t1d0s0 took" in host["root_disk"]
        zone = run_monitors(site, "web1", console={}, **both, process={"name": "zfs-fuse"})
        assert not_good(zone) == {"process": "bad: 0 zfs-fuse processes are running, expected at least 1; "}
        assert "shows its login prompt" in zone["console"]
    finally:
        site.sh("n1", f"kill -CONT {coordinator}")
    site.until("the coordinator leads again", lambda: site.status("n1").get("leader") and site.owner("n1"))
    assert site.lab.pid("n1") == boot


def test_nothing_is_restarted_while_the_monitor_is_frozen_or_the_resource_suspended(site):
    (freeze, thaw), (suspend, resume) = (
        [line.replace("db.server", "web.server") for line in commands(task)]
        for task in ("Freeze a monitor", "Put a resource into maintenance mode")
    )
    server = site.sh("n1", "cat /var/tmp/pid")
    site.sh("n1", f"{freeze}\nrmdir /var/tmp/pages")
    site.until("the page is bad", lambda: site.states()["page"] == "bad")
    site.sh("n1", f"{suspend}\n{thaw}")
    shown = site.sh("n1", "sundog status", check=False)
    assert "web.server is suspended until" in shown and "new release" in shown and "bulk load" not in shown
    assert site.sh("n1", "cat /var/tmp/pid") == server
    site.sh("n1", resume)
    site.until("a restart has recovered the page", lambda: site.states()["page"] == "good")
    assert site.sh("n1", "cat /var/tmp/pid") != server
    site.until(
        "the check results are stored",
        lambda: (
            "restart: 2 bad results in a row"
            in site.sh("n1", code_blocks("reference/monitors.md", "Tune a monitor")[0])
        ),
    )


def test_group_stops_when_the_coordinator_gets_a_second_request_during_shutdown(site):
    """The coordinator is paused, so that the second request arrives before its first command to svc.startd."""
    pid = site.sh("n1", "svcprop -p restarter/start_pid sundog/coordinator:default").strip()
    try:
        site.sh("n1", f"kill -STOP {pid}; svcadm disable -t sundog/coordinator; svcadm restart sundog/coordinator")
        site.sh("n1", f"kill -CONT {pid}")
        site.until(
            "the group has stopped and the coordinator has ended",
            lambda: (
                site.sh("n1", "svcs -Ho state sundog/resource/exec:web,server sundog/coordinator").split()
                == ["disabled"] * 2
            ),
        )
    finally:
        site.sh("n1", "svcadm enable -t sundog/coordinator")
    site.until("the group is online again", lambda: site.owner("n1") == "office")
