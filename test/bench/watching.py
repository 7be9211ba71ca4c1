"""Measures the cost of many health checks: monitord itself, the commands that it runs, and delayed heartbeats.

usage: python test/bench/watching.py [--resources 200] [--seconds 60] [--timeout 2s] [--json FILE]

Run it as root. Three of five resources are commands with a probe, and the others are floating addresses. CPU is in
percent of one core (proc(5)), and memory is in MB. The lab's commands are Python programs and cost more than a real
host's, so they are counted separately. The kernel of the other host timestamps the frames. If none is late, the longest
gap is a tenth of `timing.timeout`.
"""

import argparse
import json
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test"), str(Path(__file__).parent)]

import idle  # noqa: E402

from lab.exhaustion import child_of, command_line  # noqa: E402
from sunlab.demo.shop import status, wait_for  # noqa: E402
from sunlab.lab import Lab  # noqa: E402
from sunlab.measure.process_usage import children_cpu_s, cpu_s, memory_mb, resident_mb  # noqa: E402

MONITOR = "svc:/system/sundog/monitor:default"
GROUPS = 4
#: Listens for the given seconds, and prints the longest gap between two frames from 192.168.79.1 to UDP port 3121.
LISTEN = """
import socket, struct, sys, time
line = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x800))
line.setsockopt(socket.SOL_SOCKET, 35, 1)               # SO_TIMESTAMPNS
line.settimeout(1)
end, last, longest = time.monotonic() + float(sys.argv[1]), None, 0.0
while time.monotonic() < end:
    try:
        packet, about, _, _ = line.recvmsg(2048, 64)
    except TimeoutError:
        continue
    if packet[9] == 17 and packet[12:16] == bytes([192, 168, 79, 1]) and packet[22:24] == struct.pack("!H", 3121):
        at = struct.unpack("qq", about[0][2])
        at = at[0] + at[1] / 1e9
        longest, last = max(longest, at - last if last else 0.0), at
print(longest)
"""


def lay_out(folder: Path, count: int, timeout: str) -> Path:
    """Write the hosts of idle.py, with other groups."""
    file = idle.lay_out(folder, ["n1", "n2"], timeout)
    lines = (folder / "cluster.yaml").read_text().partition("groups:")[0].splitlines()
    lines.append("groups:")
    for group in range(GROUPS):
        lines += [f"  g{group}:", "    nodes: [n1, n2]", "    resources:"]
        for number in range(group, count, GROUPS):
            if number // GROUPS % 5 < 3:
                lines.append(f"      r{number}: {{type: exec, start: /usr/bin/sleep 100000 &, probe: /usr/bin/true}}")
            else:
                lines.append(f"      r{number}: {{type: floating-ip, address: 10.79.0.{number + 20}/24}}")
    (folder / "cluster.yaml").write_text("\n".join(lines) + "\n")
    lab = json.loads(file.read_text())
    lab["lab"] = f"watch{os.getpid() % 100000}"
    file.write_text(json.dumps(lab))
    return file


def monitors(lab: Lab) -> list[int]:
    """Return the machine's pids of monitord's processes and of its spawner."""
    pids = [
        int(pid)
        for folder, _, _ in os.walk(lab.places.cgroup("n1"))
        for pid in Path(folder, "cgroup.procs").read_text().split()
    ]
    own = [pid for pid in pids if "sundog.monitord" in command_line(pid)]
    spawners = [pid for pid in pids if "spawner_main.py" in command_line(pid)]
    return own + list(filter(None, (child_of(pid, spawners) for pid in own)))


def longest_pause_s(lab: Lab, seconds: float) -> float:
    """Return the longest gap between two frames from n1."""
    listening = lab.exec("n2", ["/usr/bin/python3", "-c", LISTEN, str(seconds)], timeout=seconds + 30)
    return float(listening.stdout)


def health_states(lab: Lab) -> list[str]:
    return [row["state"] for group in status(lab, "n1").get("groups", {}).values() for row in group["watch"].values()]


def measure(lab: Lab, seconds: float) -> dict[str, Any]:
    pids = monitors(lab)
    own = sum(map(cpu_s, pids))
    others = sum(map(children_cpu_s, pids))
    began = time.monotonic()
    pause_s = longest_pause_s(lab, seconds)
    took_s = time.monotonic() - began
    return {
        "own_percent": 100 * (sum(map(cpu_s, pids)) - own) / took_s,
        "commands_percent": 100 * (sum(map(children_cpu_s, pids)) - others) / took_s,
        "resident_mb": sum(map(resident_mb, pids)),
        "share_mb": sum(memory_mb(pid, "Pss:") for pid in pids),
        "pause_s": pause_s,
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--resources", type=int, default=200)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--timeout", default="2s")
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    with (
        tempfile.TemporaryDirectory(prefix="sundog-watching-") as folder,
        Lab.up(lay_out(Path(folder), options.resources, options.timeout)) as lab,
    ):
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        lab.exec(
            "n1", ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"]
        )
        lab.exec(
            "n2", ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"]
        )
        wait_for("all resources healthy", lambda: health_states(lab) == ["good"] * options.resources, 300)
        found = measure(lab, options.seconds)
        lab.exec("n1", ["svcadm", "disable", "-s", MONITOR])
        found["pause_without_s"] = longest_pause_s(lab, options.seconds)
    print(
        f"{options.resources} resources: monitord {found['own_percent']:.2f} % of a core, its commands "
        f"{found['commands_percent']:.2f} %; {found['resident_mb']:.1f} MB, {found['share_mb']:.1f} MB in shares; "
        f"longest pause between frames {1000 * found['pause_s']:.0f} ms, without it "
        f"{1000 * found['pause_without_s']:.0f} ms, with a timeout of {options.timeout}"
    )
    if options.json:
        Path(options.json).write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
