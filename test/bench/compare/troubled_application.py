#!/usr/bin/python3 -IS
"""The application of troubles.py: an HTTP server that answers with its host's name, and its OCF agent.

Usage: troubled_application.py {start|stop|monitor|meta-data} [PORT]. Pacemaker passes the port as a parameter. While
the file BROKEN exists on a host, the server there answers with an error, and cannot start.
"""

import os
import signal
import socket
import sys
import time
from contextlib import suppress

PORT = 7000
BROKEN = "/var/tmp/broken"
PID_FILE = "/var/tmp/application-{port}.pid"
SUCCESS = 0
FAILED = 1
NOT_RUNNING = 7
META_DATA = '<resource-agent name="anything"><version>1.0</version><parameters/><actions/></resource-agent>'


def find_port() -> int:
    return int(sys.argv[2] if len(sys.argv) > 2 else os.environ.get("OCF_RESKEY_port", PORT))  # noqa: SIM112


def serve(listener: socket.socket) -> None:
    while True:
        with suppress(OSError), listener.accept()[0] as connection:
            connection.settimeout(0.1)
            connection.recv(4096)
            status = "503 Unavailable" if os.path.exists(BROKEN) else "200 OK"
            connection.sendall(f"HTTP/1.0 {status}\r\n\r\n{os.uname().nodename}\n".encode())


def start() -> int:
    if os.path.exists(BROKEN):
        return FAILED
    listener = socket.create_server(("", find_port()))
    pid = os.fork()
    if pid == 0:
        os.setsid()
        for descriptor in (0, 1, 2):
            os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
        serve(listener)
    with open(PID_FILE.format(port=find_port()), "w") as file:
        file.write(str(pid))
    return SUCCESS


def stop() -> int:
    while monitor() != NOT_RUNNING:
        with suppress(ProcessLookupError), open(PID_FILE.format(port=find_port())) as file:
            os.kill(int(file.read()), signal.SIGKILL)
        time.sleep(0.01)
    return SUCCESS


def monitor() -> int:
    try:
        with socket.create_connection(("127.0.0.1", find_port()), timeout=4) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return SUCCESS if b" 200 " in connection.recv(4096) else FAILED
    except ConnectionRefusedError:
        return NOT_RUNNING
    except OSError:
        return FAILED


def print_meta_data() -> int:
    print(META_DATA)
    return SUCCESS


if __name__ == "__main__":
    sys.exit({"start": start, "stop": stop, "monitor": monitor, "meta-data": print_meta_data}[sys.argv[1]]())
