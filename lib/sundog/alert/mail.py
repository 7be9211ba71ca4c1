"""mail: sends by SMTP (RFC 5321), or through the host's sendmail command."""

import contextlib
import os
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple

from sundog.alert import Deferred, Message, Partly, Refused
from sundog.alert.parts.tls import Certificate, context, reason
from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.config.monitor_fields import PasswordFile, Port, ServerHost
from sundog.errors import SundogError
from sundog.messages import msg, strerror

if TYPE_CHECKING:
    from sundog.alert.parts.smtp import SmtpClient

TITLE = "mail"
EXAMPLE = (
    "{type: mail, to: [admins@example.com], server: mail.example.com, user: sundog, password_file: /etc/sundog/mail}"
)
#: RFC 5321, 4.5.3.2.6: a client that gives up sooner after the end of the data causes duplicates.
CONFIRMATION_S = 600.0
LONGEST_SEND_S = CONFIRMATION_S + 60.0
#: Shorter for a test, because an operator is waiting.
_TEST_CONFIRMATION_S = 60.0
_QUIT_S = 5.0
_SENDMAIL_S = 60.0
_SMTP_KEYS = ("server", "port", "tls", "certificate", "user", "password_file", "helo")
#: The enhanced status code by which Microsoft 365 refuses every login with a password.
_PASSWORDS_DISABLED = b"5.7.139"
#: The recipients that already have a message, while a greylisting server defers the others.
_DELIVERED: dict[Any, set[str]] = {}


class Recipient(Field):
    """One address, without a name."""

    kind = msg("a mail address")
    example = "admins@example.com"

    @classmethod
    def objection(cls, text: str) -> str:
        name, at, place = text.rpartition("@")
        if not at or not name or not place or len(text) > 254:
            return msg("it is not NAME@HOST")
        if "\n" in text or "\r" in text:
            return msg("it has a line break")
        if "@" in name:
            return msg("it is more than one address")
        return strangers(name, ".!#$%&'*+-/=?^_`{|}~") or strangers(place, ".-")


class MailTls(Word):
    """Like the monitors' `TlsMode`. With `none`, TLS is not used even if the server offers it."""

    allowed = ("starttls", "direct", "none")


class DomainName(Field):
    """The name in the SMTP greeting."""

    kind = msg("a domain name")
    example = "n1.example.com"

    @classmethod
    def objection(cls, text: str) -> str:
        if len(text) > 253 or "" in text.split("."):
            return msg("it has an empty part, or is too long")
        return strangers(text, "-.")


class SendmailPath(AbsPath):
    """A command that takes the options of sendmail."""

    example = "/usr/lib/sendmail"


class Params(NamedTuple):
    to: Annotated[tuple[Recipient, ...], "the recipients"]
    server: Annotated[ServerHost, "the mail server"] = ServerHost("localhost")
    port: Annotated[Port | None, "its TCP port", "25; 465 with `tls: direct`, 587 with `user`"] = None
    tls: Annotated[
        MailTls | None,
        "use TLS from the start (`direct`) or after the greeting (`starttls`)",
        "`direct` at port 465; `starttls` with `user`; otherwise if the server offers it, without verifying the "
        "certificate",
    ] = None
    certificate: Annotated[Certificate, "the certificate to trust"] = Certificate("trusted")
    user: Annotated[Field | None, "the login name", "no login"] = None
    password_file: Annotated[PasswordFile | None, "a file with that user's password", "none"] = None
    sender: Annotated[
        Recipient | None, "the sender's address", "`user` if that is an address, else `sundog@` and the host's name"
    ] = None
    helo: Annotated[
        DomainName | None, "the name in the SMTP greeting", "the host's name if it has a domain, else its address"
    ] = None
    sendmail: Annotated[SendmailPath | None, "a sendmail command to use instead of a server", "SMTP is used"] = None


def find_key_conflict(keys: Mapping[str, Any]) -> str:
    smtp_keys = [key for key in _SMTP_KEYS if key in keys]
    return (
        msg("{key} is for SMTP, and has no effect with sendmail", key=smtp_keys[0])
        if smtp_keys and "sendmail" in keys
        else ""
    )


def runs_command(params: Params) -> bool:
    return params.sendmail is not None


def send(params: Params, message: Message) -> None:
    if params.sendmail:
        _send_by_command(params, params.sendmail, _compose(params, message))
    else:
        _send_by_smtp(params, message)


