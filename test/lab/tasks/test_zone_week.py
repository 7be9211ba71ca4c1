"""A zone host's first week, from `sundog init`. Except for a move, no command names a group or a resource."""

import json
import re
import subprocess

import pytest

from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

WWW = SiteZone("www.example.com", "sparse", "tank", 101)
WIKI = SiteZone("wiki", "lipkg", "tank", 102)
GIT = SiteZone("git", "lx", "tank", 103)
INIT = "sundog init --name hosting --link 10.0.0.0/24 --link 192.168.7.0/24 --vote-disk /dev/rdsk/c0t5d0s6"


def join(site, host):
    """Return the output of `invite` and of `join`."""
    with site.lab.popen("n1", ["sundog", "invite"], stdout=subprocess.PIPE, text=True) as invite:
        try:
            code = next(line for line in invite.stdout if re.fullmatch(r"    \w+( \w+){5}\n", line))
            joined = site.run(host, f"echo {code.strip()} | sundog join 10.0.0.1 --code-file - --yes")
            return invite.communicate(timeout=WITHIN_S)[0], joined
        finally:
            invite.kill()


def enable(site, hosts):
    for host in hosts:
        site.run(host, "svcadm enable -r sundog")
    site.until("the hosts have joined", lambda: all(site.status(one).get("lease_s") for one in hosts), WITHIN_S)


def list_zones(site, host="n1"):
    rows = json.loads(site.run(host, "sundog zone list --json"))["zones"]
    return {row["zone"]: (row["state"], row["node"]) for row in rows}


def until_listed(site, node, **states):
    wanted = {WWW.name: ("online", node), **{name: (state, node) for name, state in states.items()}}
    site.until(f"the zones are {wanted}", lambda: list_zones(site) == wanted, WITHIN_S)


def as_ann(site, command):
    line = f"setpriv --reuid ann --regid 10 --clear-groups sundog {command} 2>&1"
    done = site.lab.exec("n2", ["/bin/sh", "-c", line], check=False, timeout=WITHIN_S)
    return done.returncode, done.stdout


def list_configured(site, host):
    return set(site.run(host, "zoneadm list -c").split()) - {"global"}


def protect_and_add(site):
    site.create_pools("n1", ["tank"])
    site.install_and_boot("n1", [WWW, WIKI])
    site.run("n1", INIT)
    join(site, "n2")
    enable(site, ["n1", "n2"])
    before = site.list_running("n1")
    site.run("n1", f"sundog zone add {WWW.name} wiki --yes")
    site.install_and_boot("n1", [GIT])
    site.run("n2", "sundog zone add git --yes")
    until_listed(site, "n1", wiki="online", git="online")
    assert before.items() < site.list_running("n1").items()
    assert re.search(r"(?m)^wiki +online +n1 ", site.run("n2", "sundog status"))


def stop_and_start(site):
    site.run("n2", "sundog zone stop wiki --reason restore")
    assert "wiki" not in site.list_running("n1")
    until_listed(site, "n1", wiki="off", git="online")
    for command in ("zone list wiki", "status wiki", "explain wiki"):
        assert "restore" in site.run("n2", f"sundog {command}")
    site.run("n2", "sundog zone start wiki")
    assert "wiki" in site.run("n2", "sundog log --zone wiki")


def fail(site):
    def list_incidents(zone):
        return json.loads(site.run("n2", f"sundog incident list {zone} --json"))["incidents"]

    site.run("n1", "zoneadm -z git halt")
    site.until("git has had an incident", lambda: list_incidents("git"), WITHIN_S)
    until_listed(site, "n1", wiki="online", git="online")
    assert not list_incidents("wiki") and "git" in site.run("n2", "sundog incident show git")
    for command in ("log --zone {}", "explain {}"):
        own, neighbours = (site.run("n2", "sundog " + command.format(zone)) for zone in ("git", "wiki"))
        assert "restart" in own and "restart" not in neighbours


