"""Runs docs/larger-cluster.md verbatim on the terminals of four hosts that have only the package's files."""

import os
import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.manual import commands
from lab.site import Site
from lab.terminal import CODE, WITHIN_S, Step, Terminal
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]

PAGE = Path(__file__).parents[3] / "docs/larger-cluster.md"
HOSTS = ("n1", "n2", "n3", "n4")


def steps(page: str) -> Iterator[Step]:
    """Yield every command of the page, with the output that the page shows for it."""
    for block in re.findall(r"^```\n(.*?)^```$", page, re.MULTILINE | re.DOTALL):
        for host, rest in re.findall(r"^(n\d)# (.*?)(?=^n\d# |\Z)", block, re.MULTILINE | re.DOTALL):
            here = re.match(r"[^\n]*<<'(\w+)'\n.*?^\1\n", rest, re.MULTILINE | re.DOTALL)
            end = here.end() if here else rest.index("\n") + 1
            yield Step(host, rest[:end], rest[end:].rstrip("\n"))


def masked(text: str) -> list[str]:
    """Return the lines without colours, and with variable parts masked: code, times, leader and generated names."""
    text = re.sub(r"[^\n]*\r\x1b\[K", "", text)  # a progress line, which is erased when its step is done
    text = CODE.sub("CODE", re.sub(r"\x1b\[\d*m|\r|\*", "", text))
    for changing in (
        r"(?<=Code: ).*",
        r">?\d+(\.\d+)? s\b",
        r"leader n\d",
        r"ledger \d+",
        r"\d\d:\d\d:\d\d",
        r"/sd\w+",
    ):
        text = re.sub(changing, "…", text)
    return [" ".join(line.split()) for line in text.splitlines() if line.strip()]


@pytest.fixture
def lab() -> Iterator[Lab]:
    spec = {
        "lab": f"first{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}, "private": {"subnet": "192.168.7.0/24"}},
        "nodes": {
            name: {"addresses": {"public": f"10.0.0.{number}/24", "private": f"192.168.7.{number}/24"}}
            for number, name in enumerate(HOSTS, 1)
        },
    }
    with Lab.up(spec) as found:
        for host in HOSTS:
            found.wait_booted(host, 60)
        yield found


def test_commands_of_the_page_build_a_cluster_and_print_the_documented_output(lab: Lab) -> None:
    code = ""
    waiting = {}
    for step in steps(PAGE.read_text(encoding="utf-8")):
        until = time.monotonic() + WITHIN_S
        while True:
            terminal = Terminal(lab, step, code).run()
            if terminal.process.poll() is None:
                code = (CODE.findall(terminal.text.replace("\r", "")) or [code])[0]
                waiting[step.host] = terminal
                break
            if masked(terminal.text) == masked(step.shown):
                break
            # Only the status may differ for a while, until the cluster has settled.
            assert step.command.startswith("sundog status") and time.monotonic() < until, (
                f"{step.host}# {step.command}\n{terminal.text}\n--- the page:\n{step.shown}"
            )
            time.sleep(1)
        if step.host in waiting:
            continue
        for terminal in [waiting.pop(host) for host in list(waiting)]:
            assert masked(terminal.run().text) == masked(terminal.step.shown)
    assert not waiting
    remove_and_add_fourth_node(Site(lab, HOSTS, "web"))


def remove_and_add_fourth_node(site: Site) -> None:
    """Remove n4 and add it again, with the commands of the guides."""

    def typed(host: str, command: str, answers: str = "", code: str = "") -> Terminal:
        terminal = Terminal(site.lab, Step(host, command, answers), code).run()
        assert not terminal.process.poll(), terminal.text
        return terminal

    remove, disable = commands("Remove a node")
    assert disable in " ".join(masked(typed("n1", remove).text))
    typed("n4", disable)
    site.until(
        "the services of n4 have ended",
        lambda: (
            set(site.sh("n4", f"svcs -H -o state {disable.removeprefix('svcadm disable ')}").split()) == {"disabled"}
        ),
        90,
    )
    site.sh("n4", "rm -r /etc/sundog/* /var/sundog/*")

    invite, join, enable = commands("Add a node")
    inviting = typed("n1", invite)
    assert join in inviting.text
    typed(
        "n4",
        join,
        "Code: \nCluster shop consists of n1, n2, n3. Add this host as n4, at 10.0.0.4, 192.168.7.4? [y/N]: y",
        CODE.findall(inviting.text.replace("\r", ""))[0],
    )
    assert "n4 has joined" in inviting.run().text
    typed("n4", enable)
    site.until("n4 is in the cluster", lambda: site.status("n4").get("lease_s") and site.owner("n4"), 90)
