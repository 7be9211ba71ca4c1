"""Follows README.md and the tutorial verbatim on two bare hosts, from pkg/build to a power cut and an upgrade."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from lab import checkout
from lab.checkout import CHECKOUT
from lab.site import Site
from lab.terminal import CODE, Step, Terminal
from sundog.kinds import ALERTS
from sundog.version import VERSION
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

README = (checkout.TOP / "README.md").read_text(encoding="utf-8")
TUTORIAL = (checkout.TOP / "docs/guide/first-cluster.md").read_text(encoding="utf-8")
FAILOVER = (checkout.TOP / "docs/guide/first-failover.md").read_text(encoding="utf-8")
ZONE = (checkout.TOP / "docs/reference/resources/zone.md").read_text(encoding="utf-8")
INSTALL = (checkout.TOP / "docs/guide/install.md").read_text(encoding="utf-8")
UPGRADE = (checkout.TOP / "docs/upgrade.md").read_text(encoding="utf-8")
HOSTS = ("n1", "n2")
WITHIN_S = 120
#: The operator's answers, in the form that `Terminal` reads.
ANSWERS = """Name of the cluster: shop
  10.0.0.0/24 (net0, 10.0.0.1) [Y/n]: y
  192.168.7.0/24 (net1, 192.168.7.1) [Y/n]: y
Quorum disk that all nodes can reach, or '-' for none: /dev/rdsk/c0t5d0s6
Code: \n\
Cluster shop consists of n1. Add this host as n2, at 10.0.0.2, 192.168.7.2? [y/N]: y
No zone is stopped. Add group web? [y/N]: y"""
#: The package carries the manual, which the console serves.
MANUAL = ("docs", "mkdocs.yml", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")
#: The later version gives the type zpool a parameter, which its start method writes to a file.
NEW_PARAMETER = """
_start = start


class Params(NamedTuple):
    pool: Annotated[PoolName, "the pool"]
    label: Annotated[Optional[PoolName], "a name to write down", "none"] = None


def start(host, p, permit):
    _start(host, p, permit)
    with open("/var/tmp/label", "w") as file:
        file.write(f"label {p.label}")
