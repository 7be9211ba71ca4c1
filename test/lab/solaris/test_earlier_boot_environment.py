"""A standby boots with its earlier /etc/sundog and SMF repository, and with its present /var/sundog."""

import json
import subprocess
from pathlib import Path

import pytest

from lab.groups.test_iscsi_and_name import SlowPollingSite
from lab.site import layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

NODES = ("n1", "n2", "n3")
WITHIN_S = 180
SCRIPT = '#!/bin/sh\necho {version} script, "$1" argument, $(cat /etc/sundog/db) secret > /var/tmp/served\n'


def set_version(site: SlowPollingSite, template: str, version: str) -> None:
    """Give the secret, the start script and the command line of the server the same version."""
    site.sh("n1", f"echo {version} | sundog secret set db")
    script = SCRIPT.format(version=version) + "/usr/bin/sleep 100000 &\n"
    site.lab.exec("n1", ["/bin/sh", "-c", "mkdir -p /tmp/scripts; cat > /tmp/scripts/start.sh"], input=script)
    text = template.replace("/usr/bin/sleep 100000 &", f"scripts/start.sh {version}") + "scripts: [scripts/start.sh]\n"
    line = "cat > /tmp/new.yaml && sundog apply --yes /tmp/new.yaml"
    site.lab.exec("n1", ["/bin/sh", "-c", line], input=text, timeout=WITHIN_S)


def test_outdated_standby_repairs_itself_and_takes_over(tmp_path: Path) -> None:
    with Lab.up(layout(tmp_path, "back", 92, NODES, timeout_s=10)) as lab:
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        site = SlowPollingSite(lab, NODES)
        site.start()
        site.until("all nodes have joined", lambda: all(site.status(one).get("lease_s") for one in NODES), WITHIN_S)
        site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        template = (tmp_path / "cluster.yaml").read_text().replace("[n1, n2, n3]", "[n1, n2]")
        set_version(site, template, "old")
        owner = site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        standby = "n2" if owner == "n1" else "n1"
        etc = lab.path(standby, "/etc")
        archive = tmp_path / "environment.tar"
        subprocess.run(["tar", "cf", archive, "sundog", "svc"], cwd=etc, check=True)
        assert "timeout: 10s" in template
        set_version(site, template.replace("timeout: 10s", "timeout: 11s"), "new")

        lab.kill(standby)
        subprocess.run(["tar", "xf", archive, "--recursive-unlink"], cwd=etc, check=True)
        assert (etc / "sundog/db").read_text() == "old\n"
        site.until("the standby is lost", lambda: site.status("n3")["nodes"][standby]["state"] != "up", WITHIN_S)
        lab.boot(standby)
        lab.wait_booted(standby, WITHIN_S)
        site.until("preflight passes", lambda: site.sh(standby, "sundog preflight >&2 && echo ok", False), WITHIN_S)
        (secret,) = json.loads(site.sh("n3", "sundog secret list --json"))["secrets"]
        assert secret["in_use"] and secret["hosts"][standby] == "ok"

        site.until_leases_are_short(standby)
        lab.kill(owner)
        site.until("the standby has taken over", lambda: site.owner(standby) == standby, WITHIN_S)
        assert site.sh(standby, "cat /var/tmp/served") == "new script, new argument, new secret\n"

        server = site.sh(standby, "pgrep -f '^/usr/bin/sleep 100000'")
        defaults = "type: exec, timeout: 60s, user: root, oneshot: false,"
        site.sh(standby, f"cp -r /etc/sundog /tmp/next && sed -i 's/type: exec,/{defaults}/' /tmp/next/cluster.yaml")
        site.sh(standby, "sundog apply --yes /tmp/next/cluster.yaml && grep -q 60s /etc/sundog/cluster.yaml")
        assert site.sh(standby, "pgrep -f '^/usr/bin/sleep 100000'") == server

        lab.boot(owner)
        lab.wait_booted(owner, WITHIN_S)
        site.until("the old owner is back", lambda: site.status(owner).get("lease_s"), WITHIN_S)
        site.sh("n3", "svcadm disable -s sundog/coordinator && cp -r /etc/sundog /tmp/next")
        site.sh("n3", "sundog apply /tmp/next/cluster.yaml && sed -i s/11s/12s/ /tmp/next/cluster.yaml")
        assert site.sh("n3", "sundog apply /tmp/next/cluster.yaml; echo $?").strip() == "3"
