"""Measures a configuration change to 200 groups on eight lab hosts.

usage: PYTHONPATH=test python test/bench/changes.py

Both times start at `sundog apply --yes`. The first ends when the journal of the last node shows the configuration as
active. The second ends when the command returns, which is when all restarted or added resources are online.
"""

import argparse
import os
import tempfile
import time
from contextlib import suppress
from pathlib import Path

from lab.site import Site, layout
from sundog.incident.correlate import parse_timestamp
from sunlab.lab import Lab
from sunlab.measure import process_usage

APP = "type: exec, start: /usr/bin/sleep 100000 &, watch: {every: 10m}"
WATCHED = APP.replace("10m", "20m")
#: Each kind of change, and the resources that every group has after it.
CHANGES = {
    "settings": f"app: {{{WATCHED}}}",
    "extend": f"app: {{{WATCHED}}}, more: {{{APP}}}",
    "replace": f"app: {{{WATCHED.replace('100000', '200000')}}}",
}


def groups(nodes, options, resources):
    count = options.groups
    start = "manual" if options.offline else "automatic"
    orders = (nodes[number % len(nodes) :] + nodes[: number % len(nodes)] for number in range(count))
    return "groups:\n" + "".join(
        f"  g{number}: {{nodes: [{', '.join(order)}], start: {start}, resources: {{{resources}}}}}\n"
        for number, order in enumerate(orders)
    )


def cpu_s(site):
    """Return the CPU time of all past and present processes of the hosts, including the lab's SMF."""
    spaces = {os.readlink(f"/proc/{site.lab.pid(node)}/ns/pid") for node in site.nodes}
    total = 0.0
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            if os.readlink(f"/proc/{pid}/ns/pid") in spaces:
                total += process_usage.cpu_s(pid) + process_usage.children_cpu_s(pid)
    return total


def at_rest(site, offline):
    states = {one["state"] for one in site.status("n1").get("groups", {}).values()}
    return states == {"offline" if offline else "online"} and all(site.status(one).get("lease_s") for one in site.nodes)


def activation_time(site, node, version):
    """Return when the configuration became active on the node, or None. The lab's hosts share one wall clock."""
    return next(
        (
            parse_timestamp(entry["time"])
            for entry in site.control(node).log(1000, False)
            if f"configuration {version} is active on this node" in entry["text"]
        ),
        None,
    )


def measure(site, what, text):
    version = site.status("n1")["config_version"] + 1
    Path(f"/proc/{site.lab.pid('n1')}/root/var/tmp/new.yaml").write_text(text)
    load = os.getloadavg()[0]
    used_s = cpu_s(site)
    began_at = time.time()
    site.lab.exec("n1", ["sundog", "apply", "--yes", "/var/tmp/new.yaml"], check=True, timeout=900)
    for node in site.nodes:
        site.until(f"{node} has it", lambda node=node: activation_time(site, node, version), 300)
    over_s = time.time() - began_at
    used_s = cpu_s(site) - used_s
    in_force_s = max(activation_time(site, node, version) for node in site.nodes) - began_at
    print(
        f"{what}: active after {in_force_s:.1f} s, finished after {over_s:.1f} s; {used_s:.1f} s of CPU on all hosts "
        f"({os.cpu_count()} cores, load {load:.1f} before)",
        flush=True,
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=8)
    parser.add_argument("--groups", type=int, default=200)
    parser.add_argument("--timeout", default="20s", help="all hosts share this machine's cores")
    parser.add_argument("--changes", nargs="+", choices=CHANGES, default=list(CHANGES))
    parser.add_argument("--offline", action="store_true", help="keep the groups offline")
    options = parser.parse_args()
    nodes = tuple(f"n{number + 1}" for number in range(options.hosts))
    with tempfile.TemporaryDirectory() as folder:
        file = layout(Path(folder), "change", 141, nodes)
        configuration = Path(folder, "cluster.yaml")
        head = configuration.read_text().partition("groups:")[0].replace("3s", options.timeout)
        configuration.write_text(head + groups(nodes, options, f"app: {{{APP}}}"))
        with Lab.up(file) as lab:
            site = Site(lab, nodes, "g0")
            for node in nodes:
                lab.wait_booted(node, 120)
            site.start()
            site.until("the cluster is at rest", lambda: time.sleep(1) or at_rest(site, options.offline), 600)
            for what in options.changes:
                measure(site, what, head + groups(nodes, options, CHANGES[what]))


if __name__ == "__main__":
    main()
