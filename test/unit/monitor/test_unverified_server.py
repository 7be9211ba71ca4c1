"""A monitor sends its password only to a server that it has verified, and a bad certificate alone is no failure."""

import base64
import ssl
from contextlib import contextmanager

import pytest

from sundog.kinds import MONITORS, Condition
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts import _unverified_server
from sundog.net.tcp.certificate import create_certificate
from unit.fake_servers import fake_server, http_response

PASSWORD = "open-sesame"
WEB_TYPES = ("http", "tomcat", "weblogic", "websphere", "wildfly")
GREETINGS = {"ftp": b"220 x\r\n", "imap": b"* OK x\r\n", "pop3": b"+OK x\r\n", "ldap": b""}
REPLIES = {
    "ftp": b"331 x\r\n",
    "imap": b"a OK\r\n",
    "pop3": b"+OK\r\n",
    "ldap": bytes.fromhex("300c02010161070a013004000400"),
}
#: The first packet of a MySQL server, up to the flag CLIENT_SSL and after it.
MYSQL_HEAD = b"\x0a5.7.0\0" + bytes(4) + b"saltsalt\0\xff"
MYSQL_TAIL = b"\x21\x02\0\x08\0\x15" + bytes(10) + b"saltsaltsalt\0mysql_clear_password\0"


@pytest.fixture
def look(tmp_path):
    file = tmp_path / "password"
    file.write_text(PASSWORD)
    file.chmod(0o600)

    def run_check(type_name, port, reserve=None, **params):
        place = {"url": f"https://127.0.0.1:{port}/"} if type_name in WEB_TYPES else {"port": str(port)}
        tls = {"tls": "direct"} if type_name in GREETINGS else {}
        given = {"user": "shop", "password_file": str(file), "certificate": "trusted", **place, **tls, **params}
        parsed = build_params(MONITORS.module(type_name).Params, given)
        return ask(type_name, parsed, 20, verified=True, reserve=reserve)

    return run_check


@pytest.fixture(scope="module")
def certificate():
    return create_certificate()


@contextmanager
def recording_server(context, reply, greeting=b""):
    """Yield the port, and a function that tells whether the server has received the password."""
    heard = []

    def act(line):
        line.sendall(greeting)
        while data := line.recv(4096):
            heard.append(data)
            line.sendall(b"200 x\r\n" if data.startswith(b"NOOP") else reply)
            if reply.startswith(b"HTTP"):
                return

    spellings = (PASSWORD.encode(), base64.b64encode(f"shop:{PASSWORD}".encode()))
    with fake_server(act, context) as port:
        yield port, lambda: any(one in b"".join(heard) for one in spellings)


def pin(folder, certificate):
    (folder / "server.pem").write_text(ssl.DER_cert_to_PEM_cert(certificate.der))
    return str(folder / "server.pem")


@pytest.mark.parametrize("type_name", [*WEB_TYPES, *GREETINGS])
def test_only_a_verified_server_gets_the_password(look, certificate, tmp_path, type_name):
    reply = REPLIES.get(type_name, http_response(b"", "401 Unauthorized"))
    with recording_server(certificate.context, reply, GREETINGS.get(type_name, b"")) as (port, has_password):
        for policy in "trusted", pin(tmp_path, create_certificate()):
            found = look(type_name, port, certificate=policy)
            assert "not trusted" in found.warning and "the password is not sent" in found.warning
            assert not has_password()
            assert found.condition is not Condition.FAILED
        assert "not trusted" not in look(type_name, port, certificate=pin(tmp_path, certificate)).warning
        assert has_password()


def test_every_type_with_a_certificate_and_a_password_is_covered():
    fields = {name: MONITORS.module(name).Params._fields for name in MONITORS.names()}
    with_login = {name for name in fields if {"certificate", "password_file"} <= set(fields[name])}
    assert with_login == {*WEB_TYPES, *GREETINGS, "mysql", "postgresql"}


@pytest.mark.parametrize(
    ("status", "body", "condition"),
    [
        ("200 OK", b"Welcome", Condition.ONLINE),
        ("200 OK", b"Please log in", Condition.UNKNOWN),
        ("302 Found", b"", Condition.UNKNOWN),
        ("403 Forbidden", b"", Condition.UNKNOWN),
        ("404 Not Found", b"", Condition.UNKNOWN),
        ("503 Service Unavailable", b"", Condition.FAILED),
    ],
)
def test_check_without_the_login_is_bad_only_if_the_server_is_broken(look, certificate, status, body, condition):
    with recording_server(certificate.context, http_response(body, status)) as (port, _):
        assert look("http", port, expect="Welcome").condition is condition


def test_missing_certificate_file_is_unknown_and_sends_nothing(look, certificate, tmp_path):
    with recording_server(certificate.context, http_response(b"")) as (port, has_password):
        found = look("http", port, certificate=str(tmp_path / "absent.pem"))
    assert found.condition is Condition.UNKNOWN and "absent.pem" in found.warning and not has_password()


@contextmanager
def mysql_server(certificates):
    """Yield the port, and a list with each login packet, or None for a connection that ended before it."""
    logins = []

    def act(line):
        greeting = MYSQL_HEAD + (b"\xff" if certificates else b"\xf7") + MYSQL_TAIL
        logins.append(None)
        index = len(logins) - 1
        line.sendall(len(greeting).to_bytes(4, "little") + greeting)
        if certificates:
            line.recv(36)
            line = certificates[-1].context.wrap_socket(line, server_side=True)
        with line:
            logins[index] = line.recv(4096) or None
            line.sendall(b"\x09\0\0" + (b"\3" if certificates else b"\2") + b"\xff\x15\x04denied")

    with fake_server(act) as port:
        yield port, logins


def test_mysql_server_without_tls_gets_no_login_of_the_user(look):
    with mysql_server([]) as (port, logins):
        found = look("mysql", port)
    assert found.condition is Condition.UNKNOWN and "does not offer TLS" in found.warning
    assert logins[0] is None and b"shop" not in logins[1]


def test_mysql_is_spared_repeated_failed_handshakes_until_its_certificate_changes(
    look, certificate, reserve, tmp_path, monkeypatch
):
    monkeypatch.setattr(_unverified_server, "_rejections", {})
    certificates = [create_certificate()]
    policy = pin(tmp_path, certificate)
    with mysql_server(certificates) as (port, logins):
        for _ in range(4):
            assert "not trusted" in look("mysql", port, reserve, certificate=policy).warning
        assert logins.count(None) == 1 and not any(b"shop" in login for login in logins if login)
        certificates.append(certificate)
        look("mysql", port, reserve, certificate=policy)
        assert "not trusted" not in look("mysql", port, reserve, certificate=policy).warning
        assert b"shop" in logins[-1]
