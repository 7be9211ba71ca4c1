"""Measures `sundog incident list` by the number of incidents: python test/bench/incidents.py [COUNT...]"""

import json
import sys
import tempfile
import time
from pathlib import Path

from sundog.incident import queries
from sundog.incident.correlate import format_timestamp

FAILOVER = (
    ("MOVE", "n1", "moves from n1 to n2"),
    ("ASSIGNED", "n2", "goes to n2"),
    ("GROUP-ONLINE", "n2", "is online on n2"),
)


def write_cluster_history(folder: Path, count: int) -> None:
    with open(folder / "chronicle", "w", encoding="utf-8") as file:
        for number in range(count):
            for step, (code, node, text) in enumerate(FAILOVER):
                entry = {
                    "time": format_timestamp(1.7e9 + 100 * number + step),
                    "code": code,
                    "severity": "notice",
                    "group": "db",
                    "node": node,
                    "text": f"group db {text}: ill on n1: sql: no answer",
                    "ledger": 3 * number + step,
                    **({} if step else {"was": "n1"}),
                }
                file.write(json.dumps(entry) + "\n")


def main() -> None:
    for count in map(int, sys.argv[1:] or ("1000", "2000", "4000", "8000")):
        with tempfile.TemporaryDirectory() as folder:
            write_cluster_history(Path(folder), count)
            began = time.process_time()
            queries.incidents(folder, 20)
            print(f"{count} incidents: {time.process_time() - began:.2f} s of CPU")


if __name__ == "__main__":
    main()
