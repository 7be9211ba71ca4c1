"""Hosts in the lab for floor.py, on which it can also record every process."""

import contextlib
import ipaddress
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import yaml

from bench.floor_parts.process_trace import format_profile
from bench.floor_parts.testbed import PARTS, BenchGroup, BenchHost, define_groups
from bench.floor_parts.turns import Contestant
from sunlab.lab import Lab

TRACE = "/run/floor-trace"


@contextlib.contextmanager
def boot_lab(group_count: int) -> Iterator[tuple[list[BenchHost], list[BenchGroup]]]:
    """One group gets two hosts. Several get one, because the two parts of their switchovers would overlap."""
    disks = [f"c1t{number}d0s0" for number in range(group_count)]
    numbers = (1, 2) if group_count == 1 else (1,)
    nodes = {f"n{number}": {"addresses": {"public": f"10.79.0.{number}/24"}} for number in numbers}
    layout = {
        "lab": f"fl{os.getpid()}",
        "networks": {"public": {"subnet": "10.79.0.0/24"}},
        "disks": {disk: {"size": "96M"} for disk in disks},
        "nodes": nodes,
        "files": {"/opt/trace.so": "trace.so"},
    }
    with tempfile.TemporaryDirectory(prefix="sundog-bench-") as place:
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", f"{place}/trace.so", PARTS / "trace.c"], check=True)
        Path(place, "lab.yaml").write_text(yaml.safe_dump(layout), encoding="utf-8")
        with Lab.up(Path(place, "lab.yaml")) as lab:
            for node in nodes:
                lab.wait_booted(node, 60)
            hosts = [BenchHost(lab.argv(node, ["/sbin/sh", "-c"]), lab.environment(node)) for node in nodes]
            yield hosts, define_groups(disks, ipaddress.IPv4Interface("10.79.0.101/24"))


def begin_trace(host: BenchHost) -> None:
    host.run(f": > {TRACE}; echo /opt/trace.so >> /etc/ld.so.preload")


def print_profile(contestant: Contestant) -> None:
    """Record one more turn, and print each process of its start and stop. Recording slows every later process."""
    for host in contestant.hosts:
        begin_trace(host)
    timings = contestant.take_turn()
    for phase, host in ("start", contestant.hosts[0]), ("stop", contestant.hosts[-1]):
        timing = timings[phase]
        print(f"\n{contestant.title}, {phase}: {timing.took_s * 1000:.0f} ms")
        print("\n".join(format_profile(host.run(f"cat {TRACE}"), timing.began_at, timing.began_at + timing.took_s)))
