"""A secret reaches every node, including one that was down or joins later, and appears in no other file."""

import json
import subprocess

import pytest

from lab.fresh_hosts import fresh_hosts
from lab.site import layout
from lab.terminal import CODE
from sundog.config.membership_edits import without_node

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

NET = 172
FIRST = "first pass phrase"
SECOND = "Zweites-Paßwort"
MONITOR = "monitors: {mail: {type: pop3, host: 127.0.0.1, user: m, password_file: /etc/sundog/mail}}"


def read_secret(site, node, name):
    file = site.inside(node, f"/etc/sundog/{name}")
    if not file.exists():
        return None
    assert (file.stat().st_mode & 0o777, file.stat().st_uid) == (0o600, 0)
    return file.read_text(encoding="utf-8")


def join(site, node):
    invite = site.lab.popen("n1", ["sundog", "invite"], stdout=subprocess.PIPE, text=True)
    try:
        code = next(filter(None, map(CODE.match, invite.stdout)))[1]
        site.sh(node, f"sundog join 10.{NET}.0.1 --code-file - --yes", input=code)
        assert invite.wait(60) == 0
    finally:
        invite.terminate()
        invite.communicate()


def test_secrets_reach_nodes_that_were_down_or_join_later(tmp_path):
    lab_file = layout(tmp_path, "secret", NET, ("n1", "n2", "n3"), timeout_s=8)
    configuration = tmp_path / "cluster.yaml"
    configuration.write_text(without_node(configuration.read_text(), "n3"))
    with fresh_hosts(lab_file, "tcp") as site:
        site.configure("n1", "n2")
        site.sh(
            "n1",
            "cat > /var/tmp/new.yaml",
            input=configuration.read_text().replace("    resources:", f"    {MONITOR}\n    resources:"),
        )
        check = "sundog check --here /var/tmp/new.yaml"
        assert "sundog secret set mail" in " ".join(site.run("n1", check).stdout.split())
        assert "n2: pending" in site.sh("n1", "sundog secret set mail", input=f"{FIRST}\r\n")
        assert "password file" not in site.run("n1", check).stdout
        site.start("n1", "n2")
        site.until(
            "n2 has the secret that was set before the start", lambda: read_secret(site, "n2", "mail") == f"{FIRST}\n"
        )
        site.until("the group is online", lambda: site.owner("n1") and site.owner("n2"))

        site.sh("n2", "sundog secret set old", input="to be removed")
        assert read_secret(site, "n1", "old") == "to be removed\n"
        join(site, "n3")
        assert read_secret(site, "n3", "mail") == f"{FIRST}\n"
        assert read_secret(site, "n3", "old") == "to be removed\n"

        # n3's coordinator is down for a change and a removal.
        answer = json.loads(
            site.sh("n2", "sundog secret set mail --json; sundog secret remove old > /dev/null", input=SECOND)
        )
        assert answer["changed"] and [node for node, one in answer["hosts"].items() if one["error"]] == ["n3"]
        site.start("n3")
        site.until(
            "n3 has caught up",
            lambda: (read_secret(site, "n3", "mail"), read_secret(site, "n3", "old")) == (f"{SECOND}\n", None),
        )
        (listed,) = json.loads(site.sh("n3", "sundog secret list --json"))["secrets"]
        assert (listed["name"], listed["hosts"]) == ("mail", dict.fromkeys(site.nodes, "ok"))

        site.sh("n1", "useradd ann; sundog allow ann --manage --here")
        denied = site.run("n1", "su ann -c '/usr/sbin/sundog secret set mail'", "x")
        assert denied.returncode == 1 and "solaris.sundog.configure" in denied.stderr
        assert "asks: set secret mail" in site.sh("n2", "sundog log --local")
        site.sh("n1", "sundog collect --output /var/tmp/all.tgz; cd /var/tmp; gzip -d all.tgz")
        for node in site.nodes:
            found = site.run(
                node,
                "grep -rlsF -D skip -f - /etc/sundog /var/sundog /var/run/sundog /var/svc/log "
                "/var/adm /var/tmp/all.tar",
                f"{FIRST}\nZweites-Pa\n",
            )
            assert found.stdout.split() == ["/etc/sundog/mail"]
