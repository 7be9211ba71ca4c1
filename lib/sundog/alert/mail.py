"""mail: by SMTP (RFC 5321), or through the host's sendmail command."""

import contextlib
import os
from typing import TYPE_CHECKING, Annotated, Any, Mapping, NamedTuple, Optional

from sundog.alert import Message, Partly, Refused
from sundog.alert.parts.tls import Certificate, context, reason
from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.errors import SundogError
from sundog.monitor.parts.words import Host, Port, Secret

if TYPE_CHECKING:
    from sundog.alert.parts.smtp import Client

TITLE = "mail"
EXAMPLE = (
    "{type: mail, to: [admins@example.com], server: mail.example.com, user: sundog, password_file: /etc/sundog/mail}"
)
NEWER_KEYS = ("helo", "sendmail")
#: RFC 5321, 4.5.3.2.6: a client that gives up sooner after the end of the data causes duplicates.
CONFIRMATION_S = 600.0
LONGEST_SEND_S = CONFIRMATION_S + 60.0
#: An operator waits for a test.
_TEST_CONFIRMATION_S = 60.0
_QUIT_S = 5.0
_SENDMAIL_S = 60.0
_SMTP_KEYS = ("server", "port", "tls", "certificate", "user", "password_file", "helo")
#: The enhanced status code by which Microsoft 365 refuses every login with a password.
_PASSWORDS_DISABLED = b"5.7.139"
#: The recipients who already have a message, while a greylisting server defers the others.
_DELIVERED: dict[Any, set[str]] = {}


class Recipient(Field):
    """One address, without a name."""

    kind = "a mail address"
    example = "admins@example.com"

    @classmethod
    def objection(cls, text: str) -> str:
        name, at, place = text.rpartition("@")
        if not at or not name or not place or len(text) > 254:
            return "it is not NAME@HOST"
        if "\n" in text or "\r" in text:
            return "it has a line break"
        if "@" in name:
            return "it is more than one address"
        return strangers(name, ".!#$%&'*+-/=?^_`{|}~") or strangers(place, ".-")


class MailTls(Word):
    """As the monitors' Tls; `none`: not even where it is offered."""

    allowed = ("starttls", "direct", "none")


class DomainName(Field):
    """The name in the SMTP greeting."""

    kind = "a domain name"
    example = "n1.example.com"

    @classmethod
    def objection(cls, text: str) -> str:
        if len(text) > 253 or "" in text.split("."):
            return "it has an empty part, or is too long"
        return strangers(text, "-.")


class SendmailPath(AbsPath):
    """A command that takes the options of sendmail."""

    example = "/usr/lib/sendmail"


class Params(NamedTuple):
    to: Annotated[tuple[Recipient, ...], "the recipients"]
    server: Annotated[Host, "the mail server"] = Host("localhost")
    port: Annotated[Optional[Port], "its TCP port", "25; 465 with `tls: direct`, 587 with `user`"] = None
    tls: Annotated[
        Optional[MailTls],
        "speak TLS, from the beginning or after a greeting",
        "`direct` at port 465; `starttls` with `user`; else where it is offered, whoever it is",
    ] = None
    certificate: Annotated[Certificate, "whose certificate it must show"] = Certificate("trusted")
    user: Annotated[Optional[Field], "the user who logs in", "no login"] = None
    password_file: Annotated[Optional[Secret], "a file with that user's password", "none"] = None
    sender: Annotated[
        Optional[Recipient], "the sender's address", "`user` if that is an address, else `sundog@` and the host's name"
    ] = None
    helo: Annotated[
        Optional[DomainName], "the name in the SMTP greeting", "the host's name if it has a domain, else its address"
    ] = None
    sendmail: Annotated[
        Optional[SendmailPath], "a command that takes the mail, in place of a server", "SMTP is used"
    ] = None


def conflict(keys: Mapping[str, Any]) -> str:
    smtp_keys = [key for key in _SMTP_KEYS if key in keys]
    return f"{smtp_keys[0]} is for SMTP, and has no effect with sendmail" if smtp_keys and "sendmail" in keys else ""


def send(p: Params, message: Message) -> None:
    from sundog.alert.parts import mime, outgoing

    mail = mime.compose(outgoing.sanitized(message), _sender(p), p.to)
    if p.sendmail:
        _send_by_command(p, p.sendmail, mail)
    else:
        _send_by_smtp(p, message, mail)


def _sender(p: Params) -> str:
    if p.sender:
        return str(p.sender)
    if p.user and not Recipient.objection(p.user):
        return str(p.user)
    return f"sundog@{os.uname().nodename}"


def _send_by_command(p: Params, command: str, mail: bytes) -> None:
    from sundog.alert.parts import commands

    commands.run_to_success(
        command, [command, "-i", "-f", _sender(p), "--", *p.to], mail.decode().replace("\r\n", "\n"), _SENDMAIL_S
    )


