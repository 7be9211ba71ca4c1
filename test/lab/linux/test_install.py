"""Sundog on Linux as the manual installs, upgrades and removes it, its commands there, and a witness for Solaris."""

import json
import re
import subprocess
import sys

import pytest

from lab.linux.hosts import BOOT_S, LinuxSite, describe_lab, linux_hosts
from lab.released_package import PREDECESSOR
from lab.single_host import DOCS
from lab.site import Site
from source_tree import copy_files, extract_release
from sundog.version import VERSION
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
DAEMONS = ("sundog-failfast", "sundog-coordinator", "sundog-monitor")
SOLARIS_WORDS = re.compile(r"svcadm|svcs|svccfg|svc:/|\bpkg\b|ipadm|Traceback")
CLUSTER = """cluster: shop
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.70.0.2]}, n2: {addresses: [10.70.0.3]}}
links: {lan: {type: lan, network: 10.70.0.0/24}}
timing: {timeout: 8s}
quorum: {holders: {w1: {type: witness, address: 10.70.0.1}}}
"""
SOLARIS_GROUP = """groups:
  db: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}
"""


def blocks(page, heading):
    """Return the code blocks from a heading of any level up to the next heading."""
    section = re.split(r"\n#+ ", (DOCS / page).read_text(encoding="utf-8").split(f"# {heading}\n")[1])[0]
    return re.findall(r"```\w*\n(.*?)```", section, re.DOTALL)


def attempt(site, line, node="web1"):
    """Run a script, and return its exit status and all its output."""
    done = site.lab.exec(node, ["/bin/sh", "-ec", line], check=False, timeout=400)
    return done.returncode, done.stdout + done.stderr


def succeed(site, line, node="web1"):
    status, output = attempt(site, line, node)
    assert status == 0, f"{line}\n{output}\n{site.told(node)}"
    return output


def pids(site, *units):
    return [int(site.unit("web1", unit, "MainPID")) for unit in units]


def until_serving(site):
    site.until("nginx is online", lambda: site.owner("web1") and site.unit("web1", "nginx") == "active")


@pytest.fixture
def wheels(tmp_path):
    """Build the wheel of this checkout, and return a directory with it and the wheels of its dependencies."""
    source = tmp_path / "source"
    copy_files(source)
    subprocess.run([sys.executable, "-m", "pip", "wheel", "-q", "-w", tmp_path / "wheels", source], check=True)
    return tmp_path / "wheels"


def describe_files(wheels):
    return {f"/srv/wheels/{wheel.name}": {"from": str(wheel)} for wheel in wheels.iterdir()}


def follow_manual(site, heading, page="install-linux.md", version=VERSION):
    # The host has no network. Byte code for all libraries would take most of the test's time.
    settings = "export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_FIND_LINKS=/srv/wheels PIP_COMPILE=0"
    script = blocks(page, heading)[0].replace("/path/to/checkout", f"/srv/wheels/sundog-{version}-*.whl")
    return succeed(site, f"{settings}\n{script}")


def test_pip_upgrades_the_last_release_while_its_server_runs(wheels, tmp_path):
    release = extract_release(tmp_path / "released", PREDECESSOR, ":!test")
    subprocess.run([sys.executable, "-m", "pip", "wheel", "-q", "-w", wheels, release], check=True)
    with linux_hosts("pipold", files=describe_files(wheels)) as site:
        succeed(site, "rm -rf /opt/sundog /usr/local/bin/sundog")
        follow_manual(site, "Install on Linux", version="0.7.0")
        configuration, commands = blocks("single.md", "Single mode on Linux")
        site.put("web1", "/root/single.yaml", configuration)
        succeed(site, f"cd /root\n{commands}")
        until_serving(site)
        server, *daemons = pids(site, "nginx", *DAEMONS)
        follow_manual(site, "Upgrade on Linux", "upgrade.md")
        until_serving(site)
        status = site.status("web1")
        assert (status["nodes"]["web1"]["version"], status["maintenance"]) == (VERSION, [])
        assert not {0, *daemons} & set(pids(site, *DAEMONS))
        assert pids(site, "nginx") == [server]
        succeed(site, "sundog group restart web")
        assert pids(site, "nginx") not in ([0], [server])


