"""A loopback mail server that stores its mails.

It supports as much of SMTP, TLS, STARTTLS and AUTH PLAIN as the tests need.
"""

import base64
import socket
import threading
from email import message_from_bytes, policy
from email.message import EmailMessage
from typing import Any


class MailServer:
    """A mail server. `login` is the required user and password, `context` its TLS context, and `refuses` the unknown
    recipients.
    """

    def __init__(
        self,
        login: str = "",
        context: Any = None,
        refuses: tuple[str, ...] = (),
        taken: str = "250 taken",
        bye: str = "221 bye",
        no: str = "550 nobody of that name",
    ) -> None:
        self.login = login
        self.context = context
        self.refuses = refuses
        self.taken = taken
        self.bye = bye
        self.no = no
        self.mails: list[EmailMessage] = []
        self.to: list[list[str]] = []
        self.greetings: list[str] = []
        self.raw: list[bytes] = []
        self.came = threading.Condition()

    def __call__(self, line: socket.socket) -> None:
        """Serve one client."""
        said, to, sure = line.makefile("rwb"), [], not self.login  # type: ignore[var-annotated]
        encrypted = False

        def answer(*lines: str) -> None:
            said.write("".join(f"{one}\r\n" for one in lines).encode())
            said.flush()

        answer("220 mail.example.com")
        while True:
            words = said.readline().decode().strip().split(" ", 2)
            verb = words[0].upper()
            if verb in ("", "QUIT"):
                answer(self.bye)
                return
            if verb == "EHLO":
                self.greetings.append(words[1])
                more = ["250-STARTTLS"] if self.context and not encrypted else []
                answer("250-mail.example.com", *more, "250-AUTH PLAIN", "250 8BITMIME")
            elif verb == "STARTTLS":
                answer("220 go on")
                line = self.context.wrap_socket(line, server_side=True)
                said = line.makefile("rwb")
                encrypted = True
            elif verb == "AUTH":
                sure = base64.b64decode(words[2]).decode().strip("\0").replace("\0", ":") == self.login
                answer("235 welcome" if sure else "535 who\x1b are you?")
            elif verb == "RCPT":
                name = " ".join(words[1:]).partition("<")[2].partition(">")[0]
                to += [] if name in self.refuses else [name]
                answer(self.no if name in self.refuses else "250 yes")
            elif verb == "DATA":
                answer("354 go on")
                text = b""
                while not text.endswith(b"\r\n.\r\n"):
                    text += said.readline()
                if self.taken.startswith("250"):
                    self._keep(text[:-3], to)
                self.before_confirmation()
                answer(self.taken)
            else:
                answer("250 yes" if sure else "530 log in first")

    def before_confirmation(self) -> None:
        """Do nothing. A test of a slow server waits here."""

    def _keep(self, text: bytes, to: list[str]) -> None:
        with self.came:
            self.mails.append(message_from_bytes(text, policy=policy.default))  # type: ignore[arg-type]
            self.to.append(to)
            self.raw.append(text)
            self.came.notify_all()
