"""An SMTP client with limits on the time and size of the server's replies."""

import smtplib
import ssl
from collections.abc import Callable, Sequence

from sundog import alert
from sundog.alert.parts.limited_socket import AnswerCutOff, LimitedSocket
from sundog.messages import msg

_ACCEPTED = 250
_FORWARDED = 251
_START_MAIL_INPUT = 354
_CLOSING = 421


class Unconfirmed(AnswerCutOff):
    """The server received the whole mail, but did not confirm that it will deliver it."""


class SmtpClient(smtplib.SMTP):
    """Connects, and reads the greeting. With `context` it speaks TLS from the start.

    A server has ANSWER_S for each reply, and `confirmation_s` for the one after the end of the mail.
    """

    def __init__(self, host: str, port: int, confirmation_s: float, context: ssl.SSLContext | None = None) -> None:
        self.reply_s = alert.ANSWER_S
        self._peer = msg("mail server {host}", host=host)
        self._confirmation_s = confirmation_s
        self._server = host
        self._context = context
        self._last_code = 0
        # Without a local name smtplib would ask the name servers for one.
        super().__init__(host, port, "localhost", timeout=alert.ANSWER_S)

    def getreply(self) -> tuple[int, bytes]:
        is_confirmation = self._last_code == _START_MAIL_INPUT
        timeout_s = self._confirmation_s if is_confirmation else self.reply_s
        if self.file is None:  # a new connection, or TLS has just begun
            if self.sock is None:
                raise smtplib.SMTPServerDisconnected("the connection is closed")
            if self._context and not isinstance(self.sock, ssl.SSLSocket):
                self.sock = self._context.wrap_socket(self.sock, server_hostname=self._server)
            self._limited = LimitedSocket(self.sock, self._peer, timeout_s)
            self.file = self._limited.makefile()
        self._limited.restart(timeout_s)
        try:
            self._last_code, text = super().getreply()
        except AnswerCutOff as error:
            self.close()
            if is_confirmation:
                raise Unconfirmed(error.what) from None
            raise
        return self._last_code, text

    def deliver(
        self, sender: str, recipients: Sequence[str], compose: Callable[[Sequence[str]], bytes]
    ) -> dict[str, tuple[int, bytes]]:
        """Work like `sendmail`, but compose the mail last. `compose` gets the recipients that are rejected for good."""
        self.ehlo_or_helo_if_needed()
        code, text = self.mail(sender)
        if code != _ACCEPTED:
            raise smtplib.SMTPSenderRefused(code, text, sender)
        refused = {}
        for recipient in recipients:
            code, text = self.rcpt(recipient)
            if code not in (_ACCEPTED, _FORWARDED):
                refused[recipient] = code, text
            if code == _CLOSING or refused.keys() == set(recipients):
                raise smtplib.SMTPRecipientsRefused(refused)
        code, text = self.data(compose([name for name, reply in refused.items() if reply[0] >= 500]))
        if code != _ACCEPTED:
            raise smtplib.SMTPDataError(code, text)
        return refused

    def address_literal(self) -> str:
        """Return this end's address, which RFC 5321, 4.1.4 wants in the greeting of a host without a domain name."""
        assert self.sock is not None
        address = str(self.sock.getsockname()[0]).partition("%")[0]
        return f"[IPv6:{address}]" if ":" in address else f"[{address}]"