def test_pip_installs_upgrades_and_removes_sundog_as_the_manual_says(wheels):
    with linux_hosts("pip", files=describe_files(wheels)) as site:
        succeed(site, "rm -rf /opt/sundog /usr/local/bin/sundog")
        assert "Sundog runs on this host in single mode, as web1" in follow_manual(site, "Install on Linux")
        succeed(site, "/opt/sundog/bin/python -I -c 'import netifaces'")
        succeed(site, "ls /opt/sundog/lib/python3*/site-packages/sundog/py.typed")
        configuration, commands = blocks("single.md", "Single mode on Linux")
        site.put("web1", "/root/single.yaml", configuration)
        succeed(site, f"cd /root\n{commands}")
        until_serving(site)
        assert json.loads(succeed(site, "sundog init --single --console --json"))["started"] == [
            "sundog-console.service"
        ]
        server, *daemons = pids(site, "nginx", *DAEMONS, "sundog-console")
        assert succeed(site, f"stat -c %U /proc/{daemons[-1]}").strip() == "sundogui"

        assert json.loads(succeed(site, "sundog init --single --json"))["changed"] is False
        assert pids(site, *DAEMONS, "sundog-console") == daemons

        succeed(site, "echo '# another build' >> $(ls /opt/sundog/lib/*/site-packages/sundog/version.py)")
        assert "came from another installation" in succeed(site, "sundog check --here")
        follow_manual(site, "Upgrade on Linux", "upgrade.md")
        assert not {0, *daemons} & set(pids(site, *DAEMONS, "sundog-console"))
        assert "came from another installation" not in succeed(site, "sundog check --here")
        until_serving(site)
        assert pids(site, "nginx") == [server]

        follow_manual(site, "Remove Sundog from Linux")
        assert site.unit("web1", "nginx") == "inactive"
        assert succeed(site, "systemctl list-units --no-legend --state=active 'sundog*'") == ""
        assert succeed(site, "find /etc/systemd /run/systemd/system -name 'sundog*'") == ""


def test_every_command_works_on_linux_or_says_why_not():
    def expect(status, words, line):
        seen, output = attempt(site, f"cd /root\n{line}")
        assert (seen, words in output, SOLARIS_WORDS.findall(output)) == (status, True, []), f"{line}\n{output}"

    with linux_hosts("cmd") as site:
        site.put("web1", "/root/single.yaml", blocks("single.md", "Single mode on Linux")[0])
        site.put("web1", "/root/cluster.yaml", CLUSTER + SOLARIS_GROUP)
        site.put("web1", "/root/passphrase", "a long enough passphrase\n", "600")
        expect(3, "sundog init --single", "sundog status")
        expect(0, "cluster mode needs Solaris or illumos", "sundog check cluster.yaml")
        expect(2, "db.data: type zpool is not available on Linux", "sundog check --here cluster.yaml")
        expect(2, "db.data: type zpool is not available on Linux", "sundog apply cluster.yaml")
        for line in ("init --name shop", "join 10.70.0.200", "invite", "node remove n1"):
            expect(2, "cluster mode needs Solaris or illumos", f"sundog {line}")
        expect(1, "needs Solaris or illumos", "sundog trial --yes")
        expect(1, "only root", "setpriv --reuid 65534 --regid 65534 --clear-groups sundog init --single")
        expect(1, "/opt/sundog is closed", "chmod 700 /opt/sundog; sundog init --single --console")
        expect(0, "", "chmod 755 /opt/sundog; test ! -e /etc/sundog/cluster.yaml")

        expect(0, "sundog init --single", "sundog apply single.yaml")
        expect(0, "started sundog-coordinator.service", "sundog init --single")
        until_serving(site)
        for line in ("status", "explain web", "log", "preflight", "check --here", "timeouts show", "quorum status"):
            expect(0, "", f"sundog {line}")
        expect(1, "pip install --upgrade", "sundog upgrade")
        expect(2, "single mode", "sundog key change passphrase")
        assert json.loads(succeed(site, "sundog collect --anonymous --output /root/all.tgz --json"))["missing"] == {}
        anonymous = succeed(site, "tar -xOf /root/all.tgz")
        assert "sundog-group-group-1.service" in anonymous and not re.search(r"web1|[-:]web\.|10\.70\.", anonymous)
        expect(0, "adopts", "systemctl restart sundog; sundog init --single; sundog collect --output again.tgz; "
               "tar -xOf again.tgz --wildcards '*/journald.txt'")  # fmt: skip
        expect(0, "holds a backup", "sundog backup web1.backup --passphrase-file passphrase")
        expect(1, "systemctl stop sundog", "sundog restore web1.backup --passphrase-file passphrase")

        succeed(site, "systemctl stop sundog")
        assert [site.unit("web1", unit) for unit in ("nginx", *DAEMONS)] == ["inactive"] * 4
        expect(3, "systemctl enable --now sundog", "sundog status")
        succeed(site, "rm -r /var/run/sundog; echo broken > /etc/sundog/key")  # the directory has a copy of the key
        expect(1, "(output: sundogd: key file", "sundog init --single")
        succeed(site, "systemctl stop sundog; rm -r /etc/sundog /var/sundog")
        expect(0, "restored web1", "sundog restore web1.backup --passphrase-file passphrase")
        pid = site.lab.pid("web1")
        site.sh("web1", "systemctl reboot", check=False)
        site.until_rebooted("web1", pid)
        until_serving(site)


