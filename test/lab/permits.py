"""A stand-in for the coordinator on the control socket, which permits every start.

usage: permits.py CONTROL FORCE LOG

Permits allow force while the file FORCE exists. FORCE.known holds the group's resource identities as JSON. Requests are
appended to LOG, one a line. The script runs on a lab node, with that node's Python.
"""

import json
import os
import socketserver
import sys
from typing import Any

CONTROL, FORCE, LOG = sys.argv[1:]


def read_identities() -> Any:
    if not os.path.exists(f"{FORCE}.known"):
        return {}
    with open(f"{FORCE}.known") as file:
        return json.load(file)


class PermitHandler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            with open(LOG, "ab") as log:
                log.write(line)
            answer: dict[str, Any] = {"ok": True}
            if json.loads(line)["op"] == "permit":
                answer.update(epoch=1, force=os.path.exists(FORCE), why="a test says so", known=read_identities())
            self.wfile.write(json.dumps(answer).encode() + b"\n")


os.makedirs(os.path.dirname(CONTROL), exist_ok=True)  # every boot removes the directory
if os.path.exists(CONTROL):
    os.unlink(CONTROL)
with socketserver.ThreadingUnixStreamServer(CONTROL, PermitHandler) as server:
    server.daemon_threads = True
    server.serve_forever()
