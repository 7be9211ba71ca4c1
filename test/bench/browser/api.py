"""Measures the console with many large clusters: time of the first reply, time of an update, and memory.

usage: python test/bench/browser/api.py [--clusters 5] [--hosts 32] [--groups 500] [--pages 10]

The console is a separate process, queried over HTTPS. Each cluster is the coordinator's real control socket in front of
a synthetic status, because 160 hosts do not fit on one machine. An update is timed from the change of that status.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from http.client import HTTPException
from pathlib import Path

TOP = Path(__file__).parents[3]
sys.path[:1] = [str(TOP / "lib"), str(TOP / "test")]

from sunlab.measure.process_usage import cpu_s  # noqa: E402
from unit.console.console_server import Browser, serve  # noqa: E402

ROUNDS = 20


def status(name, hosts, groups):
    nodes = [f"host{number}" for number in range(hosts)]
    resources = ("data", "zone", "app", "ip")
    good = {"state": "good", "said": "it answers", "for_s": 100.0}
    return {
        "cluster": name,
        "node": nodes[0],
        "leader": nodes[0],
        "maintenance": [],
        "waits": "",
        "fence": {},
        "host": {},
        "nodes": {
            node: {
                "state": "up",
                "boot_id": "0" * 16,
                "hostid": "0" * 8,
                "since_s": 100.0,
                "links": {"private": "up", "public": "up"},
            }
            for node in nodes
        },
        "groups": {
            f"group{number}": {
                "state": "online",
                "owner": nodes[number % hosts],
                "epoch": 1,
                "wanted": "online",
                "failures": [],
                "why": "it is the first of its nodes that fits",
                "since_s": 100.0,
                "since": "2026-01-01T00:00:00Z",
                "why_since": "2026-01-01T00:00:00Z",
                "resources": dict.fromkeys(resources, "online"),
                "watch": dict.fromkeys(() if number % hosts else resources, good),
                "monitors": {"page": {"type": "http", "resource": "app", **good}},
            }
            for number in range(groups)
        },
    }


def add_metrics_handlers(shop):
    """Add handlers for the operations that a metrics scrape uses besides the status."""

    def always(**answer):
        async def handler(call, **words):
            return {"ok": True, **answer}

        return handler

    nodes = shop.now["nodes"]
    leader = shop.now["leader"]
    shop.control._handlers.update(
        links=always(
            links={
                "leader": leader,
                "node": leader,
                "links": [
                    {"from": one, "to": other, "link": link, "state": "up", "for_s": None}
                    for one in nodes
                    for other in nodes
                    if one != other
                    for link in ("private", "public")
                ],
            }
        ),
        quorum=always(
            quorum={
                "leader": leader,
                "majority": [3],
                "waits": "",
                "holders": {node: {"votes": True, "kind": "node", "state": "answers"} for node in list(nodes)[:5]},
            }
        ),
        monitors=always(
            unreached={},
            monitors=[
                {
                    "group": name,
                    "monitor": "page",
                    "node": one["owner"],
                    "state": "good",
                    "took_s": 0.01,
                    "within_s": 10,
                }
                for name, one in shop.now["groups"].items()
            ],
        ),
        outages=always(outages={}),
    )


def move(shop, turn):
    owner = f"host{(turn + 1) % len(shop.now['nodes'])}"
    groups = shop.now["groups"]
    shop.becomes(version=1000 + turn, groups={**groups, "group0": {**groups["group0"], "owner": owner}})


def by_api(client, shop, pid):
    def report(what, work, rounds=ROUNDS):
        times_s = []
        console_s = cpu_s(pid)
        own_s = time.process_time()
        for turn in range(rounds):
            time.sleep(0.3)
            began = time.monotonic()
            work(turn)
            times_s.append(time.monotonic() - began)
        print(
            f"{what:38} median {1000 * statistics.median(times_s):4.0f} ms, worst {1000 * max(times_s):4.0f} ms; "
            f"CPU each: console {1000 * (cpu_s(pid) - console_s) / rounds:.0f} ms, "
            f"clusters and clients {1000 * (time.process_time() - own_s) / rounds:.0f} ms"
        )

    def update(turn):
        move(shop, turn)
        next(event for _, event in events if event["status"]["version"] == 1000 + turn)

    report("GET /api/v1/clusters, new connection", lambda _: client.get("/api/v1/clusters").json)
    with client.events() as events:
        report("a move, until its event is read", update)
    report("GET /metrics", lambda _: client.get("/metrics").text.index("sundog_link_up{"), 5)


def drain(client):
    with suppress(OSError, HTTPException), client.open("GET", "/api/v1/events") as response:
        while response.read1(1 << 20):
            pass


def measure(options, folder, stack):
    from unit.control.fake_daemon import coordinator

    shops = [stack.enter_context(coordinator(folder, f"cluster{number}")) for number in range(options.clusters)]
    for shop in shops:
        shop.becomes(**status(Path(shop.path).name, options.hosts, options.groups))
        add_metrics_handlers(shop)
    console = stack.enter_context(
        subprocess.Popen(
            [sys.executable, __file__, "--serve", *(shop.path for shop in shops)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
    )
    client = Browser(*json.loads(console.stdout.readline()))
    client.log_in()
    for _ in range(options.pages):
        threading.Thread(target=drain, args=(client,), daemon=True).start()
    print(
        f"{options.clusters} clusters of {options.hosts} hosts and {options.groups} groups each, {options.pages} other "
        f"streams, {len(client.get('/api/v1/clusters').text) / 1e6:.1f} MB of status"
    )
    by_api(client, shops[0], console.pid)
    peak_kb = Path(f"/proc/{console.pid}/status").read_text().split("VmHWM:")[1].split()[0]
    print(f"the console's peak memory: {int(peak_kb) / 1024:.0f} MB; load {os.getloadavg()[0]:.1f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name, default in (("clusters", 5), ("hosts", 32), ("groups", 500), ("pages", 10)):
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--serve", nargs="+", help=argparse.SUPPRESS)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        if options.serve:
            served = stack.enter_context(serve({Path(path).name: [path] for path in options.serve}, folder))
            print(json.dumps([served.port, str(served.certificate)]), flush=True)
            sys.stdin.read()
        else:
            measure(options, Path(folder), stack)


if __name__ == "__main__":
    main()
