"""Each alert type, against a small server or command that accepts or refuses the message."""

import json
import socket
import ssl
import subprocess
import syslog
from pathlib import Path
from typing import Any

import pytest

from sundog.alert import Deferred, Message, Partly, Refused, send
from sundog.alertd.alert_tests import build_test_message
from sundog.errors import SundogError
from sundog.kinds import ALERTS
from sundog.method_args import build_params
from sundog.net.tcp.certificate import create_certificate
from unit.alert.mail_server import MailServer
from unit.fake_servers import fake_server, http_response, sends_lines
from unit.ports import free_port

DOWN = Message(
    "shop",
    "417",
    0,
    ("down", "no-host"),
    "error",
    "db is down: no node can run it",
    "db is down\n\nCause: …\n",
    {"id": "417", "groups": [{"group": "db"}], "nodes": []},
)


def tell(type_name: str, message: Message = DOWN, **params: str) -> None:
    send(type_name, build_params(ALERTS.module(type_name).Params, params), message)


def secret(tmp_path: Path, text: str = "s3cret") -> str:
    (tmp_path / "password").write_text(f"{text}\n")
    (tmp_path / "password").chmod(0o600)
    return str(tmp_path / "password")


def test_mail_has_the_headline_as_subject_and_follow_ups_join_its_thread() -> None:
    mails = MailServer()
    with fake_server(mails) as port:
        where = {"server": "127.0.0.1", "port": str(port), "to": "a@example.com,b@example.com"}
        tell("mail", **where)
        tell("mail", DOWN._replace(number=2, headline="db failed over to n2", severity="warning"), **where)
    first, second = mails.mails
    assert mails.to[0] == ["a@example.com", "b@example.com"]
    assert first["Subject"] == "CRITICAL: [shop] db is down: no node can run it" and first["Importance"] == "high"
    assert "Cause: …" in first.get_content() and first.as_bytes().isascii()
    assert first["Message-ID"].startswith("<shop.417.") and first["References"] is None
    assert second["Message-ID"].startswith("<shop.417.2.") and second["References"] == first["Message-ID"]


def test_mail_login_is_sent_only_over_tls(tmp_path: Path) -> None:
    own = create_certificate()
    for how in ("starttls", "direct"):
        mails = MailServer("sundog:s3cret", own.context)
        with fake_server(mails, own.context if how == "direct" else None) as port:
            where = {
                "server": "127.0.0.1",
                "port": str(port),
                "to": "a@example.com",
                "user": "sundog",
                "tls": how,
                "password_file": secret(tmp_path),
            }
            with pytest.raises(SundogError, match="the certificate of 127.0.0.1 is not trusted"):
                tell("mail", **where)
            tell("mail", certificate="any", **where)
            secret(tmp_path, "wrong")
            with pytest.raises(SundogError, match="rejects user sundog or the password in .*: who are you") as no:
                tell("mail", certificate="any", **where)
            assert "wrong" not in str(no.value)
        assert len(mails.mails) == 1
    plain = MailServer("sundog:s3cret")
    with fake_server(plain) as port, pytest.raises(SundogError, match="STARTTLS"):
        tell(
            "mail",
            server="127.0.0.1",
            port=str(port),
            to="a@example.com",
            user="sundog",
            password_file=secret(tmp_path),
        )


def test_unknown_recipient_is_named_and_the_others_get_the_mail() -> None:
    mails = MailServer(refuses=("x@example.com",))
    with fake_server(mails) as port:
        where = {"server": "127.0.0.1", "port": str(port)}
        with pytest.raises(
            Partly, match="does not accept mail for x@example.com, only for the others; it says: nobody"
        ):
            tell("mail", to="a@example.com,x@example.com", **where)
        with pytest.raises(SundogError, match="x@example.com; it says: nobody of that name"):
            tell("mail", to="x@example.com", **where)
    assert mails.to == [["a@example.com"]]
    with pytest.raises(SundogError, match="no mail server at 127.0.0.1"):
        tell("mail", to="x@example.com", server="127.0.0.1", port=str(free_port()))