def _compose(params: Params, message: Message, rejected: Sequence[str] = ()) -> bytes:
    """Return the mail. It names the rejected recipients, because the others may rely on them to act."""
    from sundog.alert.parts import mime, sanitize

    if rejected:
        note = f"The mail server rejects {', '.join(rejected)}, who will not get this mail. Check 'to' in cluster.yaml."
        message = message._replace(text=f"{note}\n\n{message.text}")
    return mime.compose(sanitize.sanitized(message), _sender(params), params.to)


def _sender(params: Params) -> str:
    if params.sender:
        return str(params.sender)
    if params.user and not Recipient.objection(params.user):
        return str(params.user)
    return f"sundog@{os.uname().nodename}"


def _send_by_command(params: Params, command: str, mail: bytes) -> None:
    from sundog.alert.parts import command_runner

    command_runner.run_to_success(
        command,
        [command, "-i", "-f", _sender(params), "--", *params.to],
        mail.decode().replace("\r\n", "\n"),
        _SENDMAIL_S,
    )


def _send_by_smtp(params: Params, message: Message) -> None:
    from sundog.alert.parts.reply_quoting import quote_answer
    from sundog.alert.parts.smtp import Unconfirmed

    key = params, message.cluster, message.incident, message.number
    delivered = _DELIVERED.get(key, set())
    password = _password(params)
    try:
        with contextlib.closing(
            _connect(params, _TEST_CONFIRMATION_S if message.is_test else CONFIRMATION_S)
        ) as server:
            if params.user is not None:
                server.login(str(params.user), password)
            recipients = [recipient for recipient in params.to if recipient not in delivered]
            refused = server.deliver(_sender(params), recipients, partial(_compose, params, message))
            server.reply_s = min(server.reply_s, _QUIT_S)
            with contextlib.suppress(OSError, SundogError):  # the server has accepted the mail, whatever it replies now
                server.quit()
    except Unconfirmed as error:
        raise Refused(
            msg("the mail is not confirmed: {what}", what=error.what), msg("it may arrive more than once")
        ) from None
    except (OSError, ValueError) as error:  # the errors of smtplib are OSErrors
        raise _explain(params, error, [password], is_partly_delivered=bool(delivered)) from None
    deferred = {name for name, (code, _) in refused.items() if code < 500}
    if deferred:
        _DELIVERED[key] = {str(recipient) for recipient in params.to} - deferred
        raise Deferred(
            msg("{host} does not accept mail for {recipients} yet", host=params.server, recipients=", ".join(refused)),
            quote_answer(refused[min(deferred)][1], [password]),
        )
    _DELIVERED.pop(key, None)
    if refused:
        raise Partly(
            msg(
                "{host} does not accept mail for {recipients}, only for the others",
                host=params.server,
                recipients=", ".join(refused),
            ),
            quote_answer(refused[min(refused)][1], [password]),
        )


def _password(params: Params) -> str:
    from sundog.net.key_files import read_password

    password = read_password(params.password_file) if params.user and params.password_file else ""
    if not f"{params.user}{password}".isascii():
        raise SundogError(
            msg(
                "the user of {host} or the password in {password_file} is not ASCII",
                host=params.server,
                password_file=params.password_file,
            ),
            msg("give the user a password of ASCII letters"),
        )
    return password


def _port(params: Params) -> int:
    if params.port:
        return int(params.port)
    if params.tls == "direct":
        return 465
    return 587 if params.user else 25


def _connect(params: Params, confirmation_s: float) -> "SmtpClient":
    """Return a connection after the greeting, with TLS started if it is configured or offered."""
    from sundog.alert.parts.smtp import SmtpClient

    port = _port(params)
    if params.tls:
        tls_mode = str(params.tls)
    elif port == 465:
        tls_mode = "direct"
    else:
        tls_mode = "starttls" if params.user else ""
    server = SmtpClient(
        str(params.server), port, confirmation_s, context(params.certificate) if tls_mode == "direct" else None
    )
    try:
        host = os.uname().nodename
        server.local_hostname = str(params.helo or (host if "." in host else server.address_literal()))
        server.ehlo_or_helo_if_needed()
        if tls_mode == "starttls":
            server.starttls(context=context(params.certificate))
        elif not tls_mode and server.has_extn("starttls"):
            try:
                server.starttls(context=context("any"))
            except OSError:  # TLS was offered but not required, and no password is sent
                server.close()
                return _connect(params._replace(tls=MailTls("none")), confirmation_s)
    except BaseException:
        server.close()
        raise
    return server


