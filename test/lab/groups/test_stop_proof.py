"""Scripts and transient services add addresses, which outlive their processes. No move leaves one on two hosts."""

import os

import pytest

from lab.serving_site import NODES, ServingSite, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("stop-proof")]
NET = 212
FLAGS = "/var/run/flags"
#: `sh /opt/address add|delete NAME NUMBER`
ADDRESS = f"""if ipadm show-addr net0/$2; then
    [ $1 = add ] || ipadm delete-addr net0/$2
else
    [ $1 = delete ] || ipadm create-addr -t -T static -a 10.{NET}.0.$3/24 net0/$2
fi
"""
APP_START = "sh /opt/address add app 111\n/usr/bin/sleep 7003 &\n"
APP_STOP = f"""[ ! -e {FLAGS}/refuse ] || exit 1
while [ -e {FLAGS}/hang ] && pgrep -f 'sleep [7]003'; do sleep 1; done
sh /opt/address delete app
"""
SETUP = f"""[ $1 = start ] || exec sh /opt/address delete $2
sh /opt/address add $2 112
[ ! -e {FLAGS}/slow ] || /usr/bin/sleep 60
[ ! -e {FLAGS}/fail ] || exit 95
"""
#: The first run exits, and leaves a worker.
CHILD = "[ ! -e /var/run/child ] || exec sleep 7005\ntouch /var/run/child\n/usr/bin/env sleep 7004 &\n"
MANIFEST = """<!DOCTYPE service_bundle SYSTEM '/usr/share/lib/xml/dtd/service_bundle.dtd.1'>
<service_bundle type='manifest' name='setup'><service name='site/setup' type='service' version='1'>
<instance name='setup' enabled='false'>
<exec_method type='method' name='start' timeout_seconds='120' exec='/usr/bin/sh /opt/setup %m %i'/>
<exec_method type='method' name='stop' timeout_seconds='60' exec='/usr/bin/sh /opt/setup %m %i'/>
<property_group name='startd' type='framework'><propval name='duration' type='astring' value='transient'/>
</property_group></instance>
<instance name='child' enabled='false'>
<exec_method type='method' name='start' timeout_seconds='60' exec='/usr/bin/sh /opt/child'/>
<exec_method type='method' name='stop' timeout_seconds='60' exec=':kill'/>
<property_group name='startd' type='framework'><propval name='duration' type='astring' value='child'/>
</property_group></instance></service></service_bundle>"""
FILES = {
    "/opt/address": ADDRESS,
    "/opt/app-start": APP_START,
    "/opt/app-stop": APP_STOP,
    "/opt/child": CHILD,
    "/opt/setup": SETUP,
    "/opt/setup.xml": MANIFEST,
}
GROUPS = {
    "app": {
        "server": "type: exec, start: /usr/bin/sh /opt/app-start, stop: /usr/bin/sh /opt/app-stop, stop_timeout: 8s, "
        "probe: '/usr/bin/pgrep -f \"sleep [7]003\"'"
    },
    "child": {"server": "type: service, fmri: 'svc:/site/setup:child'"},
    "setup": {"address": "type: service, fmri: 'svc:/site/setup:setup'"},
}


@pytest.fixture(scope="module")
def shared_site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("proof")
    with Lab.up(write_lab_files(folder, f"sp{os.getpid() % 100000}", NET, GROUPS, files=FILES, timeout_s=20)) as lab:
        site = ServingSite(lab, NET)
        for node in NODES:
            lab.wait_booted(node, 120)
            site.sh(node, "svccfg import /opt/setup.xml")
        site.begin(GROUPS)
        yield site


@pytest.fixture
def site(shared_site):
    boots = shared_site.lab.init_pids()
    for node in NODES:
        shared_site.sh(node, f"rm -rf {FLAGS}; mkdir {FLAGS}")
    yield shared_site
    assert shared_site.lab.init_pids() == boots


def list_hosts_with_address(site, group):
    return [node for node in NODES if f"net0/{group}" in site.sh(node, "ipadm show-addr")]


def move(site, group, node, *options):
    site.fit(group, node)
    command = ["sundog", "group", "move", group, "--node", node, *options]
    return site.lab.exec(node, command, check=False, timeout=180).returncode


def assert_online_only_on(site, group, node):
    site.until(f"{group} is online", lambda: site.entry(group).get("state") == "online", 120)
    assert (site.entry(group)["owner"], list_hosts_with_address(site, group)) == (node, [node])


def test_stop_script_that_times_out_halfway_runs_to_its_end_after_the_kill(site):
    here, other = site.places("app")
    site.sh(here, f"touch {FLAGS}/hang")
    assert move(site, "app", other) == 0
    assert_online_only_on(site, "app", other)
    assert site.journal("STOP-FORCED")


def test_stop_script_that_fails_again_after_the_kill_aborts_the_move(site):
    here, other = site.places("app")
    site.sh(here, f"touch {FLAGS}/refuse")
    assert move(site, "app", other) != 0
    assert_online_only_on(site, "app", here)


def test_move_during_the_start_of_a_transient_service_waits_and_runs_its_stop_method(site):
    here, other = site.places("setup")
    site.sh(here, f"sundog group offline setup && touch {FLAGS}/slow")
    site.sh(here, f"sundog group online setup --node {here} --no-wait")
    site.until("the start has added the address", lambda: list_hosts_with_address(site, "setup"))
    assert move(site, "setup", other) == 0
    assert_online_only_on(site, "setup", other)


def test_failed_start_of_a_transient_service_is_undone_by_its_stop_method(site):
    here, other = site.places("setup")
    site.sh(other, f"touch {FLAGS}/fail")
    try:
        assert move(site, "setup", other) != 0
        assert_online_only_on(site, "setup", here)
    finally:
        site.sh(here, "sundog group clear setup", check=False)


def test_move_ends_the_worker_that_an_earlier_run_of_a_service_has_left(site):
    here, other = site.places("child")
    assert "sleep 7004" in (processes := site.sh(here, "ps -e -o args")), processes
    assert move(site, "child", other) == 0
    assert not site.sh(here, "pgrep -f 'sleep [7]004'", check=False)
