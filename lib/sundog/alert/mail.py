"""mail: by SMTP (RFC 5321), each incident a thread of its own."""
import contextlib
import os
from typing import Annotated, Any, Dict, NamedTuple, Optional, Set, Tuple, Union

from sundog.alert import ANSWER_S, Message, Partly, Refused
from sundog.alert.parts.tls import Certificate, context, reason
from sundog.config.fields import Field, Word, strangers
from sundog.errors import SundogError
from sundog.monitor.parts.words import Host, Port, Secret

TITLE = "mail"
EXAMPLE = "{type: mail, to: [admins@example.com], server: mail.example.com, user: sundog, " \
          "password_file: /etc/sundog/mail}"
#: Who needs a message no more while others are to get it later, as servers say that greylist.
_HAVE: Dict[Any, Set[str]] = {}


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


class Params(NamedTuple):
    to: Annotated[Tuple[Recipient, ...], "who gets it"]
    server: Annotated[Host, "the mail server"] = Host("localhost")
    port: Annotated[Optional[Port], "its TCP port", "25; 465 with `tls: direct`, 587 with `user`"] = None
    tls: Annotated[Optional[MailTls], "speak TLS, from the beginning or after a greeting",
                   "`direct` at port 465; `starttls` with `user`; else where it is offered, whoever it is"] = None
    certificate: Annotated[Certificate, "whose certificate it must show"] = Certificate("trusted")
    user: Annotated[Optional[Field], "who logs in there", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with his password", "none"] = None
    sender: Annotated[Optional[Recipient], "from whom it is", "`sundog@` and the host's name"] = None


def send(p: Params, message: Message) -> None:
    import smtplib
    import ssl
    key = p, message.cluster, message.incident, message.number
    have = _HAVE.get(key, set())
    try:
        with contextlib.closing(_connected(p)) as server:
            refused = server.sendmail(_sender(p), [one for one in p.to if one not in have], _mail(p, message))
            with contextlib.suppress(OSError):                  # it has the mail, whatever it says to this
                server.quit()
    except ssl.SSLCertVerificationError as error:
        raise SundogError(f"the certificate of {p.server} is not trusted: {error.verify_message}",
                          "name its file as certificate") from None
    except smtplib.SMTPAuthenticationError as error:
        raise SundogError(f"{p.server} does not take user {p.user} or the password in {p.password_file}",
                          _said(error.smtp_error)) from None
    except smtplib.SMTPRecipientsRefused as error:
        name, (_, said) = next(iter(error.recipients.items()))
        raise (Refused if have else SundogError)(f"{p.server} does not take mail for {name}", _said(said)) from None
    except smtplib.SMTPResponseException as error:
        alone = isinstance(error, smtplib.SMTPDataError) and error.smtp_code >= 500
        raise (Refused if alone else SundogError)(f"{p.server} refuses: {error.smtp_code}",
                                                  _said(error.smtp_error)) from None
    except smtplib.SMTPNotSupportedError as error:
        raise SundogError(f"{p.server}: {error}", "'tls: none' goes on without, also with the password") from None
    except ssl.SSLError as error:
        raise SundogError(f"{p.server} port {_port(p)} does not agree on TLS: {reason(error)}",
                          "ports 25 and 587 take 'tls: starttls', port 465 takes 'tls: direct'") from None
    except (OSError, smtplib.SMTPException) as error:
        raise SundogError(f"no mail server at {p.server} port {_port(p)}: {error.strerror or error}") from None
    later = {name for name, (code, _) in refused.items() if code < 500}
    if later:
        _HAVE[key] = {str(one) for one in p.to} - later
        raise Refused(f"{p.server} does not take mail for {', '.join(refused)} yet", _said(refused[min(later)][1]))
    _HAVE.pop(key, None)
    if refused:
        raise Partly(f"{p.server} does not take mail for {', '.join(refused)}, only for the others",
                     _said(refused[min(refused)][1]))


def _port(p: Params) -> int:
    return int(p.port or (465 if p.tls == "direct" else 587 if p.user else 25))


def _connected(p: Params) -> Any:
    import smtplib
    port = _port(p)
    how = p.tls or ("direct" if port == 465 else "starttls" if p.user else "")
    ours = os.uname().nodename          # or smtplib asks name servers who this is
    if how == "direct":
        return _logged_in(p, smtplib.SMTP_SSL(str(p.server), port, ours, timeout=ANSWER_S,
                                              context=context(p.certificate)))
    server = smtplib.SMTP(str(p.server), port, ours, timeout=ANSWER_S)
    try:
        server.ehlo_or_helo_if_needed()
        if how == "starttls":
            server.starttls(context=context(p.certificate))
        elif not how and server.has_extn("starttls"):
            try:
                server.starttls(context=context("any"))
            except OSError:             # TLS was only offered, not asked for, and no password is sent
                server.close()
                server = smtplib.SMTP(str(p.server), port, ours, timeout=ANSWER_S)
    except BaseException:
        server.close()
        raise
    return _logged_in(p, server)


def _logged_in(p: Params, server: Any) -> Any:
    if p.user is not None:
        from sundog.link.key import password_of
        try:
            server.login(str(p.user), password_of(p.password_file) if p.password_file else "")
        except UnicodeEncodeError:      # which quotes a part of it
            server.close()
            raise SundogError(f"the user of {p.server} or the password in {p.password_file} is not ASCII",
                              "give the user a password of ASCII letters") from None
        except BaseException:
            server.close()
            raise
    return server


def _sender(p: Params) -> str:
    return str(p.sender or f"sundog@{os.uname().nodename}")


def _mail(p: Params, message: Message) -> bytes:
    from email.message import EmailMessage
    from email.policy import SMTP
    from email.utils import formatdate
    thread = f"{message.cluster}.{message.incident}"
    mail = EmailMessage(policy=SMTP)
    # A server may refuse 8-bit text that was not announced (RFC 6152), and very long lines.
    is_plain = message.text.isascii() and all(len(line) <= 900 for line in message.text.split("\n"))
    mail.set_content(message.text, cte="7bit" if is_plain else "quoted-printable")
    # It refuses a line break in a header. Shorter lines would be broken at the beginning of a subject, too.
    mail.policy = SMTP.clone(max_line_length=900)
    mail["From"], mail["To"] = _sender(p), ", ".join(p.to)
    mail["Subject"] = f"[{message.cluster}] {message.headline}"
    mail["Date"] = formatdate(localtime=True)
    # The same from every host, so that what had to be sent twice is shown once.
    mail["Message-ID"] = f"<{thread}{f'.{message.number}' if message.number else ''}@sundog>"
    if message.number:
        mail["In-Reply-To"] = mail["References"] = f"<{thread}@sundog>"
    mail["Auto-Submitted"] = "auto-generated"
    if message.severity == "error":
        mail["Importance"] = "high"
    return mail.as_bytes()


def _said(answer: Union[bytes, str]) -> str:
    text = answer.decode("utf-8", "replace") if isinstance(answer, bytes) else str(answer)
    return "it says: " + " ".join("".join(c if c.isprintable() else " " for c in text).split())[:200]
