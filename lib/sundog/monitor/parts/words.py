"""The kinds of word that monitors are configured with."""

from sundog.config.fields import DIGITS, LETTERS, AbsPath, Field, Word, strangers


class Host(Field):
    """Whom a monitor asks. By an address no name server can hide the answer."""

    kind = "an address or a host's name"
    example = "10.0.0.100 or www.example.com"

    @classmethod
    def objection(cls, text: str) -> str:
        if ":" not in text:
            return strangers(text, "-_.") or ("" if text and text[0] in LETTERS | DIGITS else "it begins with a sign")
        import ipaddress

        try:
            ipaddress.ip_address(text)
        except ValueError:
            return "it has a port, or is no IPv6 address"
        return ""


class Port(Field):
    """A port of TCP or UDP."""

    kind = "a port"
    example = "8080; from 1 to 65535"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text and set(text) <= DIGITS and len(text) < 6 and 0 < int(text) < 65536 else "it is out of bounds"


class Status(Field):
    """What an HTTP server answers first."""

    kind = "an HTTP status"
    example = "200"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if len(text) == 3 and set(text) <= DIGITS and text[0] in "12345" else "it has not three digits"


class Pattern(Field):
    """A text to be found, in order: no regular expression, which can take for ever."""

    kind = "a text to be found"
    example = "'Welcome * to the shop', where * is anything"

    def fits(self, said: bytes) -> bool:
        at = 0
        for part in self.encode().split(b"*"):
            found = said.find(part, at)
            if found < 0:
                return False
            at = found + len(part)
        return True


class Url(Field):
    """A page to ask for."""

    kind = "the address of a page"
    example = "http://10.0.0.100/ or https://10.0.0.100:8443/health"

    @classmethod
    def objection(cls, text: str) -> str:
        from urllib.parse import urlsplit

        try:
            parts = urlsplit(text)
            port = parts.port
        except ValueError as error:
            return str(error)[:1].lower() + str(error)[1:]
        if parts.scheme not in ("http", "https") or not parts.hostname:
            return "it does not begin with http://HOST or https://HOST"
        if "@" in parts.netloc:
            return "it holds a user: write user and password_file"
        if port == 0 or not text.isascii() or any(c <= " " for c in text):
            return "it has a blank, a letter that is not ASCII, or port 0: write %20 and the like"
        return Host.objection(parts.hostname)


class Certificate(Word):
    """What is asked of a server's certificate; what is wrong is a warning."""

    allowed = ("any", "trusted")


class Tls(Word):
    """When a conversation goes on by TLS."""

    allowed = ("direct", "starttls")


class Level(Word):
    """How deep a database is asked."""

    allowed = ("connect", "read", "write")


class FileLevel(Word):
    """What is done in a share."""

    allowed = ("read", "write")


class Secret(AbsPath):
    """A file that only its owner can read."""

    kind = "the path of a file with a password"
    example = "/etc/sundog/monitor-password"


class User(Field):
    """Who runs a command."""

    kind = "the name of a user"
    example = "app"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.") or ("" if text and text[0] in LETTERS else "it does not begin with a letter")


class Count(Field):
    """So many."""

    kind = "a number"
    example = "2"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text and set(text) <= DIGITS and len(text) < 7 else "it is no whole number, or too large"