"""
#: An upgrade lengthens only leases that are shorter than those of a new cluster.
INIT_WITH_SHORT_LEASE = "sundog init --timeout 2s"
#: The later version's coordinator takes longer to start than that lease, as on a slow or busy host.
SLOW_START = "import time; time.sleep(2.5); gc.disable()"


def blocks(page: str, heading: str) -> list[str]:
    section = page.partition(f"## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", section)


def commands(block: str) -> Iterator[tuple[str, str]]:
    """Yield each command with the host that its comment names, by default n1."""
    for line in block.splitlines():
        named = re.search(r"# on (n\d|each host)", line)
        hosts = HOSTS if named and named[1] == "each host" else [named[1] if named else "n1"]
        yield from ((host, line) for host in hosts)


def drop_output(session: str) -> str:
    """Return the commands of a session with prompts, in the form that `commands` reads."""
    typed = re.findall(r"(?m)^(n\d|n1,n2)# (.*)", session)
    return "".join(f"{line}  # on {'each host' if ',' in hosts else hosts}\n" for hosts, line in typed)


def describe_lab() -> dict:
    return {
        "lab": f"readme{os.getpid() % 100000}",
        "preinstalled": False,
        "networks": {"public": {"subnet": "10.0.0.0/24"}, "private": {"subnet": "192.168.7.0/24"}},
        "disks": {"c0t1d0s0": {"size": "128M"}, "c0t5d0s6": {"size": "8M"}},
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24"}}},
        "nodes": {
            name: {"addresses": {"public": f"10.0.0.{number}/24", "private": f"192.168.7.{number}/24"}}
            for number, name in enumerate(HOSTS, 1)
        },
    }


@pytest.fixture
def site() -> Iterator[Site]:
    with Lab.up(describe_lab()) as lab:
        for host in HOSTS:
            lab.wait_booted(host, 60)
        yield Site(lab, HOSTS, "web")


def run(site: Site, host: str, line: str) -> str:
    return site.lab.exec(host, ["/bin/sh", "-c", line], timeout=WITHIN_S).stdout


def follow(site: Site, block: str) -> None:
    for host, line in commands(block):
        run(site, host, line)


def write(site: Site, host: str, path: str, text: str) -> None:
    site.lab.exec(host, ["/bin/sh", "-c", f"cat > {path}"], input=text)


def build(site: Site, line: str) -> str:
    """Build the package on n1, and copy it to each host. Return its path on the hosts."""
    built = re.search(r"on a host: pkg install -I -g (\S+) sundog", run(site, "n1", f"cd {CHECKOUT}; {line}"))[1]
    path = f"/var/tmp/{Path(built).name}"
    for host in HOSTS:
        shutil.copyfile(f"/proc/{site.lab.pid('n1')}/root{built}", f"/proc/{site.lab.pid(host)}/root{path}")
    return path


def with_package(line: str, path: str) -> str:
    return re.sub(r"/path/to/sundog-\w+\.p5p", path, line)


def install(site: Site, block: str) -> str:
    """Run the installation commands. Return the command that builds the package."""
    (_, build_line), *rest = commands(block)
    package = build(site, build_line)
    type_commands(site, [(host, with_package(line, package)) for host, line in rest])
    return build_line


def type_commands(site: Site, lines: list[tuple[str, str]]) -> None:
    """Run each command on its host, and answer its questions at a terminal."""
    code = ""
    waiting = []
    for host, line in lines:
        if line.startswith(("sundog status", "sundog zone add")):  # the services start in the background
            site.until("both hosts have joined", partial(all_have_joined, site), WITHIN_S)
        if line.startswith(("sundog init", "sundog invite", "sundog join", "sundog zone add")):
            terminal = Terminal(site.lab, Step(host, line, ANSWERS), code).run(WITHIN_S)
            code = "".join(CODE.findall(terminal.text.replace("\r", ""))) or code
            if terminal.process.poll() is None:
                waiting.append(terminal)
                continue
            for ended in [terminal, *(one.run() for one in waiting)]:
                assert ended.process.returncode == 0, ended.text
            waiting = []
        else:
            run(site, host, line)


def all_have_joined(site: Site) -> bool:
    return all(site.status(host).get("lease_s") for host in HOSTS)


def assert_serves(site: Site, host: str) -> None:
    site.until(f"the group is online on {host}", lambda: site.owner(host) == host, WITHIN_S)
    assert ":web1:running:" in run(site, host, "zoneadm list -p")
    site.lab.exec("client", ["ping", "-c", "1", "-w", "60", "10.0.0.100"], timeout=WITHIN_S)


def versions(site: Site, host: str) -> list[str]:
    return [node["version"] for node in site.status(host).get("nodes", {}).values()]


def commit_later_version(tree: Path) -> None:
    start = tree / "lib/sundog/daemon/start.py"
    assert "gc.disable()" in start.read_text()
    start.write_text(start.read_text().replace("gc.disable()", SLOW_START))
    module = tree / "lib/sundog/resource/zpool.py"
    module.write_text(module.read_text() + "from typing import Optional\n" + NEW_PARAMETER)
    subprocess.run([sys.executable, tree / "pkg/generate"], check=True)
    checkout.commit(tree)


def assert_only_the_standby_misses_a_driver(site: Site, package: str, cluster: str) -> None:
    """n1 runs the group and gets the driver. Commands on n1 must name n2, until n2 has the driver too."""
    add = f"pkg change-facet -I -g {package} sundog.driver.snmp=true"
    missing = "sundog.driver.snmp is not installed on n2"
    run(site, "n1", add)
    write(site, "n1", "/root/cluster.yaml", f"{cluster}alerts:\n  traps: {ALERTS.module('snmp').EXAMPLE}\n")
    assert missing in run(site, "n1", "sundog apply --yes /root/cluster.yaml 2>&1")
    assert missing in site.sh("n2", "sundog check --here", check=False)
    for command in ("sundog preflight web", "sundog health"):
        site.until(command, lambda line=command: missing in site.sh("n1", line, check=False), WITHIN_S)
        assert "installed on n1" not in site.sh("n1", command, check=False)
    coordinator = site.pid("n2")
    run(site, "n2", add)
    site.until("n2 has the driver", lambda: missing not in site.sh("n1", "sundog health", check=False), WITHIN_S)
    assert site.pid("n2") == coordinator


@pytest.mark.parametrize("has_facets", [pytest.param(True, marks=pytest.mark.smoke), False], ids=["whole", "smallest"])
def test_the_readme_leads_from_a_checkout_to_a_failover_and_an_upgrade(
    site: Site, tmp_path: Path, has_facets: bool
) -> None:
    (installation,) = blocks(README, "Install on two hosts")
    if not has_facets:
        installation += re.search(r"`(pkg change-facet .*?)`", INSTALL)[1] + "  # on each host\n"
    for heading in ("Create the cluster", "Add the second node", "Start the cluster"):
        installation += drop_output(blocks(TUTORIAL, heading)[0])
    zone, preparation, group = blocks(ZONE, "Install a zone")
    switchover = drop_output(*blocks(FAILOVER, "Test a switchover"))
    ((_, review),) = commands(drop_output(*blocks(FAILOVER, "Test a failover")))
    upgrade = re.search(r"(?m)^pkg install .*NEWER.*", UPGRADE)[0]
    tree = checkout.copy_tree(tmp_path, ".gitignore", "LICENSE", *MANUAL, "lib/sundog", "manifests", "pkg", "smf")
    commit_later_version(tree)
    checkout.git(tree, "checkout", "-q", "HEAD~")
    checkout.send(site.lab, "n1", tree)
    assert not any(
        site.sh(host, "ls -d /usr/sbin/sundog /etc/sundog; svcs -H '*sundog*'", check=False) for host in HOSTS
    )

    build_line = install(site, installation.replace("sundog init", INIT_WITH_SHORT_LEASE))
    write(site, "n1", "/root/web1.cfg", zone)
    follow(site, preparation)
    cluster = run(site, "n1", "cat /etc/sundog/cluster.yaml") + group
    write(site, "n1", "/root/cluster.yaml", cluster)
    run(site, "n1", "sundog apply /root/cluster.yaml")
    assert_serves(site, "n1")
    site.until_fit("n2", "n1", WITHIN_S)
    follow(site, switchover)
    run(site, "n1", "sundog group move web --node n1")
    assert_serves(site, "n1")
    run(site, "n1", "echo kept > /shopweb/order && sync /shopweb/order && zfs snapshot shopweb@written")
    site.until_fit("n2", "n1", WITHIN_S)

    site.lab.kill("n1")
    assert_serves(site, "n2")
    assert run(site, "n2", "cat /shopweb/order") == "kept\n"
    run(site, "n2", review)
    site.lab.boot("n1")
    site.lab.wait_booted("n1", 60)
    site.until("n1 is back", partial(all_have_joined, site), WITHIN_S)

    run(site, "n1", f"cd {CHECKOUT} && git checkout -q -")
    newer = build(site, build_line)
    refused = site.lab.exec("n2", ["pkg", "install", "-g", newer, "sundog"], check=False)
    assert (refused.returncode, "this image has children" in refused.stderr) == (1, True)
    running = site.lab.pid("n2"), run(site, "n2", "zoneadm list -p")
    for done, host in enumerate(HOSTS, 1):
        run(site, host, with_package(upgrade, newer))
        site.until(
            f"{host} runs the new version",
            lambda done=done: versions(site, "n2").count(f"{VERSION}-0.2") == done and all_have_joined(site),
            WITHIN_S,
        )
    assert (site.lab.pid("n2"), run(site, "n2", "zoneadm list -p")) == running, site.told("n2")
    site.until("the timeout multiplier has ended", lambda: site.status("n2").get("maintenance") == [])
    assert site.lab.exec("n2", ["pkg", "update"], check=False).returncode == 4, "the zone must not block pkg"

    site.until_fit("n1", "n2", WITHIN_S)
    run(site, "n2", "sundog group move web --node n1")
    assert run(site, "n1", "cat /var/tmp/label") == "label None"
    write(site, "n1", "/root/cluster.yaml", cluster.replace("pool: shopweb", "pool: shopweb, label: second"))
    run(site, "n1", "sundog apply --yes /root/cluster.yaml")
    site.until(
        "the new parameter reaches the method",
        lambda: "label second" in (site.sh(host, "cat /var/tmp/label", check=False) for host in HOSTS),
        WITHIN_S,
    )
    if not has_facets:
        sizes = run(site, "n2", "find /usr/lib/sundog -type f -printf '%s\\n'")
        assert sum(map(int, sizes.split())) < 30 << 20
        assert_serves(site, "n1")
        assert_only_the_standby_misses_a_driver(site, newer, run(site, "n1", "cat /root/cluster.yaml"))
