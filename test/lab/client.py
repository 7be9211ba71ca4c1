"""A client in the lab that polls a web server continuously, and reports each request that failed."""

import subprocess
from typing import Any

from sunlab.lab import Lab

_CLIENT = """
import socket, sys, threading, time
over, answers = threading.Event(), 0
threading.Thread(target=lambda: (sys.stdin.read(), over.set()), daemon=True).start()
while not over.wait(float(sys.argv[3])):
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 1) as one:
            one.settimeout(30)          # The kernel accepts at once, but the server may have to wait for a processor.
            one.sendall(b"HEAD / HTTP/1.0\\r\\n\\r\\n")
            answers += one.recv(100).startswith(b"HTTP/1.0 200")
    except OSError as error:
        print("missed at", time.strftime("%T"), error)
print("answers:", answers)
"""
_WAIT_FOR_LISTENER = """
import socket, sys, time
while True:
    try:
        socket.create_connection((sys.argv[1], int(sys.argv[2])), 1).close()
        break
    except OSError:
        time.sleep(0.1)
"""


def start_polling(lab: Lab, node: str, address: str, port: int, every_s: float = 0.05) -> "subprocess.Popen[Any]":
    """Start the client on `node` once the server listens.

    The wait is needed because a group is online before a server that it starts in the background listens.
    """
    lab.exec(node, ["/usr/bin/python3", "-IS", "-c", _WAIT_FOR_LISTENER, address, str(port)])
    return lab.popen(
        node,
        ["/usr/bin/python3", "-c", _CLIENT, address, str(port), str(every_s)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )


def stop_polling(client: "subprocess.Popen[Any]") -> str:
    """Stop the client. Return its list of failed requests, which is "" if there were none."""
    output, _ = client.communicate("", timeout=60)
    lost, _, answers = str(output).rpartition("answers: ")
    assert int(answers) > 20, output
    return lost