def test_message_text_cannot_inject_a_mail_header(tmp_path: Path) -> None:
    mails = MailServer()
    with fake_server(mails) as port:
        where = {"server": "127.0.0.1", "port": str(port), "to": "a@example.com"}
        tell("mail", DOWN._replace(headline="x\r\nBcc: b@example.com"), **where)
    assert mails.mails[0]["Bcc"] is None and mails.mails[0]["Subject"].endswith("x Bcc: b@example.com")
    for wrong in ("a@example.com\nBcc: b@example.com", "a@b,c@d", "a <a@b>", "a", "@b", "a b@c"):
        assert ALERTS.module("mail").Recipient.objection(wrong), wrong


class Hook:
    """A webhook receiver that replies with the given status, and stores the posted bodies."""

    def __init__(self, status: str = "200 OK") -> None:
        self.status, self.heads, self.posted = status, [], []  # type: ignore[var-annotated]

    def __call__(self, line: socket.socket) -> None:
        with line.makefile("rb") as heard:
            head: list[str] = []
            while not head or head[-1]:
                head.append(heard.readline().decode().strip())
            length = next(int(one.split()[1]) for one in head if one.startswith("Content-Length"))
            self.heads.append(head)
            self.posted.append(json.loads(heard.read(length)))
        line.sendall(http_response(b"thank you", self.status, "Location: http://127.0.0.1:1/"))


def test_a_webhook_at_an_ipv6_address_has_the_usual_port(monkeypatch: pytest.MonkeyPatch) -> None:
    called = []

    def refuse(address: Any, *_: Any) -> None:
        called.append(address)
        raise ConnectionRefusedError

    monkeypatch.setattr(socket, "create_connection", refuse)
    for scheme in ("http", "https"):
        with pytest.raises(SundogError):
            tell("webhook", url=f"{scheme}://[2001:db8::5]/", certificate="any")
    assert called == [("2001:db8::5", 80), ("2001:db8::5", 443)]


def test_the_servers_own_certificate_is_trusted_without_its_issuers(tmp_path: Path) -> None:
    for name, more in (
        ("ca", ""),
        ("own", "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"),
    ):
        subprocess.run(
            f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key "
            f"-out {name}.pem {more}".split(),
            cwd=tmp_path,
            check=True,
            capture_output=True,
        )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    hook = Hook()
    context.load_cert_chain(tmp_path / "own.pem", tmp_path / "own.key")
    with fake_server(hook, context) as port:
        tell("webhook", url=f"https://127.0.0.1:{port}/", certificate=str(tmp_path / "own.pem"))
    assert hook.posted


def test_a_webhook_gets_the_incident_as_json_and_no_redirect_is_followed(tmp_path: Path) -> None:
    hook = Hook()
    with fake_server(hook) as port:
        tell("webhook", url=f"http://127.0.0.1:{port}/hooks/s3cret?a=b", token_file=secret(tmp_path))
        assert hook.heads[0][0] == "POST /hooks/s3cret?a=b HTTP/1.1" and "Authorization: Bearer s3cret" in hook.heads[0]
        assert hook.posted[0]["text"] == "shop: db is down: no node can run it"
        assert (hook.posted[0]["kinds"], hook.posted[0]["incident"]["id"]) == (["down", "no-host"], "417")
        hook.status = "302 Found"
        with pytest.raises(SundogError, match="127.0.0.1 answers status 302 .Found.; it says: thank you"):
            tell("webhook", url=f"http://127.0.0.1:{port}/")
    own = create_certificate()
    with fake_server(hook, own.context) as port:
        with pytest.raises(SundogError, match="cannot send to 127.0.0.1: .*certificate") as no:
            tell("webhook", url=f"https://127.0.0.1:{port}/hooks/s3cret")
        assert "s3cret" not in str(no.value)
        hook.status = "204 No Content"
        tell("webhook", url=f"https://127.0.0.1:{port}/", certificate="any")


def test_command_gets_the_message_in_its_environment_and_input(tmp_path: Path) -> None:
    tell(
        "command", run=f'/bin/echo "$SUNDOG_INCIDENT $SUNDOG_KINDS $SUNDOG_HEADLINE" > {tmp_path}/a; cat > {tmp_path}/b'
    )
    assert (tmp_path / "a").read_text() == "417 down no-host db is down: no node can run it\n"
    told: dict[str, Any] = json.loads((tmp_path / "b").read_text())
    assert told["incident"]["groups"] == [{"group": "db"}]
    with pytest.raises(SundogError, match=r"the command '/bin/sh …' ended with status 3; no modem"):
        tell("command", run="/bin/sh -c 'echo no modem; exit 3' s3cret")