def delegate(site):
    for host in ("n1", "n2"):
        site.run(host, "useradd ann")
    site.run("n1", "sundog allow ann wiki")
    before = site.list_running("n1")
    assert as_ann(site, "zone restart wiki")[0] == 0
    after = site.list_running("n1")
    assert [name for name in before if before[name] != after[name]] == ["wiki"]
    listed = as_ann(site, "zone list")[1]
    assert "wiki" in listed and "git" not in listed and WWW.name not in listed
    for command in ("status", "health", "explain wiki", "log --zone wiki", "incident list wiki --planned"):
        code, said = as_ann(site, command)
        assert code == 0 and "git" not in said and WWW.name not in said, said
    assert "ann" in as_ann(site, "log --zone wiki")[1] and "no incidents" not in said
    assert as_ann(site, "zone stop git") == (1, as_ann(site, "zone stop gut")[1].replace("gut", "git"))
    site.run("n2", "sundog allow ann wiki --remove")
    assert as_ann(site, "zone restart wiki")[0] == 1


def change(site):
    before = site.list_running("n1")
    site.run("n1", "zonecfg -z wiki 'add attr; set name=owner; set type=string; set value=ann; end'")
    assert "is adopted" in site.run("n2", "sundog zone add wiki --yes")
    assert site.list_running("n1") == before


def remove(site):
    site.until("the standby has the zones", lambda: "git" in list_configured(site, "n2"), WITHIN_S)
    site.run("n1", "sundog allow ann git")
    before = site.list_running("n1")
    said = site.run("n2", "sundog zone remove git --yes 2>&1")
    assert "restart" not in said and "wiki" not in said
    del before["git"]
    assert site.list_running("n1") == before
    assert list_configured(site, "n2") == {WWW.name, "wiki"}
    site.run("n1", " && ".join(re.findall(r"(?m)^    (.*)", said)))
    assert list_configured(site, "n1") == {WWW.name, "wiki"}
    assert "tank/zones/git" not in site.run("n1", "zfs list -H -o name")
    for host in ("n1", "n2"):
        site.until("the right has ended", lambda host=host: "sundog.zone" not in site.run(host, "cat /etc/user_attr"))


def add_third_node(site):
    command = "sundog zone add --standby n3"
    assert all(command in output for output in join(site, "n3"))
    enable(site, ["n3"])
    assert command in site.run("n2", "sundog status")
    site.run("n3", f"{command} --yes")
    assert command not in site.run("n3", "sundog status")
    site.run("n1", "sundog group move tank --node n3")
    until_listed(site, "n3", wiki="online")
    site.until_answering([WWW, WIKI])
    assert "ann" in site.run("n3", "zonecfg -z wiki export")
    assert "from n1 to n3" in site.run("n2", "sundog timeline wiki")


def test_a_week_needs_only_the_names_of_the_zones():
    with boot_zone_hosts(hosts=("n1", "n2", "n3")) as site:
        for day in (protect_and_add, stop_and_start, fail, delegate, change, remove, add_third_node):
            day(site)


def test_the_last_zone_leaves_the_other_data_of_its_pool_in_service():
    with boot_zone_hosts(hosts=("n1", "n2")) as site:
        site.create_pools("n1", ["tank"])
        site.run("n1", "zfs create -o sharenfs=on tank/home && echo kept > /tank/home/file")
        site.install_and_boot("n1", [WIKI])
        site.run("n1", INIT)
        join(site, "n2")
        enable(site, ["n1", "n2"])
        site.run("n1", "sundog zone add wiki --yes")
        site.until("the zone is online", lambda: list_zones(site) == {"wiki": ("online", "n1")}, WITHIN_S)
        said = site.run("n2", "sundog zone remove wiki --yes 2>&1")
        assert "imported at boot again" in said and "zpool import" not in said, said
        assert not site.list_running("n1") and site.run("n1", "cat /tank/home/file").strip() == "kept"
        assert "/tank/home" in site.run("n1", "share")
