"""Measures what the daemons cost in an idle cluster: CPU, wake-ups, started processes and memory.

usage: python test/bench/idle.py [--nodes N] [--timeout 2s] [--seconds 30] [--plain] [--json FILE]

Run it as root. The cluster has one group with a server, an address and a monitor, and an alert by mail. `--plain` omits
the monitor and the alert. There are three phases:

1. CPU, in percent of one core, and wake-ups are counted for `--seconds`. The commands that the daemons run are listed
   apart, because most of them are Python programs in the lab.
2. strace(1) counts the processes that the daemons start, for the same time.
3. With three or more nodes, a standby loses power. The others are measured again while the alert waits for a mail
   server that does not exist.

The memory of a host is the sum of RSS over all its daemons' processes, in MB. That sum counts the pages of Python and
its libraries once for each process; PSS divides them among all processes of the machine that use them.
"""

import argparse
import base64
import json
import os
import re
import secrets
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Any

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.exhaustion import child_of  # noqa: E402
from sunlab.demo.shop import status, wait_for  # noqa: E402
from sunlab.lab import Lab  # noqa: E402
from sunlab.measure.process_usage import children_cpu_s, exact_cpu_s, memory_mb, wakeups  # noqa: E402

DAEMONS = {
    "sundog.daemon.start": "sundogd",
    "sundog.failfast.main": "failfast",
    "sundog.monitord.main": "monitord",
    "sundog.alertd.main": "alertd",
}
SLEEPER = "/usr/bin/sleep 100000"
SERVER = "/usr/bin/socat TCP-LISTEN:8080,fork,reuseaddr /dev/null"
#: The activity of the startup ends within this time. It includes the first preflight.
SETTLE_S = 15
Row = dict[str, Any]


def lay_out(folder: Path, nodes: list[str], timeout: str, monitored: bool = False) -> Path:
    config = ["cluster: idle", "key_file: /etc/sundog/key", f"timing: {{timeout: {timeout}}}", "nodes:"]
    config += [f"  {node}: {{addresses: [10.79.0.{n}, 192.168.79.{n}]}}" for n, node in enumerate(nodes, 1)]
    config += [
        "links:",
        "  private: {type: lan, network: 192.168.79.0/24}",
        "  public: {type: lan, network: 10.79.0.0/24}",
        "groups:",
        "  tcp:",
        f"    nodes: [{', '.join(nodes)}]",
        "    resources:",
        f"      server: {{type: exec, start: '{SERVER if monitored else SLEEPER} &'}}",
        "      ip: {type: floating-ip, address: 10.79.0.100/24}",
    ]
    if monitored:
        config += [
            "    monitors:",
            "      port: {type: tcp, port: 8080}",
            "alerts:",
            "  ops: {type: mail, to: [ops@example.com], server: 127.0.0.1}",
        ]
    (folder / "cluster.yaml").write_text("\n".join(config) + "\n")
    (folder / "key").write_text(base64.b64encode(secrets.token_bytes(32)).decode() + "\n")
    lab: dict[str, Any] = {
        "lab": "idle",
        "networks": {"public": {"subnet": "10.79.0.0/24"}, "private": {"subnet": "192.168.79.0/24"}},
        "nodes": {
            node: {"addresses": {"public": f"10.79.0.{n}/24", "private": f"192.168.79.{n}/24"}}
            for n, node in enumerate(nodes, 1)
        },
        "files": {"/etc/sundog/cluster.yaml": "cluster.yaml", "/etc/sundog/key": {"from": "key", "mode": "0600"}},
    }
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


def command_lines(lab: Lab, node: str) -> dict[int, str]:
    """Return the command line of each process of the node, by the machine's pid."""
    found = {}
    for folder, _, _ in os.walk(lab.places.cgroup(node)):
        try:
            for pid in Path(folder, "cgroup.procs").read_text().split():
                found[int(pid)] = Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")
        except OSError:
            continue  # a command has just ended
    return found


def processes(lab: Lab, node: str) -> dict[str, int]:
    """Return the machine's pid of each process of the node's daemons, by name."""
    lines = command_lines(lab, node)
    found: dict[str, int] = {}
    for module, name in DAEMONS.items():
        pids = [pid for pid, line in lines.items() if module in line]
        for pid in pids:
            is_child = any(child_of(parent, [pid]) for parent in pids)
            found[f"{name}'s child" if is_child else name] = pid
    # A spawner's child looks the same until its exec, but its parent is no daemon.
    spawners = [pid for pid, line in lines.items() if "spawner_main.py" in line]
    for name, parent in list(found.items()):
        spawner = child_of(parent, spawners)
        if spawner:
            found[name.removesuffix("'s child") + "'s spawner"] = spawner
    return found


def read_counters(pid: int) -> tuple[float, float, int]:
    return exact_cpu_s(pid), children_cpu_s(pid), wakeups(pid)


