"""Mails meet the requirements of mail servers and mail readers."""

import os
import re
import threading
import time
from email import message_from_bytes, policy

import pytest

from sundog import alert
from sundog.alert import Refused, mail
from sundog.errors import SundogError
from unit.alert.mail_server import MailServer
from unit.alert.test_types import DOWN, secret, tell
from unit.fake_servers import fake_server, sends_lines
from unit.ports import free_port


def deliver(mails, *messages, **keys):
    with fake_server(mails) as port:
        for message in messages:
            tell("mail", message, server="127.0.0.1", port=str(port), to="a@example.com", **keys)
    return mails


def test_a_rebuilt_cluster_does_not_repeat_a_message_id():
    first, rebuilt = (DOWN._replace(facts={**DOWN.facts, "began": f"2026-12-{day}T10:00:00.000Z"}) for day in (1, 2))
    ids = [one["Message-ID"] for one in deliver(MailServer(), first, first, rebuilt).mails]
    assert ids[0] == ids[1] != ids[2]


def test_a_problem_that_is_rated_differently_has_another_message_id():
    messages = [DOWN._replace(facts={**DOWN.facts, "problem": {"severity": one}}) for one in ("warning", "critical")]
    assert len({one["Message-ID"] for one in deliver(MailServer(), *messages).mails}) == 2


def test_any_incident_id_gives_a_valid_message_id():
    [raw] = deliver(MailServer(), DOWN._replace(incident="vote-lost/holder/w@n1 " + "x" * 80)).raw
    assert re.search(rb"\r\nMessage-ID: <[\w.-]+@sundog>\r\n", raw)


@pytest.mark.parametrize(
    "headline",
    ["データベースが停止しました。" * 5, "db is down; " * 6 + "n1 is down", "=?utf-8?q?=1B=5B2J?="],
    ids=["japanese", "long", "encoded word"],
)
def test_a_subject_is_folded_and_reads_as_it_was_written(headline):
    mails = deliver(MailServer(), DOWN._replace(headline=headline))
    head = mails.raw[0].partition(b"\r\n\r\n")[0].decode("ascii")
    assert max(map(len, head.split("\r\n"))) <= 76
    assert mails.mails[0]["Subject"] == f"CRITICAL: [shop] {headline}"


def test_no_escape_sequence_reaches_a_mail():
    [got] = deliver(MailServer(), DOWN._replace(headline="a\x1b[2Jb", text="c\x1b]0;title\x07d\u202e\ne\n")).mails
    assert got["Subject"].endswith("] ab") and got.get_content().split() == ["cd", "e"]


def test_a_server_has_longer_to_confirm_a_mail_than_for_other_replies(monkeypatch):
    mails = MailServer()
    connect = mail._connect

    def connect_and_hurry(*arguments):
        client = connect(*arguments)
        monkeypatch.setattr(client, "getreply", lambda real=client.getreply: hurried(client, real))
        return client

    def hurried(client, getreply):
        """Shorten the usual limit only now, so that a loaded machine cannot miss it in earlier steps."""
        reply = getreply()
        client.reply_s = 0.1 if reply[0] == 354 else alert.ANSWER_S
        return reply

    monkeypatch.setattr(mail, "_connect", connect_and_hurry)
    mails.before_confirmation = lambda: time.sleep(0.4)
    assert len(deliver(mails, DOWN).mails) == 1 and mail.CONFIRMATION_S == 600


def test_unconfirmed_mail_blocks_no_other(monkeypatch):
    mails = MailServer()
    over = threading.Event()
    mails.before_confirmation = over.wait
    monkeypatch.setattr(mail, "CONFIRMATION_S", 0.2)
    try:
        with pytest.raises(Refused, match="not confirmed: mail server 127.0.0.1 has not answered within 0.2 s"):
            deliver(mails, DOWN)
    finally:
        over.set()


@pytest.mark.parametrize(
    ("host", "keys", "greeting"),
    [
        ("n1", {}, "[127.0.0.1]"),
        ("n1.example.com", {}, "n1.example.com"),
        ("n1", {"helo": "shop.example.com"}, "shop.example.com"),
    ],
)
def test_the_greeting_is_a_full_name_or_an_address(monkeypatch, host, keys, greeting):
    real = os.uname()
    monkeypatch.setattr(os, "uname", lambda: os.uname_result((real[0], host, *real[2:])))
    assert deliver(MailServer(), DOWN, **keys).greetings == [greeting]


def test_a_user_that_is_an_address_is_the_sender(tmp_path):
    login = {"user": "ha@example.com", "password_file": secret(tmp_path), "tls": "none"}
    mails = deliver(MailServer("ha@example.com:s3cret"), DOWN, **login)
    deliver(mails, DOWN, sender="other@example.com", **login)
    assert [one["From"] for one in mails.mails] == ["ha@example.com", "other@example.com"]


def test_server_that_refuses_passwords_gets_the_advice_to_use_a_relay(tmp_path):
    refusal = b"535 5.7.139 basic authentication is disabled\r\n"
    with (
        fake_server(sends_lines(b"220 mx\r\n", b"250-mx\r\n250 AUTH LOGIN\r\n", refusal)) as port,
        pytest.raises(SundogError, match="is disabled; .* use a relay"),
    ):
        tell(
            "mail", to="a@b", server="127.0.0.1", port=str(port), tls="none", user="ann", password_file=secret(tmp_path)
        )


def test_a_host_without_a_mail_server_can_use_its_sendmail_command(tmp_path):
    with pytest.raises(SundogError, match="no mail server at localhost .*sendmail: /usr/lib/sendmail"):
        tell("mail", to="a@example.com", port=str(free_port()))
    command = tmp_path / "sendmail"
    command.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/arguments\ncat > {tmp_path}/mail\n')
    command.chmod(0o755)
    tell("mail", to="-a@example.com,b@example.com", sender="ha@example.com", sendmail=str(command))
    assert (tmp_path / "arguments").read_text() == "-i -f ha@example.com -- -a@example.com b@example.com\n"
    raw = (tmp_path / "mail").read_bytes()
    assert b"\r" not in raw and message_from_bytes(raw, policy=policy.default)["Subject"] == DOWN.subject
    command.write_text("#!/bin/sh\necho queue is full >&2\nexit 75\n")
    with pytest.raises(SundogError, match="ended with status 75; queue is full"):
        tell("mail", to="a@example.com", sendmail=str(command))