def _explain(params: Params, error: Exception, secrets: list[str], is_partly_delivered: bool) -> SundogError:
    import smtplib
    import ssl

    from sundog.alert.parts.reply_quoting import quote_answer

    where = msg("{host} port {port}", host=params.server, port=_port(params))
    if isinstance(error, smtplib.SMTPRecipientsRefused):
        name, (_, answer) = next(iter(error.recipients.items()))
        kind = Deferred if is_partly_delivered else SundogError
        return kind(
            msg("{host} does not accept mail for {recipient}", host=params.server, recipient=name),
            _with_advice(params, quote_answer(answer, secrets)),
        )
    if isinstance(error, smtplib.SMTPResponseException):
        return _explain_reply(params, error, quote_answer(error.smtp_error, secrets))
    if isinstance(error, ssl.SSLCertVerificationError):
        return SundogError(
            msg(
                "the certificate of {host} is not trusted: {output}",
                host=params.server,
                output=error.verify_message,
            ),
            msg("set 'certificate' to its file"),
        )
    if isinstance(error, ssl.SSLError):
        return SundogError(
            msg("the TLS handshake with {where} failed: {reason}", where=where, reason=reason(error)),
            msg("ports 25 and 587 take 'tls: starttls', port 465 takes 'tls: direct'"),
        )
    if isinstance(error, smtplib.SMTPNotSupportedError):
        return SundogError(
            msg("{host}: {error}", host=params.server, error=error),
            msg("'tls: none' sends without encryption, including the password"),
        )
    if isinstance(error, smtplib.SMTPServerDisconnected):
        return SundogError(msg("mail server {where} has closed the connection", where=where), msg("see its log"))
    if isinstance(error, smtplib.SMTPException) or not isinstance(error, OSError):
        return SundogError(
            msg("{where} does not speak SMTP, or offers no login by password", where=where),
            msg("check server and port, or use a relay that needs no login"),
        )
    remedy = (
        msg("set server, or 'sendmail: /usr/lib/sendmail' for a mailer without a port")
        if params.server == "localhost"
        else ""
    )
    return SundogError(msg("no mail server at {where}: {error}", where=where, error=strerror(error)), remedy)


def _explain_reply(params: Params, error: Any, answer: str) -> SundogError:
    import smtplib

    if isinstance(error, smtplib.SMTPAuthenticationError):
        if isinstance(error.smtp_error, bytes) and error.smtp_error.startswith(_PASSWORDS_DISABLED):
            answer += "; " + msg("if Microsoft 365 has passwords disabled, use a relay: docs/reference/alerts.md")
        return SundogError(
            msg(
                "{host} rejects user {user} or the password in {password_file}",
                host=params.server,
                user=params.user,
                password_file=params.password_file,
            ),
            answer,
        )
    if isinstance(error, smtplib.SMTPSenderRefused):
        return SundogError(
            msg(
                "{host} refuses the sender {sender}: {smtp_code}",
                host=params.server,
                sender=_sender(params),
                smtp_code=error.smtp_code,
            ),
            _with_advice(params, answer),
        )
    if isinstance(error, smtplib.SMTPHeloError):
        return SundogError(
            msg("{host} refuses the greeting: {smtp_code}", host=params.server, smtp_code=error.smtp_code),
            msg("{reply}; set helo", reply=answer),
        )
    if not 100 <= error.smtp_code < 600:
        return SundogError(
            msg("{host} port {port} does not speak SMTP", host=params.server, port=_port(params)), answer
        )
    is_about_this_mail = isinstance(error, smtplib.SMTPDataError) and error.smtp_code >= 500
    return (Refused if is_about_this_mail else SundogError)(
        msg("{host} refuses: {smtp_code}", host=params.server, smtp_code=error.smtp_code), answer
    )


def _with_advice(params: Params, answer: str) -> str:
    """Add advice on the sender to a reply.

    Postfix reports a refused sender only in its reply to the first recipient.
    """
    if "." in _sender(params).rpartition("@")[2]:
        return answer
    return msg("{reply}; if the server wants a full domain name, set sender", reply=answer)
