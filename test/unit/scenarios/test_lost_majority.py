"""Runs verbatim the sections of the manual on a lost quorum disk and a lost majority."""

import io
import re
import sys

import pytest

from lab.manual import DOCS, section
from lab.terminal import Step
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

PAGES = {"Replace a quorum disk": DOCS / "guide/nodes.md", "A lost majority": DOCS / "disaster-recovery.md"}
OLD_DISK = "c0t5d0s6"
NEW_DISK = "c0t6d0s6"
QUORUM = f"quorum: {{holders: {{disk1: {{type: disk, device: /dev/rdsk/{OLD_DISK}}}}}}}"


class Keyboard(io.StringIO):
    """A terminal that echoes what is typed."""

    def isatty(self):
        return True

    def readline(self):
        line = super().readline()
        sys.stdout.write(line)
        return line


def list_steps(heading):
    """Return the commands of the first example under a heading, each with the output that the page shows."""
    block = section(heading, PAGES[heading]).split("```")[1]
    return [Step(*found) for found in re.findall(r"^(n\d)# ([^\n]*)\n(.*?)(?=^n\d# |\Z)", block, re.M | re.S)]


def normalise(text):
    """Return the text without line breaks and the ledger's version."""
    return " ".join(re.sub(r"(version|ledger) \d+", r"\1 N", text).split())


def type_section(site, heading, monkeypatch):
    assert list_steps(heading)
    for step in list_steps(heading):
        monkeypatch.setattr("sys.stdin", Keyboard("".join(re.findall(r"\[y/N\]: (.*\n)", step.shown))))
        ran = site.run(step.host, step.command)
        assert ran.status == 0 and normalise(step.shown) in normalise(ran.out), ran


@scenario
def test_quorum_disk_is_replaced_and_quorum_is_forced_after_a_site_loss(tmp_path, monkeypatch):
    site = VirtualSite(tmp_path, ("n1", "n2"), quorum=QUORUM, timeout_s=4).boot()
    for node in site.nodes:
        site.lab.disk(node, OLD_DISK, "fail")
    assert "the cluster has quorum" in site.run("n2", "sundog quorum force --yes").err
    type_section(site, "Replace a quorum disk", monkeypatch)
    site.until("the new disk votes", lambda: site.all_vote("n2"))

    # n1 continues with the disk for a while, so that it has the higher ballot and the newer ledger when it is lost.
    site.disable("n2")
    site.lab.disk("n2", NEW_DISK, "fail")
    site.until("n1 leads", lambda: site.status("n1").get("leader") == "n1")
    site.request("n1", "restart")
    site.lab.kill("n1")
    site.start("n2")
    site.until("n2 answers", lambda: site.status("n2"))
    type_section(site, "A lost majority", monkeypatch)
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2", 120)
    runs = site.method_runs("n2")

    site.lab.boot("n1")
    site.until("n1 has its vote back", lambda: site.holder("n2", "n1").get("votes"))
    site.lab.disk("n2", NEW_DISK, "ok")
    site.until("all voters vote", lambda: site.all_vote("n2") and site.owner("n1") == "n2")
    assert not site.was_reset("n2") and site.method_runs("n2") == runs
    assert site.said("QUORUM-FORCED", "n2") and site.said("QUORUM-SUPERSEDED", "n1")