def _send_by_smtp(p: Params, message: Message, mail: bytes) -> None:
    from sundog.alert.parts.quoting import quote_answer
    from sundog.alert.parts.smtp import Unconfirmed

    key = p, message.cluster, message.incident, message.number
    delivered = _DELIVERED.get(key, set())
    password = _password(p)
    try:
        with contextlib.closing(_connect(p, _TEST_CONFIRMATION_S if message.is_test else CONFIRMATION_S)) as server:
            if p.user is not None:
                server.login(str(p.user), password)
            refused = server.sendmail(_sender(p), [one for one in p.to if one not in delivered], mail)
            server.reply_s = min(server.reply_s, _QUIT_S)
            with contextlib.suppress(OSError, SundogError):  # it has the mail, whatever it says to this
                server.quit()
    except Unconfirmed as error:
        raise Refused(f"the mail is not confirmed: {error.what}", "it may arrive more than once") from None
    except (OSError, ValueError) as error:  # the errors of smtplib are OSErrors
        raise _explain(p, error, [password], is_partly_delivered=bool(delivered)) from None
    deferred = {name for name, (code, _) in refused.items() if code < 500}
    if deferred:
        _DELIVERED[key] = {str(one) for one in p.to} - deferred
        raise Refused(
            f"{p.server} does not take mail for {', '.join(refused)} yet",
            quote_answer(refused[min(deferred)][1], [password]),
        )
    _DELIVERED.pop(key, None)
    if refused:
        raise Partly(
            f"{p.server} does not take mail for {', '.join(refused)}, only for the others",
            quote_answer(refused[min(refused)][1], [password]),
        )


def _password(p: Params) -> str:
    from sundog.link.key import password_of

    password = password_of(p.password_file) if p.user and p.password_file else ""
    if not f"{p.user}{password}".isascii():
        raise SundogError(
            f"the user of {p.server} or the password in {p.password_file} is not ASCII",
            "give the user a password of ASCII letters",
        )
    return password


def _port(p: Params) -> int:
    return int(p.port or (465 if p.tls == "direct" else 587 if p.user else 25))


def _connect(p: Params, confirmation_s: float) -> "Client":
    """Return a connection on which the greeting is done, and TLS has begun if it is wanted or offered."""
    from sundog.alert.parts.smtp import Client

    port = _port(p)
    how = p.tls or ("direct" if port == 465 else "starttls" if p.user else "")
    server = Client(str(p.server), port, confirmation_s, context(p.certificate) if how == "direct" else None)
    try:
        host = os.uname().nodename
        server.local_hostname = str(p.helo or (host if "." in host else server.address_literal()))
        server.ehlo_or_helo_if_needed()
        if how == "starttls":
            server.starttls(context=context(p.certificate))
        elif not how and server.has_extn("starttls"):
            try:
                server.starttls(context=context("any"))
            except OSError:  # TLS was only offered, not asked for, and no password is sent
                server.close()
                return _connect(p._replace(tls=MailTls("none")), confirmation_s)
    except BaseException:
        server.close()
        raise
    return server


def _explain(p: Params, error: Exception, secrets: list[str], is_partly_delivered: bool) -> SundogError:
    import smtplib
    import ssl

    from sundog.alert.parts.quoting import quote_answer

    where = f"{p.server} port {_port(p)}"
    if isinstance(error, smtplib.SMTPRecipientsRefused):
        name, (_, answer) = next(iter(error.recipients.items()))
        kind = Refused if is_partly_delivered else SundogError
        return kind(f"{p.server} does not take mail for {name}", _with_advice(p, quote_answer(answer, secrets)))
    if isinstance(error, smtplib.SMTPResponseException):
        return _explain_reply(p, error, quote_answer(error.smtp_error, secrets))
    if isinstance(error, ssl.SSLCertVerificationError):
        return SundogError(
            f"the certificate of {p.server} is not trusted: {error.verify_message}", "name its file as certificate"
        )
    if isinstance(error, ssl.SSLError):
        return SundogError(
            f"{where} does not agree on TLS: {reason(error)}",
            "ports 25 and 587 take 'tls: starttls', port 465 takes 'tls: direct'",
        )
    if isinstance(error, smtplib.SMTPNotSupportedError):
        return SundogError(f"{p.server}: {error}", "'tls: none' goes on without, also with the password")
    if isinstance(error, smtplib.SMTPServerDisconnected):
        return SundogError(f"mail server {where} has closed the connection", "see its log")
    if isinstance(error, smtplib.SMTPException) or not isinstance(error, OSError):
        return SundogError(
            f"{where} does not speak SMTP, or offers no login by password",
            "check server and port, or use a relay that needs no login",
        )
    remedy = (
        "set server, or 'sendmail: /usr/lib/sendmail' for a mailer without a port" if p.server == "localhost" else ""
    )
    return SundogError(f"no mail server at {where}: {error.strerror or error}", remedy)


def _explain_reply(p: Params, error: Any, answer: str) -> SundogError:
    import smtplib

    if isinstance(error, smtplib.SMTPAuthenticationError):
        if isinstance(error.smtp_error, bytes) and error.smtp_error.startswith(_PASSWORDS_DISABLED):
            answer += "; if Microsoft 365 has passwords disabled, use a relay: docs/reference/alerts.md"
        return SundogError(f"{p.server} does not take user {p.user} or the password in {p.password_file}", answer)
    if isinstance(error, smtplib.SMTPSenderRefused):
        return SundogError(f"{p.server} refuses the sender {_sender(p)}: {error.smtp_code}", _with_advice(p, answer))
    if isinstance(error, smtplib.SMTPHeloError):
        return SundogError(f"{p.server} refuses the greeting: {error.smtp_code}", f"{answer}; set helo")
    if not 100 <= error.smtp_code < 600:
        return SundogError(f"{p.server} port {_port(p)} does not speak SMTP", answer)
    is_about_this_mail = isinstance(error, smtplib.SMTPDataError) and error.smtp_code >= 500
    return (Refused if is_about_this_mail else SundogError)(f"{p.server} refuses: {error.smtp_code}", answer)


def _with_advice(p: Params, answer: str) -> str:
    """Postfix reports a sender that it refuses only in its reply to the first recipient."""
    if "." in _sender(p).rpartition("@")[2]:
        return answer
    return f"{answer}; if the server wants a full domain name, set sender"
