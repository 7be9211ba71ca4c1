"""Composes the mail for a message (RFC 5322)."""

import hashlib
import re
from collections.abc import Sequence
from email.header import Header
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import formatdate

from sundog.alert import Message
from sundog.text import shorten

#: RFC 2047, 2: the limit of a line that has an encoded word.
_SUBJECT_LINE = 76
#: A list of mails shows no more.
_SUBJECT_CHARACTERS = 100
_NAMES_CHARACTERS = 50
#: RFC 5322, 2.1.1 allows 998.
_LONGEST_LINE = 900


def compose(message: Message, sender: str, recipients: Sequence[str]) -> bytes:
    """Return the mail in ASCII, with CRLF at the end of each line."""
    if len(message.subject) > _SUBJECT_CHARACTERS and not message.text.startswith(message.headline):
        message = message._replace(text=f"{message.headline}\n\n{message.text}")
    mail = EmailMessage(policy=SMTP)
    # A server may refuse 8-bit text that was not announced (RFC 6152), and very long lines.
    is_plain = message.text.isascii() and all(len(line) <= _LONGEST_LINE for line in message.text.split("\n"))
    mail.set_content(message.text, cte="7bit" if is_plain else "quoted-printable")
    # With shorter lines the email package would encode a long Message-ID, which breaks it.
    mail.policy = SMTP.clone(max_line_length=_LONGEST_LINE)
    mail["From"] = sender
    mail["To"] = ", ".join(recipients)
    mail["Date"] = formatdate(localtime=True)
    mail["Message-ID"] = _message_id(message, message.number)
    if message.number:
        mail["In-Reply-To"] = mail["References"] = _message_id(message, 0)
    mail["Auto-Submitted"] = "auto-generated"
    if message.severity == "error":
        mail["Importance"] = "high"
    return _subject_header(_shorten_subject(message)) + mail.as_bytes()


def _shorten_subject(message: Message) -> str:
    """Cut a long subject, and append the names of the failed parts that only the rest has."""
    if len(message.subject) <= _SUBJECT_CHARACTERS:
        return message.subject
    named = _split_names(message.subject)
    failed = [name for name in _list_failed(message) if not named.isdisjoint(_list_spellings(name))]
    ending = ""
    while True:
        beginning = shorten(message.subject, _SUBJECT_CHARACTERS - len(ending))
        kept = _split_names(beginning)
        lost = [name for name in failed if kept.isdisjoint(_list_spellings(name))]
        needed = f" ({shorten(', '.join(lost), _NAMES_CHARACTERS)})" if lost else ""
        if len(needed) <= len(ending):
            return beginning + needed
        ending = needed


def _list_failed(message: Message) -> list[str]:
    """Return the names of what the message reports, the most specific first."""
    facts = message.facts
    problems = [message.problem] if message.problem else facts.get("problems", ())
    applications = (item for item in facts.get("applications", ()) if not (item["with_group"] and item["ended"]))
    names = [
        *facts.get("unserved", ()),
        *(f"{problem['group']}.{problem['resource']}" for problem in problems if "resource" in problem),
        *("{group}.{application}".format(**item) for item in applications),
        *(problem["subject"]["name"] for problem in problems),
        *message.groups,
        *message.nodes,
    ]
    return list(dict.fromkeys(names))


def _list_spellings(name: str) -> set[str]:
    """A sentence may name a resource without its group."""
    return {name, name.rpartition(".")[2]}


def _split_names(text: str) -> set[str]:
    return {word.strip(".") for word in re.findall(r"[\w.-]+", text)}


def _subject_header(subject: str) -> bytes:
    # A reader would decode text that looks like an encoded word, so such a subject is encoded itself.
    charset = "us-ascii" if subject.isascii() and "=?" not in subject else "utf-8"
    header = Header(subject, charset, _SUBJECT_LINE, "Subject")
    return b"Subject: " + header.encode(linesep="\r\n").encode() + b"\r\n"


def _message_id(message: Message, number: int) -> str:
    """Return the Message-ID. It is the same on every node, so a mail that was sent twice is shown once.

    The ID includes the start time, because a rebuilt cluster or a test copy has the same name and reuses incident IDs.
    It includes a problem's severity, because two versions may rate a code differently, and their mails then differ.
    """
    severity = message.problem.get("severity") if message.problem else ""
    origin = hashlib.sha256(f"{message.incident} {message.facts.get('began')} {severity}".encode()).hexdigest()[:12]
    incident = re.sub(r"[^A-Za-z0-9_-]", "-", message.incident)[:64]
    follow_up = f".{number}" if number else ""
    return f"<{message.cluster}.{incident}{follow_up}.{origin}@sundog>"