def test_syslog_gets_a_line_for_the_facility(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[Any] = []
    monkeypatch.setattr(syslog, "syslog", lambda *line: lines.append(line))
    tell("syslog", facility="local3")
    assert lines == [(syslog.LOG_ERR | syslog.LOG_LOCAL3, "INCIDENT 417 db is down: no node can run it")]


def test_test_message_says_that_it_is_a_test() -> None:
    assert "No action is needed" in build_test_message("shop", "ops", 1.0).text


def test_accepted_mail_is_not_resent_after_a_later_error() -> None:
    mails = MailServer(bye="421 I am tired")
    with fake_server(mails) as port:
        tell("mail", server="127.0.0.1", port=str(port), to="a@example.com")
    assert len(mails.mails) == 1
    with fake_server(MailServer(taken="554 that looks like spam")) as port, pytest.raises(Refused, match="like spam"):
        tell("mail", server="127.0.0.1", port=str(port), to="a@example.com")


def test_a_secret_that_cannot_be_sent_is_not_quoted(tmp_path: Path) -> None:
    file = secret(tmp_path, "s3cr\u20act")
    with (
        fake_server(Hook()) as port,
        pytest.raises(SundogError, match="the token in .*/password contains characters") as no,
    ):
        tell("webhook", url=f"http://127.0.0.1:{port}/", token_file=file)
    assert "20ac" not in str(no.value)
    with fake_server(MailServer("sundog:x")) as port, pytest.raises(SundogError, match="is not ASCII") as no:
        tell(
            "mail",
            server="127.0.0.1",
            port=str(port),
            to="a@example.com",
            tls="none",
            user="sundog",
            password_file=file,
        )
    assert "20ac" not in str(no.value)


def test_deferred_recipient_gets_the_mail_later_and_the_others_once() -> None:
    mails = MailServer(refuses=("x@example.com",), no="450 greylisted, come again")
    with fake_server(mails) as port:
        where = {"server": "127.0.0.1", "port": str(port), "to": "a@example.com,x@example.com"}
        for _ in range(2):
            with pytest.raises(Deferred, match="for x@example.com.*greylisted"):
                tell("mail", **where)
        mails.refuses = ()
        tell("mail", **where)
    assert mails.to == [["a@example.com"], ["x@example.com"]]


def test_webhook_success_ignores_the_reply_body() -> None:
    def act(line: socket.socket) -> None:
        line.recv(65536)
        line.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nnonsense")

    with fake_server(act) as port:
        tell("webhook", url=f"http://127.0.0.1:{port}/")


def test_a_relay_with_broken_tls_gets_the_mail_unless_tls_was_asked_for() -> None:
    mails = MailServer(context=ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER))  # without a certificate
    with fake_server(mails) as port:
        where = {"server": "127.0.0.1", "port": str(port), "to": "a@example.com"}
        tell("mail", **where)
        with pytest.raises(SundogError):
            tell("mail", tls="starttls", certificate="any", **where)
    assert len(mails.mails) == 1


def test_mail_to_port_465_begins_with_tls(monkeypatch: pytest.MonkeyPatch) -> None:
    mails = MailServer()
    connect = socket.create_connection
    with fake_server(mails, create_certificate().context) as port:
        monkeypatch.setattr(socket, "create_connection", lambda _, *more: connect(("127.0.0.1", port), *more))
        tell("mail", to="a@example.com", server="127.0.0.1", port="465", certificate="any")
    assert mails.to == [["a@example.com"]]


def test_a_receiver_of_another_protocol_is_named() -> None:
    with fake_server(sends_lines(*[b"220 mx ESMTP\r\n"] * 50)) as port:
        with pytest.raises(SundogError, match=f"TLS handshake with .* port {port} failed.*tls: starttls"):
            tell("mail", to="a@example.com", server="127.0.0.1", port=str(port), tls="direct", certificate="any")
        for scheme, said in (("http", "does not speak HTTP"), ("https", "the TLS handshake failed")):
            with pytest.raises(SundogError, match=said):
                tell("webhook", url=f"{scheme}://127.0.0.1:{port}/", certificate="any")