def test_a_witness_on_linux_gives_a_solaris_cluster_its_third_vote():
    description = describe_lab("wit", ("w1", "n1", "n2"))
    for node in ("n1", "n2"):
        del description["nodes"][node]["system"]
    with Lab.up(description) as lab:
        linux, cluster = LinuxSite(lab, ("w1",), "web"), Site(lab, ("n1", "n2"), "web")
        for node in ("w1", "n1", "n2"):
            lab.wait_booted(node, BOOT_S)
        key = subprocess.check_output(["openssl", "rand", "-base64", "32"], text=True)
        for node in cluster.nodes:
            linux.put(node, "/etc/sundog/key", key, "600")
            linux.put(node, "/etc/sundog/cluster.yaml", CLUSTER, "600")
        cluster.sh("n1", "sundog key witness w1 /var/run/w1-key")
        linux.put("w1", "/root/w1-key", cluster.sh("n1", "cat /var/run/w1-key"), "600")
        (command,) = blocks("reference/witness.md", "Run a witness on Linux")
        assert "the witness of shop runs on 10.70.0.1 port 3122" in succeed(linux, f"umask 077\n{command}", "w1")
        assert json.loads(succeed(linux, f"{command.strip()} --json", "w1"))["changed"] is False
        assert succeed(linux, "sundogd --witness --check", "w1").endswith(": good\n")
        pid = linux.unit("w1", "sundog-witness", "MainPID")
        assert succeed(linux, f"stat -c %U /proc/{pid}", "w1").strip() == "sundog-witness"

        # The same command works under SMF, here for a cluster of which n1 is no node.
        cluster.sh("n1", "sundog init --as-witness --name other --key /var/run/w1-key --listen 10.70.0.2")
        cluster.until("it serves", lambda: cluster.sh("n1", "ls /var/sundog/witness/other/life", check=False), 120)

        for node in cluster.nodes:
            cluster.sh(node, "svcadm enable -r sundog")
        cluster.until(
            "all three vote",
            lambda: (
                all(cluster.status(node).get("lease_s") for node in cluster.nodes)
                and re.search(r"w1 .*answers", cluster.sh("n1", "sundog quorum status"))
            ),
            120,
        )
        lab.kill("n2")

        def has_quorum_alone():
            status = cluster.status("n1")
            return status and status["nodes"]["n2"]["state"] == "out" and status["leader"] and status["lease_s"]

        cluster.until("n1 has quorum with the witness", has_quorum_alone, 120)
