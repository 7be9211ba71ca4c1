"""The part of floor.py that talks to a host's coordinator. It starts no process, and so hardly slows what it times.

usage: on_host.py leader NODES                      waits until so many nodes are up, and prints the leader
       on_host.py request REQUEST NODE CODE GROUP…  sends the request for all groups at once, and waits for CODE
       on_host.py follow OFFSET CODE GROUP…         waits for CODE beyond that offset of the journal

The last two print times as plain.sh does: of the beginning, of the end of each resource's method, and of CODE.
"""

import json
import os
import socket
import sys
import time
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Any

CONTROL = "/var/run/sundog/control"
JOURNAL = "/var/sundog/journal"
POLL_INTERVAL_S = 0.25
TIMEOUT_S = 900.0


def ask(requests: Sequence[dict[str, str]]) -> list[dict[str, Any]]:
    connections = [socket.socket(socket.AF_UNIX) for _ in requests]
    for connection, request in zip(connections, requests):
        connection.connect(CONTROL)
        connection.sendall(json.dumps(request).encode() + b"\n")
    return [json.loads(connection.makefile().readline()) for connection in connections]


def poll(what: str) -> Iterator[None]:
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        yield
        time.sleep(POLL_INTERVAL_S)
    sys.exit(f"timed out waiting for {what}")


def print_leader(node_count: int) -> None:
    for _ in poll("a leader"):
        try:
            status = ask([{"op": "status"}])[0].get("status", {})
        except OSError:
            continue
        if status.get("leader") and sum(node["state"] == "up" for node in status["nodes"].values()) == node_count:
            print(status["leader"])
            return


def read_entries(offset: int, what: str) -> Iterator[dict[str, Any]]:
    with open(JOURNAL, "rb") as journal:
        journal.seek(offset)
        rest = b""
        for _ in poll(what):
            *lines, rest = (rest + journal.read()).split(b"\n")
            yield from map(json.loads, lines)


def follow(offset: int, code: str, groups: Sequence[str]) -> None:
    waiting = set(groups)
    for entry in read_entries(offset, code):
        if entry["group"] not in waiting:
            continue
        if entry["severity"] in ("error", "critical"):
            sys.exit(entry["text"])
        at = datetime.fromisoformat(entry["time"]).timestamp()
        if entry["code"] == "GROUP-STARTING":
            print("began", at)
        for step, (_, ended_s_ago) in entry.get("steps", {}).items():
            print(step.split()[1], at - ended_s_ago)
        if entry["code"] == code:
            print("group", at)
            waiting.remove(entry["group"])
            if not waiting:
                return


def send_requests(request: str, node: str, code: str, *groups: str) -> None:
    offset = os.path.getsize(JOURNAL)
    target = {"node": node} if node else {}
    print("began", time.time())
    for reply in ask([{"op": "request", "request": request, "group": group, **target} for group in groups]):
        if not reply["ok"]:
            sys.exit(reply["error"])
    follow(offset, code, groups)


def main(action: str, *arguments: str) -> None:
    if action == "leader":
        print_leader(int(arguments[0]))
    elif action == "request":
        send_requests(*arguments)
    else:
        follow(int(arguments[0]), arguments[1], arguments[2:])


if __name__ == "__main__":
    main(*sys.argv[1:])
