"""Measures how soon a node with a stopped coordinator is reset, and the cost of failfast and the watchdog.

usage: python test/bench/protection.py [--timeout 2s] [--rounds 5] [--seconds 30] [--json FILE]

Run it as root. The time, in seconds, lasts from SIGSTOP of sundogd to the exit of the node's init. CPU is in percent of
one core (proc(5)); memory is in MB, resident and proportional (PSS). The watchdog is that of a simulated controller on
the network (lanplus).
"""

import argparse
import json
import os
import signal
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(Path(__file__).parent)]

import idle  # noqa: E402

from sunlab.demo.shop import status, wait_for  # noqa: E402
from sunlab.lab import Lab, LabError  # noqa: E402
from sunlab.measure.process_usage import children_cpu_s, cpu_s, memory_mb, resident_mb  # noqa: E402

PASSWORD = "s3cret"


def lay_out(folder: Path, nodes: list[str], timeout: str) -> Path:
    """Write the cluster of idle.py, with a management controller and its watchdog on each node."""
    file = idle.lay_out(folder, nodes, timeout)
    lab = json.loads(file.read_text())
    lab["lab"] = f"prot{os.getpid() % 100000}"
    addresses = ", ".join(f"{node}: 192.168.79.10{n}" for n, node in enumerate(nodes, 1))
    config = folder / "cluster.yaml"
    config.write_text(
        config.read_text() + "protection:\n  watchdog: {type: ipmi, interface: lanplus, user: admin, "
        "password_file: /etc/sundog/bmc, cipher: 3, timeout: 20s, interrupt: message, "
        f"addresses: {{{addresses}}}}}\n"
    )
    (folder / "bmc").write_text(PASSWORD)
    lab["files"]["/etc/sundog/bmc"] = {"from": "bmc", "mode": "0600"}
    for n, node in enumerate(nodes, 1):
        lab["nodes"][node]["bmc"] = {"address": {"private": f"192.168.79.10{n}/24"}, "password": PASSWORD}
    file.write_text(json.dumps(lab))
    return file


def owner(lab: Lab, nodes: list[str]) -> str:
    """Return the node on which the group is online, according to any node that replies."""
    for node in nodes:
        try:
            group = status(lab, node).get("groups", {}).get("tcp", {})
        except LabError:
            continue  # the node is rebooting
        if group.get("state") == "online":
            return str(group["owner"])
    return ""


def cost(lab: Lab, node: str, seconds: float) -> dict[str, Any]:
    pids = idle.processes(lab, node)
    before = {name: cpu_s(pid) for name, pid in pids.items()}
    keepalive_cpu_s = children_cpu_s(pids["failfast"])
    began = time.monotonic()
    time.sleep(seconds)
    took = time.monotonic() - began
    rows = {
        name: {
            "cpu_percent": 100 * (cpu_s(pid) - before[name]) / took,
            "resident_mb": resident_mb(pid),
            "share_mb": memory_mb(pid, "Pss:"),
        }
        for name, pid in pids.items()
    }
    rows["ipmitool"] = {"cpu_percent": 100 * (children_cpu_s(pids["failfast"]) - keepalive_cpu_s) / took}
    return rows


def stop_and_wait(lab: Lab, nodes: list[str]) -> float:
    """Send SIGSTOP to the owner's coordinator, and return the seconds until its host is reset."""
    node = owner(lab, nodes)
    init = lab.init_pids()[node]
    pid = idle.processes(lab, node)["sundogd"]
    began = time.monotonic()
    os.kill(pid, signal.SIGSTOP)
    while Path(f"/proc/{init}").exists():
        time.sleep(0.002)
    took = time.monotonic() - began
    wait_for("the next boot", lambda: lab.init_pids().get(node, init) != init, 60)
    lab.wait_booted(node, 60)
    wait_for("the group online", lambda: owner(lab, nodes) != "", 60)
    wait_for("the node back", lambda: status(lab, node).get("leader") is not None, 60)
    return took


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--timeout", default="2s")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    nodes = ["n1", "n2", "n3"]
    with (
        tempfile.TemporaryDirectory(prefix="sundog-protection-") as folder,
        Lab.up(lay_out(Path(folder), nodes, options.timeout)) as lab,
    ):
        for node in nodes:
            lab.wait_booted(node, 60)
            lab.exec(
                node,
                ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"],
            )
        wait_for("the group online", lambda: owner(lab, nodes) != "", 60)
        time.sleep(5)  # let the activity of the startup end
        rows = cost(lab, owner(lab, nodes), options.seconds)
        for name, row in rows.items():
            print(
                f"{name:<17} {row['cpu_percent']:6.2f} % of a core"
                + (f" {row['resident_mb']:7.1f} MB, {row['share_mb']:.1f} MB in shares" if "share_mb" in row else ""),
                flush=True,
            )
        ends = [stop_and_wait(lab, nodes) for _ in range(options.rounds)]
    print(
        f"SIGSTOP to reset, timeout {options.timeout}: median {statistics.median(ends):.2f} s "
        f"({min(ends):.2f}-{max(ends):.2f}, {len(ends)} rounds)"
    )
    if options.json:
        Path(options.json).write_text(json.dumps({"cost": rows, "reset_s": ends}, indent=2) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