def measure(lab: Lab, nodes: list[str], seconds: float) -> list[Row]:
    """Return a row with the CPU, wake-ups and memory of each process."""
    pids = {(node, name): pid for node in nodes for name, pid in processes(lab, node).items()}
    began = time.monotonic()
    before = {pid: read_counters(pid) for pid in pids.values()}
    time.sleep(seconds)
    took = time.monotonic() - began
    rows = []
    for (node, name), pid in pids.items():
        own, commands, woken = ((new - old) / took for new, old in zip(read_counters(pid), before[pid]))
        rows.append(
            {
                "node": node,
                "daemon": name,
                "cpu_percent": 100 * own,
                "commands_cpu_percent": 100 * commands,
                "wakeups_per_s": woken,
                "resident_mb": memory_mb(pid, "Rss:"),
                "proportional_mb": memory_mb(pid, "Pss:"),
                "private_mb": memory_mb(pid, "Private_"),
            }
        )
    seen = status(lab, nodes[0])
    for row in rows:
        role = "leader" if row["node"] == seen["leader"] else "follower"
        row["role"] = f"{role} owner" if seen["groups"]["tcp"]["owner"] == row["node"] else role
    return rows


def count_commands(lab: Lab, nodes: list[str], seconds: float, folder: Path) -> dict[str, dict[str, float]]:
    """Return for each node how often a minute its daemons start each program. Their children's count too."""
    tracers = []
    try:
        for node in nodes:
            # The coordinator is not slowed down by tracing: it starts processes only through its spawner.
            traced = [f"--attach={pid}" for name, pid in processes(lab, node).items() if name != "sundogd"]
            options = ["-f", "-qq", "--trace=execve", "--signal=none", f"--output={folder / node}.trace"]
            tracers.append(subprocess.Popen(["strace", *options, *traced]))
        time.sleep(seconds)
        if any(tracer.poll() is not None for tracer in tracers):
            sys.exit("idle: strace has ended early, so the processes cannot be counted")
    finally:
        for tracer in tracers:
            tracer.terminate()
            tracer.wait()
    counts = {}
    for node in nodes:
        calls = re.findall(r'(?m)^(\d+) +execve\("([^"]+)"', (folder / f"{node}.trace").read_text())
        first_by_pid = dict(reversed(calls))
        programs = Counter(os.path.basename(path) for path in first_by_pid.values())
        counts[node] = {program: count * 60 / seconds for program, count in programs.most_common()}
    return counts


def cause_alert(lab: Lab, nodes: list[str]) -> list[str]:
    """Cut the power of a standby, wait until an attempt to send the alert has failed, and return the other nodes."""
    owner = status(lab, nodes[0])["groups"]["tcp"]["owner"]
    victim = max(node for node in nodes if node != owner)
    lab.kill(victim)

    def has_failed() -> bool:
        listed = lab.exec(owner, ["sundog", "alert", "list", "--json"], check=False)
        if '"waiting"' in listed.stdout and json.loads(listed.stdout)["alerts"][0]["trouble"]:
            return True
        time.sleep(2)
        return False

    wait_for("an alert that cannot be sent", has_failed, 120)
    return [node for node in nodes if node != victim]


def print_rows(title: str, rows: list[Row], only_totals: bool = False) -> None:
    columns = {
        "cpu_percent": "CPU %",
        "commands_cpu_percent": "commands %",
        "wakeups_per_s": "wake-ups/s",
        "resident_mb": "RSS MB",
        "proportional_mb": "PSS MB",
        "private_mb": "private MB",
    }
    print(f"{title:<40}" + "".join(f"{heading:>12}" for heading in columns.values()))
    for node in dict.fromkeys(row["node"] for row in rows):
        own = [row for row in rows if row["node"] == node]
        total = {
            **own[0],
            "daemon": f"all {len(own)} processes",
            **{key: sum(row[key] for row in own) for key in columns},
        }
        for row in [total] if only_totals else [*own, total]:
            figures = "".join(f"{row[key]:12.2f}" for key in columns)
            print(f"{node:<5}{row['role']:<15}{row['daemon']:<20}{figures}")


def start_cluster(lab: Lab, nodes: list[str]) -> None:
    for node in nodes:
        lab.wait_booted(node, 60)
    for node in nodes:
        lab.exec(
            node, ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"]
        )
    wait_for(
        "the group online",
        lambda: status(lab, nodes[-1]).get("groups", {}).get("tcp", {}).get("state") == "online",
        60,
    )
    time.sleep(SETTLE_S)


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--timeout", default="2s")
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--plain", action="store_true", help="configure no monitor and no alert")
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    nodes = [f"n{number}" for number in range(1, options.nodes + 1)]
    results: dict[str, Any] = {}
    with (
        tempfile.TemporaryDirectory(prefix="sundog-idle-") as folder,
        Lab.up(lay_out(Path(folder), nodes, options.timeout, monitored=not options.plain)) as lab,
    ):
        start_cluster(lab, nodes)
        results["idle"] = measure(lab, nodes, options.seconds)
        print_rows("idle", results["idle"])
        results["commands_per_minute"] = count_commands(lab, nodes, options.seconds, Path(folder))
        for node, counts in results["commands_per_minute"].items():
            programs = ", ".join(f"{program} {count:.0f}" for program, count in counts.items())
            print(f"{node} starts {sum(counts.values()):.0f} processes a minute: {programs or 'none'}")
        if not options.plain and len(nodes) > 2:
            survivors = cause_alert(lab, nodes)
            results["alert_waits"] = measure(lab, survivors, min(options.seconds, 10))
            print_rows("while an alert waits", results["alert_waits"], only_totals=True)
    if options.json:
        Path(options.json).write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
