"""Checks that use a host name tell which address is silent, and never blame the server for a hung resolver."""

import socket
import sys
import threading
from types import SimpleNamespace

import pytest

from sundog.kinds import MONITORS, Condition
from sundog.method_args import build_params
from sundog.monitor import SILENT, ask
from sundog.monitor.parts import name_lookup, zone_shell
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.sql import child_process_driver
from sundog.resource.parts.application.server import ReplyKind
from sundog.resource.parts.application.web_server import WebServer
from sundog.resource.postgresql import PostgreSQLServer
from sundog.system.run import CommandResult, run
from unit.fake_servers import fake_server, http_response, sends_http_response
from unit.ports import free_port

NAME = "shop.test"
ADDRESSES = ["::1", "127.0.0.2", "127.0.0.1"]
WITH_URL = ["http", "tomcat", "weblogic", "websphere", "wildfly"]
WITH_HOST = ["tcp", "ftp", "imap", "pop3", "smtp", "ldap", "nfs", "smb", "postgresql", "mysql"]
KEYS = {"tcp": {"expect": "x"}, "postgresql": {"user": "u"}, "mysql": {"user": "u"}, "dns": {"name": NAME}}
IPNODES = f'[ $1 = ipnodes ] && printf "%s\\t$2\\n" {" ".join(ADDRESSES)}'
AHOSTS = f'[ $1 = ahosts ] || {{ echo Try; return 1; }}; printf "%s  STREAM\\n" ::1 {" ".join(ADDRESSES)}'


def check(kind, port, within_s=30.0, **options):
    """Return the result, and the addresses that the check has reported."""
    target = {"url": f"http://{NAME}:{port}/"} if kind in WITH_URL else {"host": NAME, "port": str(port)}
    params = build_params(MONITORS.module(kind).Params, {**target, **KEYS.get(kind, {}), **options.pop("keys", {})})
    reported = []
    return ask(kind, params, within_s, on_resolved=reported.extend, **options), reported


def assert_resolver_is_blamed(state):
    error = name_lookup.ResolverSilent(NAME)
    assert (state.condition, state.code, state.warning) == (Condition.UNKNOWN, "", str(error))


@pytest.fixture
def resolver(monkeypatch):
    real = socket.getaddrinfo
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda _, port, **more: [real(address, port, **more)[0] for address in ADDRESSES]
    )


@pytest.fixture
def hung_resolver(monkeypatch):
    """Yield a function that returns the threads which wait for the resolver."""
    released = threading.Event()
    before = set(threading.enumerate())
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: released.wait())
    monkeypatch.setattr(name_lookup, "LOOKUP_FRACTION", 0.0001)
    yield lambda: set(threading.enumerate()) - before
    lookups = list(name_lookup._running.values())
    released.set()
    for lookup in lookups:
        lookup.join()


@pytest.fixture
def hung_port(monkeypatch):
    """Yield the port of a silent server. A check's timeout applies only once it has come to that server's address."""

    class Call(CheckContext):
        has_arrived = False

        def __init__(self, within_s, zone):
            super().__init__(within_s, zone, clock=lambda: 0.0)

        def note_addresses(self, addresses):
            super().note_addresses(addresses)
            self.has_arrived = ADDRESSES[-1] in addresses

        def left_s(self, where, heard):
            return 0.02 if self.has_arrived else 60.0

    monkeypatch.setattr("sundog.monitor.CheckContext", Call)
    with socket.create_server((ADDRESSES[-1], 0)) as listener:
        yield listener.getsockname()[1]


@pytest.fixture
def zone_with(tmp_path, monkeypatch):
    """Return a function that makes a zone whose getent is the given shell text."""

    def make(getent, redirection=""):
        zlogin = tmp_path / "zlogin"
        zlogin.write_text(f"#!/bin/bash\ngetent() {{ {getent}; }}\nexport -f getent\nshift\nexec $* {redirection}\n")
        zlogin.chmod(0o755)
        monkeypatch.setattr(zone_shell, "ZLOGIN", str(zlogin))
        return "web1"

    return make


@pytest.mark.parametrize("kind", WITH_URL + WITH_HOST)
def test_silent_address_is_reported_last(resolver, hung_port, kind):
    state, reported = check(kind, hung_port)
    assert (state.code, reported) == (SILENT, ADDRESSES), state


@pytest.mark.parametrize("kind", [*WITH_URL, *WITH_HOST, "dns"])
def test_hung_resolver_fails_no_check_and_holds_one_thread(hung_resolver, kind):
    for again in (False, True):
        assert_resolver_is_blamed(check(kind, 1, again=again, overdue=True)[0])
    assert len(hung_resolver()) == 1


def test_slow_lookup_is_not_the_silence_of_the_server():
    now = [0.0]
    call = CheckContext(10.0, clock=lambda: now[0])
    now[0] = 7.0
    call.note_addresses(["127.0.0.1"])
    assert not call.late(NAME, False).silent


def test_datagram_goes_to_the_next_address_after_a_refusal(resolver):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((ADDRESSES[-1], 0))
        threading.Thread(target=lambda: server.sendto(*server.recvfrom(10)), daemon=True).start()
        assert CheckContext(30.0).datagram(NAME, server.getsockname()[1], b"echo", bool) == b"echo"


@pytest.mark.parametrize("getent", [IPNODES, AHOSTS], ids=["native", "lx"])
def test_zone_tries_each_address_of_its_own_resolver(zone_with, getent):
    with fake_server(sends_http_response(http_response(b""))) as port:
        state, reported = check("http", port, zone=zone_with(getent))
    assert (state.condition, reported) == (Condition.ONLINE, ADDRESSES), state
    assert check("http", free_port(), zone=zone_with(getent))[0].condition is Condition.FAILED


