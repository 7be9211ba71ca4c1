"""syslogd(8): forwards messages from /dev/log to files and other hosts, according to /etc/syslog.conf.

SIGHUP reloads the configuration. Options are not modelled. As on Solaris, a missing log file is not created.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import _socket
import os
import select
import sys
import time

from sunlab.syslog import conf
from sunlab.syslog.message import Message, parse

LOG_SOCKET = "/dev/log"
CONF = "/etc/syslog.conf"
PID_FILE = "/run/syslog.pid"
PORT = 514


def main(argv: list[str]) -> int:
    if argv:
        sys.stderr.write(f"syslogd: sunlab: not modelled: {' '.join(argv)}\n")
        return 1
    if os.path.exists(LOG_SOCKET):
        os.unlink(LOG_SOCKET)
    listener = _socket.socket(_socket.AF_UNIX, _socket.SOCK_DGRAM)
    listener.bind(LOG_SOCKET)
    os.chmod(LOG_SOCKET, 0o666)
    if os.fork():
        os._exit(0)  # the socket accepts messages, so the start method can return
    with open(PID_FILE, "w") as file:
        file.write(f"{os.getpid()}\n")
    serve(listener)
    return 0


def serve(listener: _socket.socket) -> None:
    udp_socket = _socket.socket(_socket.AF_INET, _socket.SOCK_DGRAM)
    wakeup_read, wakeup_write = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    _signal.set_wakeup_fd(wakeup_write)
    _signal.signal(_signal.SIGHUP, lambda *_: None)
    rules = read_rules()
    while True:
        ready = select.select([listener.fileno(), wakeup_read], [], [])[0]
        if wakeup_read in ready:
            os.read(wakeup_read, 64)
            rules = read_rules()
        if listener.fileno() in ready:
            deliver(parse(listener.recv(65536)), rules, udp_socket)


def read_rules() -> list[conf.Rule]:
    """Return the rules of syslog.conf, and report its errors on standard error."""
    try:
        with open(CONF, encoding="utf-8") as file:
            rules, problems = conf.parse_rules(file.read())
    except OSError as error:
        rules = []
        problems = [f"syslogd: {CONF}: {error.strerror}"]
    for problem_line in problems:
        sys.stderr.write(problem_line + "\n")
    return rules


def deliver(message: Message, rules: list[conf.Rule], udp_socket: _socket.socket) -> None:
    """Send the message to the file or host of every rule that matches it."""
    line = message.format_line(time.strftime("%b %e %H:%M:%S"), os.uname().nodename)
    for rule in rules:
        if not rule.matches(message.facility, message.level):
            continue
        try:
            if rule.action.startswith("@"):
                text = f"<{message.facility << 3 | message.level}>{line}"
                udp_socket.sendto(text.encode()[:1024], (rule.action[1:], PORT))
                continue
            out = os.open(rule.action, os.O_WRONLY | os.O_APPEND | os.O_NOCTTY)
            os.write(out, f"{line}\n".encode())
            os.close(out)
        except OSError as error:
            sys.stderr.write(f"syslogd: {rule.action}: {error.strerror}\n")
