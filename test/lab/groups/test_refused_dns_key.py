"""The name server has a new key. A switchover is refused, a takeover succeeds, and the advice repairs both."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from lab.example_hosts import install_cluster
from lab.groups.test_iscsi_and_name import KEY, NAME, NAMED, SERVER, WITHIN_S, ZONE, SlowPollingSite, resolve
from lab.site import Site
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

ADDRESSES = {"n1": "10.0.0.1", "n2": "10.0.0.2"}
ADVICE = re.compile(r"'(sundog secret set [^']+)'")
SERVE = "/usr/bin/socat -U TCP-LISTEN:7,fork,reuseaddr SYSTEM:'echo $SUNDOG_SITE'"
RESOURCES = {
    "name": {"type": "hostname", "name": NAME, "server": SERVER, "key_file": KEY},
    "app": {"type": "exec", "start": SERVE, "background": True, "needs": ["name"]},
}
CLUSTER = {
    "cluster": "shop",
    "timing": {"timeout": "10s"},
    "nodes": {
        "n1": {"addresses": [ADDRESSES["n1"]], "site": "east"},
        "n2": {"addresses": [ADDRESSES["n2"]], "site": "west", "votes": 0},
    },
    "links": {"lan": {"type": "lan", "network": "10.0.0.0/24"}},
    "groups": {"web": {"nodes": list(ADDRESSES), "resources": RESOURCES}},
}


def create_key(folder: Path) -> str:
    key = subprocess.check_output(["/usr/sbin/tsig-keygen", "shop"], text=True)
    (folder / "dns.key").write_text(key)
    return key


@contextmanager
def name_server(lab: Lab, folder: Path) -> Iterator[None]:
    with lab.popen("dns", ["/usr/sbin/named", "-g", "-4", "-n", "1", "-c", f"{folder}/named.conf"]) as named:
        try:
            yield
        finally:
            named.kill()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    create_key(tmp_path)
    (tmp_path / "named.conf").write_text(NAMED.format(folder=tmp_path, server=SERVER, name=NAME))
    (tmp_path / "zone").write_text(ZONE)
    plan = {
        "lab": f"key{os.getpid() % 100000}",
        "networks": {"lan": {"subnet": "10.0.0.0/24"}},
        "nodes": {node: {"addresses": {"lan": f"{address}/24"}} for node, address in ADDRESSES.items()},
        "clients": {"dns": {"addresses": {"lan": f"{SERVER}/24"}}},
        "files": {KEY: {"from": "dns.key", "mode": "0600"}},
    }
    (tmp_path / "lab.yaml").write_text(json.dumps(plan))
    with Lab.up(tmp_path / "lab.yaml") as lab:
        made = SlowPollingSite(lab, tuple(ADDRESSES), "web")
        install_cluster(made, CLUSTER)
        yield made


def find_advice(site: Site) -> list[str]:
    return ADVICE.findall(site.sh("n2", "sleep 5; sundog health --json || :"))


def follow_advice(site: Site, node: str, advice: str, key: str) -> None:
    line = "cat > /tmp/new.key && " + advice.replace("FILE", "/tmp/new.key")
    site.lab.exec(node, ["/bin/sh", "-c", line], input=key, timeout=WITHIN_S)


def test_refused_key_is_reported_and_keeps_no_group_down(site: Site, tmp_path: Path, capfd) -> None:
    with name_server(site.lab, tmp_path):
        site.start()
        site.until("the name leads to n1", lambda: resolve(site, NAME) == ADDRESSES["n1"], WITHIN_S)
        changes = (tmp_path / "zone.jnl").read_bytes()
        capfd.readouterr()
        accepted = re.compile(r"10\.0\.0\.2#\d+/key shop: updating zone")
        site.until("n2 has proved its key", lambda: accepted.search(capfd.readouterr().err), WITHIN_S)
        assert resolve(site, NAME) == ADDRESSES["n1"] and not find_advice(site)
        assert (tmp_path / "zone.jnl").read_bytes() == changes

    key = create_key(tmp_path)
    with name_server(site.lab, tmp_path):
        advice = site.until("the standby warns", lambda: find_advice(site), WITHIN_S)[0]
        site.lab.kill("n1")
        site.until("n2 has no leader", lambda: not site.status("n2").get("leader"), WITHIN_S)
        site.lab.exec("n2", ["sundog", "site", "takeover", "west", "--yes"], timeout=300)
        assert site.owner("n2") == "n2"
        site.until("the new owner gives the same advice", lambda: advice in find_advice(site), WITHIN_S)

        follow_advice(site, "n2", advice, key)
        site.until("the name leads to n2", lambda: resolve(site, NAME) == ADDRESSES["n2"], WITHIN_S)
        assert site.sh("dns", f"socat -u TCP:{ADDRESSES['n2']}:7,connect-timeout=5 -") == "west\n"
        site.until("the warning has ended", lambda: not find_advice(site), WITHIN_S)


def test_switchover_is_refused_before_anything_stops(site: Site, tmp_path: Path) -> None:
    def list_server_processes() -> str:
        return site.sh("n1", "svcs -Hp -o state web,app")

    with name_server(site.lab, tmp_path):
        site.start()
        site.until("the name leads to n1", lambda: resolve(site, NAME) == ADDRESSES["n1"], WITHIN_S)
        site.until_owner("n2", "n1")
        site.until("n2 is ready", lambda: json.loads(site.sh("n1", "sundog preflight --json || :"))["ok"], WITHIN_S)
    processes = list_server_processes()
    assert "socat" in processes

    key = create_key(tmp_path)
    with name_server(site.lab, tmp_path):
        site.until("the name server answers", lambda: resolve(site, NAME) == ADDRESSES["n1"], WITHIN_S)
        # The real move comes first, so that it cannot rely on the check of a dry run.
        for line in (
            "group move web --node n2",
            "group move web --node n2 --dry-run",
            "site switchover west --yes",
            "preflight",
        ):
            refused = site.lab.exec("n1", ["sundog", *line.split()], check=False, timeout=WITHIN_S)
            output = refused.stdout + refused.stderr
            advice = ADVICE.findall(output)
            assert refused.returncode == 1 and len(advice) == 1, (line, output)
            assert list_server_processes() == processes, line

        follow_advice(site, "n1", advice[0], key)
        site.sh("n1", "sundog group move web --node n2")
        site.until("the name leads to n2", lambda: resolve(site, NAME) == ADDRESSES["n2"], WITHIN_S)
        assert site.sh("dns", f"socat -u TCP:{ADDRESSES['n2']}:7,connect-timeout=5 -") == "west\n"


def test_changed_name_is_corrected_without_a_restart(site: Site, tmp_path: Path) -> None:
    with name_server(site.lab, tmp_path):
        site.start()
        site.until_owner("n2", "n1")
        site.until("the name leads to n1", lambda: resolve(site, NAME) == ADDRESSES["n1"], WITHIN_S)
        processes = site.sh("n1", "svcs -Hp -o state web,app")
        update = f"server {SERVER}\nupdate delete {NAME} A\nupdate add {NAME} 30 A {ADDRESSES['n2']}\nsend\n"
        for _ in range(2):  # a pending update of the start could explain the first correction
            site.lab.exec("n2", ["nsupdate", "-k", KEY], input=update, timeout=WITHIN_S)
            site.until("the name is back", lambda: resolve(site, NAME) == ADDRESSES["n1"], WITHIN_S)
        assert "socat" in processes and site.sh("n1", "svcs -Hp -o state web,app") == processes