def test_refusal_by_an_earlier_address_cannot_arrive_among_the_bytes_of_the_server(zone_with, tmp_path):
    """zlogin has a pipe for each output, and copies standard output first (zlogin.c, doio)."""
    with fake_server(sends_http_response(http_response(b""))) as port:
        state, _ = check("http", port, zone=zone_with(IPNODES, f"2>{tmp_path}/late"))
    assert (state.condition, (tmp_path / "late").read_text()) == (Condition.ONLINE, "")


def test_zone_reports_the_silent_address(zone_with, hung_port):
    state, reported = check("http", hung_port, zone=zone_with(IPNODES))
    assert (state.code, reported) == (SILENT, ADDRESSES), state


def test_zone_without_getent_still_connects(zone_with):
    with fake_server(sends_http_response(http_response(b""))) as port:
        state, reported = check("tcp", port, zone=zone_with("false"), keys={"host": "LOCALHOST", "expect": ""})
    assert (state.condition, reported) == (Condition.ONLINE, []), state


def test_hung_resolver_of_a_zone_fails_no_check(zone_with, monkeypatch):
    monkeypatch.setattr(name_lookup, "LOOKUP_FRACTION", 0.0001)
    assert_resolver_is_blamed(check("http", 1, zone=zone_with("sleep 600"), again=True)[0])


WORKER = """
import socket, sys, time
sys.path[:] = {path}
from sundog.monitor import odbc
from sundog.monitor.parts import name_lookup
from sundog.monitor.parts.sql import worker
class Driver:
    check = {check}
    def __init__(self, params): pass
    def connect(self, host, port, password):
        with socket.socket() as sock:
            sock.connect(("127.0.0.1", port))
            raise OSError(sock.recv(1))
odbc.Driver = Driver
real = socket.getaddrinfo
socket.getaddrinfo = lambda _, port, **more: time.sleep(600) if {is_hung} else real("127.0.0.1", port, **more)
name_lookup.LOOKUP_FRACTION = 0.0001 if {is_hung} else 0.8
worker.main()
"""


@pytest.mark.full
@pytest.mark.parametrize("is_hung", [False, True], ids=["hung server", "hung resolver"])
@pytest.mark.parametrize("first_bytes_check", ["None", "print"], ids=["direct", "through the relay"])
def test_driver_process_tells_the_two_apart(hung_port, monkeypatch, first_bytes_check, is_hung):
    program = WORKER.format(path=sys.path, check=first_bytes_check, is_hung=is_hung)
    monkeypatch.setattr(child_process_driver, "WORKER", (sys.executable, "-c", program))
    state, reported = check("odbc", hung_port, keys={"source": "Server=@HOST@;Port=@PORT@"})
    if is_hung:
        assert_resolver_is_blamed(state)
    else:
        assert (state.code, reported) == (SILENT, ["127.0.0.1"]), state


def test_hung_resolver_is_no_hung_web_server(hung_resolver):
    server = SimpleNamespace(shell=SimpleNamespace(zone=""))
    server._exchange = lambda *arguments: WebServer._exchange(server, *arguments)
    reply = WebServer._request(server, (NAME, 1), 30.0)
    assert reply.kind is ReplyKind.NOT_READY and reply.warning


def ask_postgresql(attempt):
    settings = {"host": NAME, "port": "1", "client": "psql"}
    setup = SimpleNamespace(settings=settings, user=None, installation=SimpleNamespace(sibling=str))
    return PostgreSQLServer.ask(SimpleNamespace(shell=SimpleNamespace(attempt=attempt)), setup, 5.0)


@pytest.mark.parametrize(("output", "kind"), [("started\n", ReplyKind.NOT_READY), ("", ReplyKind.SILENT)])
def test_hung_resolver_is_no_hung_postgresql_but_a_hung_zone_is(output, kind):
    assert ask_postgresql(lambda *_: CommandResult((), -9, output, "", True, 4.0)).kind is kind


@pytest.mark.parametrize("database", ["ipnodes", "ahosts"])
@pytest.mark.parametrize(
    ("getent_status", "client_status", "kind"),
    [
        (0, -9, ReplyKind.SILENT),
        (0, 2, ReplyKind.REFUSED),
        (2, -9, ReplyKind.NOT_READY),
        (2, 2, ReplyKind.NOT_READY),
        (2, 0, ReplyKind.ANSWERS),
        (127, 2, ReplyKind.REFUSED),
    ],
)
def test_postgresql_is_blamed_unless_its_lookup_fails(tmp_path, database, getent_status, client_status, kind):
    """The database hosts of glibc would wait for DNS even for a name in /etc/hosts, which psql does not."""
    getent = tmp_path / "getent"
    getent.write_text(f"#!/bin/sh\necho $1 >{tmp_path}/asked\n[ $1 = {database} ] && exit {getent_status}\n")
    getent.chmod(0o755)

    def attempt(argv, user, timeout_s):
        if argv[0] == "/bin/sh":
            return run(["/usr/bin/env", f"PATH={tmp_path}", *argv], timeout_s=60)
        return CommandResult((), client_status, "", "", client_status < 0, 0.0)

    reply = ask_postgresql(attempt)
    assert (reply.kind, bool(reply.warning)) == (kind, kind is ReplyKind.NOT_READY)
    assert (tmp_path / "asked").read_text().strip() == database
