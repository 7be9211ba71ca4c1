"""A host with eight zones on two pools is protected, moved, failed over, extended and released again."""

import json
import re
import subprocess
import time
from contextlib import ExitStack, contextmanager

import pytest

from lab.tasks.test_leave import remove_sundog
from lab.zone_host import WITHIN_S, SiteZone, boot_zone_hosts

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

TANK = [
    SiteZone("www.example.com", "sparse", "tank", 101),
    SiteZone("Wiki", "lipkg", "tank", 102),
    SiteZone("3f2a9c1e-77b4-4c1d-9a55-0d6e8b1f4a20", "lx", "tank", 103),
    SiteZone("1012--vm.example.net", "bhyve", "tank", 104),
]
FAST = [
    SiteZone("m" * 63, "sparse", "fast", 105),
    SiteZone("data", "lipkg", "fast", 106, link="net0"),
    SiteZone("git", "lx", "fast", 107),
    SiteZone("1", "bhyve", "fast", 108),
]
LATER = [SiteZone("www-example-com", "lx", "tank", 109), SiteZone("archive", "lx", "slow", 111)]
HALTED = SiteZone("retired", "lx", "tank", 110)


@contextmanager
def undisturbed(site, host, zones):
    """Fail if one of the zones loses a ping of the client, or is booted again."""
    before = site.list_running(host)
    with ExitStack() as stack:
        pings = {}
        for zone in zones:
            command = ["ping", "-n", "-D", "-O", "-i", "0.4", zone.address]
            pings[zone] = stack.enter_context(site.lab.popen("client", command, stdout=subprocess.PIPE, text=True))
            stack.callback(pings[zone].terminate)
            assert pings[zone].stdout.readline()
        yield
        ended_at = time.time()
        for zone, ping in pings.items():
            answered = []
            for line in ping.stdout:
                answered += map(int, re.findall(r"bytes from .* icmp_seq=(\d+)", line))
                if float(line[1:].partition("]")[0]) > ended_at + 1:
                    break
            assert answered and sorted(set(answered)) == list(range(1, max(answered) + 1)), zone.name
    after = site.list_running(host)
    assert [after.get(zone.name) for zone in zones] == [before[zone.name] for zone in zones]


def until_serving(site, host, group, zones):
    def is_serving():
        found = site.status(host).get("groups", {}).get(group, {})
        checks = [check["state"] for check in found.get("monitors", {}).values()]
        return (found.get("state"), found.get("owner")) == ("online", host) and set(checks) == {"good"}

    site.until(f"{group} serves on {host}", is_serving, WITHIN_S)
    assert {zone.name for zone in zones} <= site.list_running(host).keys()
    site.until_answering(zones)


def add(site, pool, options=""):
    return json.loads(site.run("n1", f"sundog group add {pool} --pool {pool} {options} --yes --json"))


def as_ann(site, command):
    line = f"setpriv --reuid ann --regid 10 --clear-groups sundog {command} --json"
    return json.loads(site.lab.exec("n1", ["/bin/sh", "-c", line], check=False, timeout=WITHIN_S).stdout)["ok"]


def test_clients_notice_only_the_switchover_and_the_power_cut():
    with boot_zone_hosts() as site:
        site.create_pools("n1", ["tank", "fast", "slow"])
        site.install_and_boot("n1", TANK + FAST)
        site.install("n1", HALTED)
        site.start_cluster(timeout_s=10)

        with undisturbed(site, "n1", TANK + FAST):
            for pool, zones in (("tank", TANK), ("fast", FAST)):
                added = add(site, pool)
                assert sorted(added["zones"]) == sorted(zone.name for zone in zones)
                targets = [one["targets"] for one in added["definition"]["monitors"].values() if one["type"] == "ping"]
                assert sorted(targets) == [[zone.address] for zone in zones]
                until_serving(site, "n1", pool, zones)
            # A real zonecfg writes this line for `add admin`.
            site.run("n1", "useradd ann && sed -i '1i ann::::auths=solaris.zone.manage/Wiki' /etc/user_attr")
            assert as_ann(site, "resource suspend tank.Wiki --for 1h --reason patch")
            assert as_ann(site, "resource resume tank.Wiki")
            assert not as_ann(site, "resource restart tank.www-example-com")
            assert not as_ann(site, "group move tank")

        with undisturbed(site, "n1", FAST):
            site.run("n1", "sundog group move tank --node n2")
            until_serving(site, "n2", "tank", TANK)

        with undisturbed(site, "n1", FAST):
            site.run("n2", "sync")
            site.lab.kill("n2")
            until_serving(site, "n1", "tank", TANK)
        site.lab.boot("n2")
        site.lab.wait_booted("n2", WITHIN_S)
        site.until_joined()
        site.until_fit("n2", "n1", WITHIN_S)

        everything = [*TANK, *FAST, *LATER]
        site.install_and_boot("n1", LATER)
        with undisturbed(site, "n1", everything):
            added = add(site, "tank", "--pool slow")
            assert (added["extended"], added["zones"]) == (True, [zone.name for zone in LATER])
            until_serving(site, "n1", "tank", TANK + LATER)
            assert "# upper shelf" in site.run("n2", "sundog export")
            for group in ("tank", "fast"):
                site.run("n1", f"sundog group remove {group} --keep-running --yes")
            remove_sundog(site)

        first_boot = site.lab.pid("n1")
        site.sh("n1", "init 6", check=False)
        site.until("n1 has rebooted", lambda: site.lab.init_pids().get("n1", first_boot) != first_boot, WITHIN_S)
        site.lab.wait_booted("n1", WITHIN_S)
        site.until_answering(everything)
        names = {zone.name for zone in everything}
        site.until("all zones, and no other, run", lambda: site.list_running("n1").keys() == names, WITHIN_S)
        assert not site.list_running("n2")
