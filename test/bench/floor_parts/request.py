"""Sends a request for each group to the coordinator, all at once, and prints when.

usage: request.py REQUEST GROUP...
"""

import json
import socket
import sys
import time

request, *groups = sys.argv[1:]
connections = {group: socket.socket(socket.AF_UNIX) for group in groups}
for connection in connections.values():
    connection.connect("/var/run/sundog/control")
began_at = time.time()
for group, connection in connections.items():
    connection.sendall(json.dumps({"op": "request", "request": request, "group": group}).encode() + b"\n")
for connection in connections.values():
    reply = json.loads(connection.makefile().readline())
    if not reply["ok"]:
        sys.exit(reply["error"])
print(began_at)
