"""Measures the memory, CPU and latency of a witness that serves many clusters. usage: test/bench/witness.py

Each cluster has a leader that writes and a follower that reads, ten times in a timeout of 2 s, as real nodes do. Then
one leader writes as fast as it can, which gives the duration of an exchange.
"""

import argparse
import base64
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path.insert(0, str(TOP / "lib"))

from sundog.core.ledger.ledger import GroupEntry, Ledger  # noqa: E402
from sundog.core.messages.frames import Block  # noqa: E402
from sundog.quorum.witness_client import WitnessClient  # noqa: E402
from sunlab.measure.process_usage import cpu_s, resident_mb  # noqa: E402

BEAT_S = 0.2
KEY = bytes(range(32))


def start_witness(folder: Path, port: int, clusters: int) -> "subprocess.Popen[bytes]":
    key = folder / "key"
    key.touch(0o600)
    key.write_bytes(base64.b64encode(KEY))
    lines = [f"listen: 127.0.0.1:{port}", f"directory: {folder}/store", "clusters:"]
    lines += [f"  c{number}: {{key_file: {key}}}" for number in range(clusters)]
    (folder / "witness.yaml").write_text("\n".join(lines) + "\n")
    process = subprocess.Popen(
        [sys.executable, "-m", "sundog.daemon.start", "--witness", "--config", str(folder / "witness.yaml")],
        env={**os.environ, "PYTHONPATH": str(TOP / "lib")},
        stderr=subprocess.PIPE,
    )
    assert process.stderr is not None
    process.stderr.readline()
    return process


def block(writer: str, counter: int) -> Block:
    groups = {f"g{number}": GroupEntry(reason="moved by an operator") for number in range(10)}
    return Block(writer, (1, writer), (1, writer), Ledger(version=1, groups=groups), 1, counter, 1, True)


def act_as_node(port: int, cluster: str, name: str, until: float, writes: bool) -> None:
    node = WitnessClient("127.0.0.1", port, cluster, name, KEY, 5.0)
    for counter in range(1 << 30):
        if time.monotonic() >= until:
            break
        node.exchange(block(name, counter) if writes else None)
        time.sleep(BEAT_S)
    node.close()


def measure_witness(port: int, pid: int, clusters: int, seconds: float) -> dict[str, float]:
    until = time.monotonic() + seconds
    nodes: list[threading.Thread] = [
        threading.Thread(target=act_as_node, args=(port, f"c{number}", name, until, name == "n1"))
        for number in range(clusters)
        for name in ("n1", "n2")
    ]
    before = cpu_s(pid)
    at = time.monotonic()
    for node in nodes:
        node.start()
    for node in nodes:
        node.join()
    cpu = 100 * (cpu_s(pid) - before) / (time.monotonic() - at)
    one = WitnessClient("127.0.0.1", port, "c0", "n1", KEY, 5.0)
    took = []
    for counter in range(300):
        at = time.monotonic()
        one.exchange(block("n1", counter))
        took.append(time.monotonic() - at)
    one.close()
    return {
        "clusters": clusters,
        "cpu_percent": round(cpu, 2),
        "resident_mb": round(resident_mb(pid), 1),
        "exchange_ms_median": round(1000 * statistics.median(took), 2),
        "exchange_ms_99": round(1000 * sorted(took)[int(len(took) * 0.99)], 2),
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", type=int, default=10)
    parser.add_argument("--seconds", type=float, default=20.0)
    parser.add_argument("--port", type=int, default=31220)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        process = start_witness(Path(folder), options.port, options.clusters)
        try:
            print(json.dumps(measure_witness(options.port, process.pid, options.clusters, options.seconds)))  # noqa: T201
        finally:
            process.terminate()
            process.wait()
    return 0


if __name__ == "__main__":
    sys.exit(main())
