"""One lab host in single mode, set up with the configuration and commands in docs/single.md."""

import json
import os
import re
from contextlib import contextmanager
from pathlib import Path

from lab.site import Site
from sunlab.lab import Lab

DOCS = Path(__file__).parents[2] / "docs"
SCRIPTS = {
    "start": "mkdir -p /var/tmp/pages\n"
    "/usr/bin/python3 -IS -m http.server -d /var/tmp/pages -b 127.0.0.1 8080 2> /dev/null &\n"
    "echo $! > /var/tmp/pid",
    "page-operator": "cat >> /var/tmp/told",
}


def code_blocks(page, heading):
    section = (DOCS / page).read_text(encoding="utf-8").split(f"## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w*\n(.*?)```", section, re.DOTALL)


class SingleHost(Site):
    def sh(self, node, line, check=True):
        return str(self.lab.exec(node, ["/bin/sh", "-ec", line], check=check, timeout=120).stdout)

    def put(self, path, text):
        Path(f"/proc/{self.lab.pid('n1')}/root{path}").write_text(text)

    def until(self, what, claim, within_s=90.0):
        return super().until(what, claim, within_s)

    def states(self):
        status = self.status("n1")
        rows = {**status.get("monitors", {}), **status.get("groups", {}).get("web", {}).get("monitors", {})}
        return {name: row["state"] for name, row in rows.items()}


@contextmanager
def single_host(folder, edit):
    """Yield a single host whose group is online. `edit` transforms the text of the page's configuration."""
    configuration, commands = code_blocks("single.md", "Set up single mode")
    for name, text in SCRIPTS.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
    networks = {f"lan{number}": f"10.61.{number}" for number in range(3)}
    (folder / "lab.yaml").write_text(
        json.dumps(
            {
                "lab": f"one{os.getpid() % 100000}",
                "networks": {name: {"subnet": f"{net}.0/24"} for name, net in networks.items()},
                "nodes": {"n1": {"addresses": {name: f"{net}.1/24" for name, net in networks.items()}}},
                "disks": {"c0t1d0s0": {"size": "128M"}, "c0t2d0s0": {"size": "8M", "faults": True}},
                "files": {f"/opt/web/{name}": {"from": name, "mode": "0755"} for name in SCRIPTS},
            }
        )
    )
    with Lab.up(folder / "lab.yaml") as lab:
        lab.wait_booted("n1", 120)
        site = SingleHost(lab, ("n1",), "web")
        site.put("/var/tmp/single.yaml", edit(configuration))
        site.sh("n1", f"cd /var/tmp\n{commands}")
        site.until("the group is online", lambda: site.owner("n1") == "office")
        yield site
