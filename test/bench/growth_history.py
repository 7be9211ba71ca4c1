"""The rows of growth.py about the history: a cluster of idle.py is measured new, and then with full files."""

import json
import os
import statistics
import tempfile
import time
from pathlib import Path
from signal import SIGKILL
from typing import Any, NamedTuple

import idle
import memory

from sundog.control.client import CONTROL
from sundog.daemon._history.history_store import HistoryStore
from sundog.incident.availability import read_availability
from sundog.incident.history_merge import MAX_RECORDS
from sundog.incident.timestamps import format_timestamp, parse_timestamp
from sundog.journal.writer import MAX_FILE_BYTES
from sunlab.lab import Lab
from sunlab.measure.process_usage import children_cpu_s, exact_cpu_s
from unit.incident.long_history import LongHistory

OWNER = "n1"
RESTART_INTERVAL_S = 360
QUIET_S = 7200
SCRAPES = 8
SCRAPE = f"""
import json, socket, sys
for op in ["status", "links", "quorum", "monitors", "outages", "alerts"] * {SCRAPES}:
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(sys.argv[1])
        control.sendall(json.dumps(dict(op=op)).encode() + b"\\n")
        assert json.loads(control.makefile().readline())["ok"]
"""
#: A switchover is counted for two passes of alertd.
SWITCHOVER_S = 6.0


class Costs(NamedTuple):
    memory_mb: float
    scrape_ms: float
    alertd_ms: float


def measure_costs(lab: Lab) -> Costs:
    pids = idle.processes(lab, OWNER)

    def read_coordinator_s() -> float:
        return sum(exact_cpu_s(pid) + children_cpu_s(pid) for name, pid in pids.items() if name.startswith("sundogd"))

    before_s = read_coordinator_s()
    lab.exec(OWNER, ["python3", "-c", SCRAPE, CONTROL])
    scrape_s = (read_coordinator_s() - before_s) / SCRAPES
    switchovers = []
    for target in ("n2", OWNER) * 2:
        before_s = exact_cpu_s(pids["alertd"])
        ends_at = time.monotonic() + SWITCHOVER_S
        lab.exec(OWNER, ["sundog", "group", "move", "tcp", "--node", target])
        time.sleep(max(ends_at - time.monotonic(), SWITCHOVER_S / 2))
        switchovers.append(exact_cpu_s(pids["alertd"]) - before_s)
    return Costs(memory.print_memory(pids), 1000 * scrape_s, 1000 * statistics.mean(switchovers))


def read_entries(lab: Lab, name: str) -> list[dict[str, Any]]:
    return list(map(json.loads, lab.path(OWNER, f"/var/sundog/{name}").read_text().splitlines()))


def backdate(record: dict[str, Any], seconds: float) -> str:
    changes = {"time": format_timestamp(parse_timestamp(record["time"]) - seconds)}
    changes.update({name: record[name] - seconds for name in ("order", "seen") if name in record})
    return json.dumps({**record, **changes, "clock": [record["clock"][0], record["clock"][1] - seconds]}) + "\n"


def fill_files(lab: Lab) -> None:
    """Kill the server, and repeat the records of its restart. The coordinators find the files as after an upgrade."""
    earlier = read_entries(lab, "history")
    os.kill(next(pid for pid, line in idle.command_lines(lab, OWNER).items() if line.startswith(idle.SERVER)), SIGKILL)
    idle.wait_for(
        "the restart",
        lambda: any(one["code"] == "GROUP-BACK" for one in read_entries(lab, "history")[len(earlier) + 2 :]),
        90,
    )
    restart = read_entries(lab, "history")[len(earlier) :]
    count = MAX_RECORDS // len(restart) + 1
    lines = [backdate(record, QUIET_S + count * RESTART_INTERVAL_S) for record in earlier]
    for age_s in reversed(range(0, count * RESTART_INTERVAL_S, RESTART_INTERVAL_S)):
        lines += [backdate({**record, "at": record["at"] - age_s}, QUIET_S + age_s) for record in restart]
    journal = lab.path(OWNER, "/var/sundog/journal").read_text()
    journal *= MAX_FILE_BYTES // len(journal) - 1
    files = {"history": lines, "chronicle.1": lines[-2000:-1000], "chronicle": lines[-1000:]}
    for node in memory.NODES:
        for name, content in {**files, "journal.1": [journal], "journal": [journal]}.items():
            lab.path(node, f"/var/sundog/{name}").write_text("".join(content))
    for node in memory.NODES:
        pids = idle.processes(lab, node)
        os.kill(pids["sundogd"], SIGKILL)
        idle.wait_for("the checkpoint", lab.path(node, "/var/sundog/history-recent").exists, 90)
        os.kill(pids["alertd"], SIGKILL)
    time.sleep(idle.SETTLE_S)


def measure_availability() -> tuple[float, float]:
    """Return the reported and the true availability of a group whose neighbour has rotated the history."""
    began_at = time.time() - 7 * 86400
    past = LongHistory(began_at)
    with tempfile.TemporaryDirectory(prefix="sundog-growth-") as folder:
        HistoryStore(folder, "shop").add(past.start("db") + past.flap("web", 5039, 120) + past.switch_over("db", 10))
        return read_availability(folder, ["db"])["groups"]["db"]["percent"], 100 - 100 * 10 / (time.time() - began_at)


def measure() -> list[tuple[str, str, str, str]]:
    with (
        tempfile.TemporaryDirectory(prefix="sundog-growth-") as folder,
        Lab.up(idle.lay_out(Path(folder), memory.NODES, "10s", monitored=True)) as lab,
    ):
        idle.start_cluster(lab, memory.NODES)
        new = measure_costs(lab)
        fill_files(lab)
        full = measure_costs(lab)
    ratios = [
        f"{one / base:.2f} ({one:.0f} to {base:.0f} {unit})" for one, base, unit in zip(full, new, ("MB", "ms", "ms"))
    ]
    reported, true = measure_availability()
    return [
        ("Memory of an owner, full history to new", "2.8", ratios[0], "1.1"),
        ("CPU of a metrics scrape, full to new", "6", ratios[1], "1.5"),
        ("CPU of alertd in a switchover, full to new", "140", ratios[2], "1.5"),
        ("Availability after rotation, one switchover of 10 s", "68 %", f"{reported:.4f} %", f"{true:.4f} %"),
    ]
