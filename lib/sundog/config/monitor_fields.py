"""The value types of monitor keys in cluster.yaml. Alert types use some of them too."""

from sundog.config.fields import DIGITS, LETTERS, AbsPath, Field, Word, strangers
from sundog.messages import msg


class ServerHost(Field):
    """The server to check. With an IP address, the check does not depend on DNS."""

    kind = msg("an address or a host name")
    example = msg("10.0.0.100 or www.example.com")
    follows_site = True

    @classmethod
    def objection(cls, text: str) -> str:
        if ":" not in text:
            return strangers(text, "-_.") or (
                "" if text and text[0] in LETTERS | DIGITS else msg("it does not begin with a letter or digit")
            )
        import ipaddress

        try:
            ipaddress.ip_address(text)
        except ValueError:
            return msg("it has a port, or is not an IPv6 address")
        return ""


class Port(Field):
    """A TCP or UDP port."""

    kind = msg("a port")
    example = msg("8080; from 1 to 65535")

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            ""
            if text and set(text) <= DIGITS and len(text) < 6 and 0 < int(text) < 65536
            else msg("it is out of range")
        )


class HttpStatus(Field):
    """An HTTP status code."""

    kind = msg("an HTTP status")
    example = "200"

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            ""
            if len(text) == 3 and set(text) <= DIGITS and text[0] in "12345"
            else msg("it is not a three-digit code from 100 to 599")
        )


class TextPattern(Field):
    """Text to search for, in which `*` matches anything. A regular expression could take unbounded time."""

    kind = msg("a text pattern")
    example = msg("'Welcome * to the shop', where * matches anything")

    def fits(self, data: bytes) -> bool:
        at = 0
        for part in self.encode().split(b"*"):
            position = data.find(part, at)
            if position < 0:
                return False
            at = position + len(part)
        return True


class Url(Field):
    """An HTTP or HTTPS URL."""

    kind = msg("a URL")
    example = msg("http://10.0.0.100/ or https://10.0.0.100:8443/health")
    follows_site = True

    @classmethod
    def objection(cls, text: str) -> str:
        from urllib.parse import urlsplit

        try:
            parts = urlsplit(text)
            port = parts.port
        except ValueError as error:
            return str(error)[:1].lower() + str(error)[1:]
        if parts.scheme not in ("http", "https") or not parts.hostname:
            return msg("it does not begin with http://HOST or https://HOST")
        if "@" in parts.netloc:
            return msg("it contains a user name: use the keys user and password_file")
        if port == 0 or not text.isascii() or any(c <= " " for c in text):
            return msg("it has a space, a non-ASCII character, or port 0: use percent-encoding, such as %20")
        return ServerHost.objection(parts.hostname)


class CertificatePolicy(Field):
    """The requirement on a server's certificate. A server that fails it causes a warning, and gets no password."""

    kind = msg("a certificate")
    example = msg("any, trusted, or a file: /etc/sundog/web.pem")
    allowed = ("any", "trusted")

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text in cls.allowed else AbsPath.objection(text)


class TlsMode(Word):
    """When a connection switches to TLS."""

    allowed = ("direct", "starttls")


class DatabaseLevel(Word):
    """The depth of a database check."""

    allowed = ("connect", "read", "write")


class FileLevel(Word):
    """The depth of a check on a share."""

    allowed = ("read", "write")


class PasswordFile(AbsPath):
    """The path of a password file, which only its owner may read."""

    kind = msg("the path of a password file")
    example = "/etc/sundog/monitor-password"

    def content_problem(self, content: bytes) -> str:
        """Return why the file's reader would refuse this content, or "". The text never quotes it."""
        return ""


class User(Field):
    """The user that runs a command."""

    kind = msg("the name of a user")
    example = "app"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.") or ("" if text and text[0] in LETTERS else msg("it does not begin with a letter"))


class Count(Field):
    """A non-negative whole number."""

    kind = msg("a number")
    example = "2"

    @classmethod
    def objection(cls, text: str) -> str:
        return (
            "" if text and set(text) <= DIGITS and len(text) < 7 else msg("it is not a whole number, or is too large")
        )
