"""Zone commands on an illumos and a Solaris host: states, networks, terminals, brands and autoboot.

These tests supplement the cases of test/conformance/zones.
"""

import os
import re
import signal
import subprocess
from collections.abc import Iterator

import pytest

from lab.machines.test_down import traces
from lab.shared_pool import CONFIGURE, SERVICE, Hosts, build, service_state
from lab.solaris.terminal import Terminal
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("lab-zones")]


@pytest.fixture(scope="module")
def hosts() -> Iterator[Hosts]:
    plan = {
        "lab": f"zc{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.78.0.0/24"}},
        "disks": {"c0t1d0s0": {"size": "96M"}, "c0t2d0s0": {"size": "96M"}},
        "nodes": {
            "n1": {"addresses": {"public": "10.78.0.1/24"}},
            "n2": {"addresses": {"public": "10.78.0.2/24"}, "platform": "solaris11.4"},
        },
        "clients": {"client": {"addresses": {"public": "10.78.0.200/24"}}},
    }
    with Lab.up(plan) as lab:
        found = Hosts(lab)
        for node, disk in (("n1", "c0t1d0s0"), ("n2", "c0t2d0s0")):
            lab.wait_booted(node)
            found.sh(node, f"zpool create tank /dev/dsk/{disk}")  # in the cache file: there after a boot
        found.sh("n1", "zonecfg -z web 'create -b; set zonepath=/tank/web'")
        found.sh("n1", "zoneadm -z web install")
        lab.exec("n1", ["tee", "/tank/web/root/var/svc/manifest/site/page.xml"], input=SERVICE)
        yield found


@pytest.fixture(autouse=True)
def halted(hosts: Hosts) -> Iterator[None]:
    yield
    if state(hosts, "web") not in ("installed", "incomplete"):
        hosts.sh("n1", "zoneadm -z web halt")


def state(hosts: Hosts, zone: str, node: str = "n1") -> str:
    return hosts.sh(node, f"zoneadm -z {zone} list -p").split(":")[2]


def answers(hosts: Hosts, where: str, address: str) -> bool:
    return hosts.lab.exec(where, ["ping", "-q", "-c", "1", "-w", "1", address], check=False).returncode == 0


# --- states


