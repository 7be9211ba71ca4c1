"""Anonymises a report by replacing names and addresses with placeholders.

The same name always gets the same placeholder.
"""

import re
import socket
from collections.abc import Collection, Iterable
from re import Match, Pattern

#: Names that are the same on every host.
COMMON_NAMES = frozenset(("root", "global", "rpool", "lo0", "localhost", "nobody", "daemon"))
#: The prefixes of addresses that are not replaced: host-internal ones, and the networks that the self-test creates.
GENERIC_ADDRESSES = ("127.", "0.0.0.0", "255.", "192.0.2.", "198.51.100.", "203.0.113.")
#: Public servers, whose names reveal nothing about the site.
PUBLIC_SERVERS = ("pkg.omnios.org", "pkg.openindiana.org", "pkg.oracle.com", "illumos.org", "support.oracle.com")

_HEX = "[0-9a-fA-F]"
_URL = re.compile(r"\b([a-z][a-z+]*)://([^\s/'\"]+)([^\s'\")]*)")


def _colon_pattern(pattern: str) -> Pattern[str]:
    """Compile a pattern in which ';' matches a plain colon, or an escaped colon inside a field of `ipadm -p`."""
    plain = pattern.replace(";", ":")
    escaped = pattern.replace(";", r"\\:")
    return re.compile(rf"(?<![\w:\\]){plain}(?![\w:])|(?<![\w\\]){escaped}(?!\w|\\:)")


_MAC = _colon_pattern(rf"{_HEX}{{1,2}}(?:;{_HEX}{{1,2}}){{5}}")
_IPV6 = _colon_pattern(rf"(?:{_HEX}{{0,4}};){{2,7}}(?:{_HEX}{{1,4}}|\d+\.\d+\.\d+\.\d+)?")
#: This does not match a release number such as 11.4.42.111.0, which has a fifth part.
_IPV4 = re.compile(r"(?<![\w.])\d{1,3}(?:\.\d{1,3}){3}(?!\w|\.\d)")
_UUID = re.compile(rf"\b{_HEX}{{8}}(?:-{_HEX}{{4}}){{3}}-{_HEX}{{12}}\b")
_WWN = re.compile(r"\bc\d+t[0-9A-F]{16,}d\d+")
_HOSTID = re.compile(rf"\b(hostid[=: ]+(?:0x)?)({_HEX}+)")
_HOME = re.compile(r"(/home/)([^/\s'\",:]+)")


class Anonymiser:
    def __init__(self, published: Collection[str] = ()) -> None:
        """`published` lists the names that the operator has asked not to replace."""
        self.published = frozenset(published)
        self.names: dict[str, str] = {}
        self.counts: dict[str, int] = {}

    def learn(self, kind: str, names: Iterable[str]) -> None:
        """Register names of one kind, so that they are replaced from now on."""
        for name in names:
            if name and name not in COMMON_NAMES and name not in self.published:
                self.placeholder(kind, name)

    def placeholder(self, kind: str, name: str) -> str:
        if name in self.published:
            return name
        if name not in self.names:
            self.counts[kind] = self.counts.get(kind, 0) + 1
            self.names[name] = f"{kind}-{self.counts[kind]}"
        return self.names[name]

    def text(self, text: str) -> str:
        """Return the text with all sensitive names and addresses replaced."""
        text = _URL.sub(self._url, text)
        for kind, pattern in (("uuid", _UUID), ("mac", _MAC), ("disk", _WWN)):
            text = pattern.sub(lambda found, kind=kind: self.placeholder(kind, found[0]), text)  # type: ignore[misc]
        text = _IPV6.sub(self._address, _IPV4.sub(self._address, text))
        text = _HOSTID.sub(lambda found: found[1] + self.placeholder("hostid", found[2]), text)
        text = _HOME.sub(lambda found: found[1] + self.placeholder("user", found[2]), text)
        learned = [
            name
            for name, other in self.names.items()
            if re.match(r"(host|zone|pool|link|user|domain|group)-\d+$", other)
        ]
        if learned:
            alternatives = "|".join(map(re.escape, sorted(learned, key=len, reverse=True)))
            start = r"(?:(?<![\w-])|(?<=sundog-group-))"  # a systemd unit joins the group's name with a hyphen
            text = re.sub(rf"{start}(?:{alternatives})(?![\w-])", lambda found: self.names[found[0]], text)
        return text

    def _address(self, match: Match[str]) -> str:
        plain = match[0].replace("\\", "")
        family = socket.AF_INET6 if ":" in plain else socket.AF_INET
        try:
            socket.inet_pton(family, plain)
        except OSError:  # a time of day, or a row of empty fields
            return match[0]
        return (
            match[0]
            if plain.startswith(GENERIC_ADDRESSES) or plain in ("::", "::1")
            else self.placeholder("address", plain)
        )

    def _url(self, match: Match[str]) -> str:
        """Anonymise a URL. Its path and its user information are dropped, because both may contain credentials."""
        if match[2] in PUBLIC_SERVERS:
            return match[0]
        return f"{match[1]}://{self.placeholder('server', match[2])}{'/…' if len(match[3]) > 1 else match[3]}"