def test_a_zone_that_is_ready_is_neither_rebooted_nor_entered_nor_detached(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web ready")
    assert state(hosts, "web") == "ready"
    assert hosts.lab.exec("n1", ["zoneadm", "-z", "web", "ready"]).stderr == "zone 'web': zone is already ready\n"
    assert hosts.fails("n1", "zoneadm -z web reboot") == (
        "zone 'web': reboot operation is invalid for zones in state 'ready'"
    )
    assert hosts.fails("n1", "zlogin web true") == "zlogin: login allowed only to running zones (web is 'ready')."
    assert hosts.fails("n1", "zoneadm -z web detach") == (
        "zoneadm: zone 'web': detach operation is invalid for ready zones."
    )


def test_running_zone_keeps_its_pool_busy_and_is_down_while_zoneadmd_is_stopped(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web boot")
    mounted = hosts.sh("n1", "zfs mount")
    assert hosts.fails("n1", "zpool export tank") == (
        "cannot unmount '/tank/web/root': Device busy\ncannot export 'tank': pool is busy"
    )
    assert hosts.sh("n1", "zfs mount") == mounted
    _, init, daemon, _ = hosts.sh("n1", "cat /var/run/zones/web").split()
    hosts.sh("n1", f"kill -STOP {daemon}; kill -9 {init}")
    hosts.until(lambda: state(hosts, "web") == "down", "the zone's end")
    assert hosts.fails("n1", "zoneadm -z web uninstall -F") == (
        "zoneadm: zone 'web': uninstall operation is invalid for down zones."
    )
    hosts.sh("n1", f"kill -CONT {daemon}")
    hosts.until(lambda: state(hosts, "web") == "installed", "its daemon")


def test_zone_with_an_unreaped_process_stays_shutting_down(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web boot")
    inside = hosts.lab.popen("n1", ["zlogin", "-S", "web", "echo there; sleep 1000"], stdout=subprocess.PIPE)
    assert inside.stdout is not None
    assert inside.stdout.readline() == b"there\n"
    parent = hosts.sh("n1", "pgrep -f '^/usr/bin/python3 -IS /usr/sbin/zlogin -S web'")
    hosts.sh("n1", f"kill -STOP {parent}")  # a stopped parent does not reap its child
    halt = hosts.lab.popen("n1", ["zoneadm", "-z", "web", "halt"])
    try:
        hosts.until(lambda: state(hosts, "web") == "shutting_down", "the state shutting_down")
        assert hosts.fails("n1", "zoneadm -z web detach") == (
            "zoneadm: zone 'web': detach operation is invalid for shutting_down zones."
        )
        assert halt.poll() is None
    finally:
        hosts.sh("n1", f"kill -CONT {parent}")
        inside.send_signal(signal.SIGCONT)  # nsenter(1) stops with what it has started
        inside.wait(20)
        inside.stdout.close()
    assert halt.wait(20) == 0
    assert state(hosts, "web") == "installed"


def test_an_incomplete_zone_can_only_be_uninstalled_or_updated_by_attach(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web mark incomplete")
    assert hosts.fails("n1", "zoneadm -z web boot") == "zoneadm: zone 'web': must be installed before boot."
    for verb in ("install", "attach", "verify"):
        assert hosts.fails("n1", f"zoneadm -z web {verb}") == (
            "zoneadm: zone 'web': zone is incomplete; uninstall required."
        )
    hosts.sh("n1", "zoneadm -z web attach -U")
    assert state(hosts, "web") == "installed"


def test_misuse_is_refused(hosts: Hosts) -> None:
    assert hosts.fails("n1", "zoneadm -u x list") == "zoneadm: illegal UUID value specified"
    for line in ("zlogin -C -S web", "zoneadm -z web halt now"):
        assert hosts.lab.exec("n1", ["sh", "-c", line], check=False).returncode == 2, line


# --- attach and detach


def test_a_zone_whose_packages_lag_behind_is_attached_with_an_update(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web detach && echo older > /tank/web/root/etc/release")
    hosts.fails("n1", "zoneadm -z web attach")
    log = hosts.sh("n1", "cat /var/tmp/web.attach_log.*")
    assert "Packages in zone web are out of sync with the global zone. To proceed, retry with the -u flag." in log
    hosts.sh("n1", "zoneadm -z web attach -u")
    assert hosts.sh("n1", "cat /tank/web/root/etc/release") == hosts.sh("n1", "uname -v")


def test_a_zone_is_not_detached_while_something_is_mounted_below_it(hosts: Hosts) -> None:
    hosts.sh("n1", "mkdir -p /tank/web/root/more && mount -F tmpfs swap /tank/web/root/more")
    assert hosts.fails("n1", "zoneadm -z web detach").startswith(
        "cannot unmount '/tank/web/root': Device busy\nERROR: Failed to configure dataset"
    )
    hosts.sh("n1", "umount /tank/web/root/more && rmdir /tank/web/root/more")
    assert state(hosts, "web") == "installed"


def test_attach_n_requires_the_manifest_of_detach_n(hosts: Hosts) -> None:
    assert hosts.fails("n1", "zoneadm -z web attach -n /etc/passwd").endswith("/etc/passwd is not an XML file")


def test_a_zone_is_cloned_moved_and_uninstalled(hosts: Hosts) -> None:
    hosts.sh("n1", "zonecfg -z two 'create -t web; set zonepath=/tank/two'")
    assert "Instead of copying, a ZFS clone has been created" in hosts.sh("n1", "zoneadm -z two clone web")
    hosts.sh("n1", "zoneadm -z two move /tank/three")
    assert hosts.sh("n1", "zoneadm -z two list -p").split(":")[2:4] == ["installed", "/tank/three"]
    assert hosts.fails("n1", "zoneadm -z two uninstall") == (
        "zoneadm: zone 'two': Input not from terminal and -F not specified: uninstall not done."
    )
    hosts.sh("n1", "zoneadm -z two boot && zoneadm -z two halt")
    hosts.sh("n1", "zoneadm -z two uninstall -F && zonecfg -z two delete -F")
    assert "two" not in hosts.sh("n1", "zoneadm list -c")


# --- zlogin


def test_zlogin_runs_commands_and_tilde_dot_ends_a_session(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web boot")
    hosts.sh("n1", "zlogin web 'echo ann:x:4711:1::/var/ann:/bin/sh >>/etc/passwd; echo Welcome >/etc/motd'")
    assert hosts.sh("n1", "zlogin -l ann web 'id -un' 2>&1 || true").endswith("su: No directory!")
    assert hosts.sh("n1", "zlogin web mkdir /var/ann; zlogin -l ann web 'id -un'").split() == ["Welcome", "ann"]
    assert hosts.sh("n1", "zlogin -S web 'id -un; echo $HOME'").split() == ["root", "/"]
    assert hosts.sh("n1", "echo given | zlogin -n web cat") == ""
    assert hosts.fails("n1", "zlogin web 'zoneadm -z web halt'") == (
        "zoneadm: zone 'web': use halt(8) to halt this zone."
    )
    user = Terminal(hosts.lab, "zlogin", "web")
    user.until(r"\[Connected to zone 'web' pts/\d+\][\s\S]*# ")
    user.type("tty; echo at $(zonename)\n")
    assert "/dev/pts/" in user.until(r"at web\r\n[\s\S]*# ")
    user.type("~.")
    user.until(r"~\.\r\n\[Connection to zone 'web' pts/\d+ closed\]")
    assert user.end() == 0


def test_the_console_of_a_zone_asks_for_a_login_and_shows_what_zoneadmd_does(hosts: Hosts) -> None:
    user = Terminal(hosts.lab, "zlogin", "-C", "web")
    user.until(r"\[Connected to zone 'web' console\]")
    hosts.sh("n1", "zoneadm -z web boot")
    user.until(r"\[NOTICE: Zone booting up\][\s\S]*web console login: ")
    second = Terminal(hosts.lab, "zlogin", "-C", "web")
    second.until(r"zlogin: Console is already in use by process ID \d+\.")
    assert second.end() == 1
    user.type("root\r")
    user.until("# ")
    user.type("echo at $(tty)\r")
    user.until(r"at /dev/console\r\n[\s\S]*# ")
    user.type("exit\r")
    user.until("web console login: ")
    hosts.sh("n1", "zoneadm -z web halt")
    user.until(r"\[NOTICE: Zone halted\]")
    user.type("~.")
    user.until(r"\[Connection to zone 'web' console closed\]")
    assert user.end() == 0


def test_zonecfg_is_interactive_on_a_terminal(hosts: Hosts) -> None:
    user = Terminal(hosts.lab, "zonecfg", "-z", "talk")
    user.until("talk: No such zone configured\r\nUse 'create' to begin configuring a new zone.\r\nzonecfg:talk> ")
    for line, answer in (
        ("create", "zonecfg:talk> "),
        ("add fs", "zonecfg:talk:fs> "),
        ("cancel", "zonecfg:talk> "),
        ("set zonepath=/tank/talk", "zonecfg:talk> "),
        ("verify; commit", "zonecfg:talk> "),
        ("delete", r"Are you sure you want to delete zone talk \(y/\[n\]\)\? "),
        ("y", "zonecfg:talk> "),
    ):
        user.type(line + "\n")
        user.until(answer)
    user.type("exit\n")
    assert user.end() == 0
    assert "talk" not in hosts.sh("n1", "zoneadm list -c")


# --- networks and brands


def test_an_exclusive_zone_has_the_vnic_that_it_was_given_until_it_ends(hosts: Hosts) -> None:
    hosts.sh("n1", "dladm create-vnic -l net0 vnic1")
    hosts.sh(
        "n1",
        "zonecfg -z web 'set ip-type=exclusive; add net; set physical=vnic1; set allowed-address=10.78.0.50/24; end'",
    )
    try:
        for _ in range(2):
            hosts.sh("n1", "zoneadm -z web boot")
            assert "vnic1" in hosts.sh("n1", "dladm show-link -p -o link")
            assert "vnic1" in hosts.sh("n1", "zlogin web 'dladm show-link -p -o link'")
            assert "10.78.0.50/24" in hosts.sh("n1", "zlogin web 'ipadm show-addr -p -o addr'")
            assert hosts.sh("n1", "zoneadm list -p").splitlines()[1].endswith(":excl")
            hosts.until(lambda: answers(hosts, "client", "10.78.0.50"), "the zone's address")
            hosts.sh("n1", "zlogin web 'ipadm create-addr -t -T static -a 10.78.0.51/24 vnic1/more'")
            hosts.until(lambda: answers(hosts, "client", "10.78.0.51"), "the zone's own address")
            hosts.sh("n1", "zoneadm -z web halt")
            assert "vnic1" in hosts.sh("n1", "dladm show-link -p -o link")
    finally:
        hosts.sh("n1", "zonecfg -z web 'remove net; set ip-type=shared'")


def test_a_solaris_zone_has_an_instance_and_an_automatic_interface_with_an_address_that_it_keeps(hosts: Hosts) -> None:
    hosts.sh(
        "n2", "zonecfg -z auto 'create; set zonepath=/tank/auto; select anet; set allowed-address=10.78.0.60/24; end'"
    )
    hosts.sh("n2", "zoneadm -z auto install && zoneadm -z auto boot")
    hosts.until(lambda: answers(hosts, "client", "10.78.0.60"), "the zone's address")
    before = hosts.sh("n2", "zlogin auto 'cat /sys/class/net/net0/address 2>/dev/null; ip link show net0'")
    assert "net0/v4" in hosts.sh("n2", "zlogin auto 'ipadm show-addr -p -o addrobj'")
    hosts.sh("n2", "zoneadm -z auto reboot")
    after = hosts.sh("n2", "zlogin auto 'cat /sys/class/net/net0/address 2>/dev/null; ip link show net0'")
    assert mac(before) == mac(after) != ""
    hosts.sh("n2", "zoneadm -z auto halt")
    instance = "svcs -Ho state svc:/system/zones/zone:auto"
    assert hosts.sh("n2", instance) == "disabled"
    assert not answers(hosts, "client", "10.78.0.60")
    assert hosts.sh("n2", "dladm show-link -p -o link") == "net0"
    hosts.sh("n2", "zoneadm -z auto uninstall -F && zonecfg -z auto delete -F")
    hosts.fails("n2", instance)


def mac(text: str) -> str:
    found: list[str] = re.findall(r"02:08:20:[0-9a-f:]{8}", text)
    return found[0] if found else ""


@pytest.mark.parametrize("brand, process", [("lx", "init"), ("bhyve", "bhyve")])
def test_lx_and_bhyve_zones_run_a_placeholder_process(hosts: Hosts, brand: str, process: str) -> None:
    hosts.sh("n1", f"zonecfg -z guest 'create -b; set brand={brand}; set zonepath=/tank/guest'")
    hosts.sh("n1", "zoneadm -z guest install && zoneadm -z guest boot")
    assert hosts.sh("n1", "zlogin -S guest 'ps -p 1 -o args='").startswith(process)
    hosts.sh("n1", "zoneadm -z guest shutdown")
    assert state(hosts, "guest") == "installed"
    hosts.sh("n1", "zoneadm -z guest uninstall -F && zonecfg -z guest delete -F")


def test_the_configuration_that_one_host_exports_makes_the_zone_on_another(hosts: Hosts) -> None:
    hosts.sh(
        "n1",
        "zonecfg -z copy 'create -b; set zonepath=/tank/copy; set brand=sparse; add attr; set name=owner; "
        'set type=string; set value="the shop; ours"; end\'',
    )
    text = hosts.sh("n1", "zonecfg -z copy export")
    hosts.lab.exec("n1", ["zonecfg", "-z", "copy2", "-f", "-"], input=text + "\n")
    assert hosts.sh("n1", "zonecfg -z copy2 export") == text
    hosts.sh("n1", "zonecfg -z copy delete -F; zonecfg -z copy2 delete -F")


# --- autoboot


def test_the_zones_service_boots_zones_with_autoboot_with_the_host_and_shuts_them_down_in_order(hosts: Hosts) -> None:
    def service_is(name: str, wanted: str, zone: str = "") -> None:
        hosts.until(lambda: service_state(hosts.lab, "n1", name, zone) == wanted, f"{name} to be {wanted}")

    hosts.sh("n1", "zonecfg -z web set autoboot=true && rm -f /tank/web/root/root/stopped && svcadm enable zones")
    service_is("zones", "online")
    hosts.lab.kill("n1")
    hosts.lab.boot("n1")
    service_is("zones", "online")
    assert state(hosts, "web") == "running"
    service_is("site/page", "online", "web")
    # The zone's services can be managed from the global zone.
    hosts.sh("n1", "svcadm -z web disable site/page")
    service_is("site/page", "disabled", "web")
    hosts.sh("n1", "rm /tank/web/root/root/stopped && svcadm -z web enable site/page")
    service_is("site/page", "online", "web")
    hosts.sh("n1", "svcadm disable zones; zonecfg -z web set autoboot=false")
    service_is("zones", "disabled")
    assert state(hosts, "web") == "installed"
    assert "stopped" in hosts.sh("n1", "ls /tank/web/root/root")


def test_down_leaves_nothing_of_hosts_that_were_frozen_or_cut_with_their_zones_running(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    lab = build(tmp_path_factory.mktemp("down"), "zd")
    try:
        for node in ("n1", "n2"):
            lab.exec(node, ["sh", "-c", "mkdir -p /zones && dladm create-vnic -l net0 vnic1"])
            lab.exec(
                node,
                [
                    "zonecfg",
                    "-z",
                    "own",
                    "create -b; set zonepath=/zones/own; set ip-type=exclusive; add net; set physical=vnic1; end",
                ],
            )
            lab.exec(node, ["zonecfg", "-z", "shared", f"{CONFIGURE.replace('/shop/web1', '/zones/shared')}"])
            for zone in ("own", "shared") if node == "n1" else ("own",):
                lab.exec(node, ["sh", "-c", f"zoneadm -z {zone} install && zoneadm -z {zone} boot"])
        lab.freeze("n1")
        lab.kill("n2")
    finally:
        lab.down()
    assert traces(lab.spec.lab) == []
