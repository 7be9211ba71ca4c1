"""The kinds of word that a configuration is written in: a name, an address with its prefix, a duration, …

Each is a str, kept as it was written, made by `parse`, which raises BadValue with what is wrong and what to write.
Parameters classes of resource types annotate their fields with them. SMF methods import this page at every start of a
resource: it imports nothing but the errors, and what one kind alone needs it imports when that kind is parsed.
"""

from typing import ClassVar, Sequence, TypeVar

from sundog.errors import ConfigProblem
from sundog.text import shorten

LETTERS = frozenset("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
DIGITS = frozenset("0123456789")
SECONDS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
BYTES = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40, "P": 1 << 50}
POOL_WORDS = ("mirror", "raidz", "draid", "spare")

F = TypeVar("F", bound="Field")


class BadValue(ConfigProblem):
    """A value is not of the kind that is asked for; `what` begins with the value, `remedy` shows a right one."""


def quoted(text: str) -> str:
    """`text` as it can be shown in one line of a terminal: cut after 60 characters, nothing unprintable."""
    short = text if len(text) <= 60 else shorten(text, 58, "…")
    return "'" + "".join(c if c.isprintable() else ascii(c)[1:-1] for c in short) + "'"


class Field(str):
    """A str of one kind. `kind` is what a message calls it, `example` is a right one."""

    kind: ClassVar[str] = "text"
    example: ClassVar[str] = "text"
    #: What only one resource of the whole cluster may hold ("pool", "zone", "address"); empty: anybody may name it.
    exclusive: ClassVar[str] = ""
    #: Two hosts that write to it at once destroy what is on it.
    fragile: ClassVar[bool] = False
    #: YAML's words for yes and no are values of it, also without quotes.
    is_boolean: ClassVar[bool] = False
    #: Clients that ask for it too early are turned away, so that an address of its group needs it.
    before_address: ClassVar[bool] = False

    @classmethod
    def parse(cls: type[F], text: str) -> F:
        """`text` as this kind. Raises BadValue."""
        wrong = cls.objection(text)
        if wrong:
            raise BadValue(f"{cls.told(text)} is not {cls.kind}: {wrong}", remedy=f"write {cls.hint()}")
        return cls(text)

    @classmethod
    def told(cls, text: str) -> str:
        """`text` as an error names it."""
        return quoted(text)

    @classmethod
    def objection(cls, text: str) -> str:
        """What is wrong with `text` as this kind, or an empty string."""
        return "" if text.isprintable() and text.strip() else "it is empty or has characters that cannot be printed"

    @classmethod
    def hint(cls) -> str:
        return f"it like {cls.example}"

    @property
    def refusal(self) -> str:
        """Why no host takes this value, though earlier versions did: an error only in a new configuration."""
        return ""

    @property
    def identity(self) -> str:
        """What makes two values the same thing, for `exclusive`."""
        return str(self)

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        """What it may lie on, each as `exclusive` and `identity`, the nearest first: who holds that must be needed."""
        return ()


class Name(Field):
    """A name in a cluster: node, link, group, resource. A dot or a comma joins those of a group and a resource."""

    kind = "a name"
    example = "web or n1: a letter, then letters, digits, '-' or '_', at most 32 characters"

    @classmethod
    def objection(cls, text: str) -> str:
        if "." in text:
            return "it has a dot, which separates group and resource in GROUP.RESOURCE"
        if not text or text[0] not in LETTERS:
            return "it does not begin with a letter"
        return strangers(text, "-_") or ("it is longer than 32 characters" if len(text) > 32 else "")


def strangers(text: str, also: str) -> str:
    """The first character of `text` that is no ASCII letter or digit nor in `also`, as an objection."""
    odd = next((c for c in text if c not in LETTERS and c not in DIGITS and c not in also), "")
    return f"it has {quoted(odd)}" if odd else ""


class Address(Field):
    """An IPv4 or IPv6 address without prefix."""

    kind = "an address"
    example = "10.0.0.1 or fd00::1"

    @classmethod
    def objection(cls, text: str) -> str:
        import ipaddress

        if "%" in text:
            return "it names an interface"
        try:
            address = ipaddress.ip_address(text)
        except ValueError:
            return "it has a prefix" if "/" in text else "it is neither IPv4 nor IPv6"
        return (
            "it is link-local, and reaches nobody without an interface"
            if address.version == 6 and address.is_link_local
            else ""
        )

    @property
    def identity(self) -> str:
        import ipaddress

        return str(ipaddress.ip_address(str(self)))


class Cidr(Field):
    """An address that a group carries, with the prefix length of its network: 10.0.0.100/24."""

    kind = "an address with prefix"
    example = "10.0.0.100/24 or fd00::100/64"
    exclusive = "address"

    @property
    def address(self) -> str:
        return self.partition("/")[0]

    @property
    def prefix(self) -> int:
        return int(self.partition("/")[2])

    @classmethod
    def objection(cls, text: str) -> str:
        import ipaddress

        if not set(text.partition("/")[2]) <= DIGITS or not text.partition("/")[2] or "%" in text:
            return "it has no prefix length"
        try:
            face = ipaddress.ip_interface(text)
        except ValueError:
            return "it is neither IPv4 nor IPv6 with a prefix length that fits"
        if face.network.num_addresses > 2 and face.ip == face.network.network_address:
            return "it is the network itself, not a host in it"
        if face.version == 4 and face.network.num_addresses > 2 and face.ip == face.network.broadcast_address:
            return "it is the network's broadcast address"
        if face.ip.is_loopback or face.ip.is_multicast or face.ip.is_unspecified:
            return "no host can be reached by it"
        return ""

    @property
    def identity(self) -> str:
        import ipaddress

        return str(ipaddress.ip_address(self.address))


class Network(Field):
    """An IPv4 or IPv6 network: 10.0.0.0/24, no host bits."""

    kind = "a network"
    example = "10.0.0.0/24 or fd00::/64"

    @classmethod
    def objection(cls, text: str) -> str:
        import ipaddress

        if "/" not in text:
            return "it has no prefix length"
        try:
            network = ipaddress.ip_network(text, strict=False)
        except ValueError:
            return "it is neither IPv4 nor IPv6 with a prefix length that fits"
        if text.partition("/")[0] != str(network.network_address):
            return f"the network is {network}"
        return ""


class PoolName(Field):
    """The name of a ZFS pool (zpool(8): a letter first, letters, digits, '_', '-', '.', ':'; some words are taken)."""

    kind = "a pool's name"
    example = "shopweb"
    exclusive = "pool"
    fragile = True

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS:
            return "it does not begin with a letter"
        if text.startswith(POOL_WORDS) or text == "log":
            return "zpool(8) keeps that word for itself"
        if text[0] == "c" and text[1:2] in DIGITS:
            return "zpool(8) takes it for a disk"
        if text == "rpool":
            return "it is the host's own root pool"
        return strangers(text, "_-.:") or ("it is longer than 255 characters" if len(text) > 255 else "")


class ZoneName(Field):
    """The name of a non-global zone (zonecfg(8): a letter or digit first, then also '-', '_', '.'; at most 63)."""

    kind = "a zone's name"
    example = "web1"
    exclusive = "zone"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS and text[0] not in DIGITS:
            return "it does not begin with a letter or a digit"
        if text == "global" or text.startswith("SUNW"):
            return "zonecfg(8) keeps it for itself"
        return strangers(text, "-_.") or ("it is longer than 63 characters" if len(text) > 63 else "")


class AbsPath(Field):
    """An absolute path on the host."""

    kind = "an absolute path"
    example = "/whole/path"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("/"):
            return "it does not begin with '/'"
        if ".." in text.split("/"):
            return "it has '..' in it"
        return super().objection(text)


class TablePath(AbsPath):
    """A folder as the tables of mounts and shares write it: by another spelling it is not found there."""

    @classmethod
    def objection(cls, text: str) -> str:
        if "//" in text or "/./" in text or text.endswith(("/", "/.")):
            return "it ends with '/', or has an empty part or '.'"
        return super().objection(text)

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        """ZFS mounts a file system under its name, unless it is told otherwise."""
        parts = self.split("/")
        above = ["/".join(parts[:length]) for length in range(len(parts), 1, -1)]
        return tuple(one for path in above for one in (("mountpoint", path), ("dataset", path[1:]), ("pool", path[1:])))


class RawPartition(AbsPath):
    """A partition that several hosts write, past every cache."""

    kind = "a raw partition"
    example = "/dev/rdsk/c0t1d0s6"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("/dev/dsk/"):
            return "it is the block device: what another host has written may be read from a cache"
        if "//" in text or "/./" in text or text.endswith("/"):
            return "its path has an empty part, or '.'"
        return super().objection(text)


class FileName(Field):
    """A file that travels with the configuration: its path beside cluster.yaml, downwards only.

    A class of files of one kind may have `remarks(text)`: what an operator should know of one, and what to do.
    """

    kind = "a file beside the configuration"
    example = "zones/web1.cfg"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split("/")
        if text.startswith("/"):
            return "it is an absolute path, and the file travels to every node with the configuration"
        if any(part in ("", ".", "..") for part in parts):
            return "it has an empty, '.' or '..' part"
        if text in ("cluster.yaml", "key"):
            return "the cluster keeps a file of its own by that name in /etc/sundog"
        return strangers(text, "-_./+@")

    @classmethod
    def remarks(cls, text: str) -> Sequence[tuple[str, str]]:
        return ()

    @classmethod
    def refusals(cls, text: str) -> Sequence[tuple[str, str]]:
        """Why no host can use the file, each with its remedy: errors only in a new configuration."""
        return ()


class Fmri(Field):
    """The full name of an SMF instance (smf(7)): svc:/network/http:apache24."""

    kind = "the name of an SMF instance"
    example = "svc:/network/http:apache24, as 'svcs -H -o FMRI' prints it"
    exclusive = "service"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("svc:/"):
            return "it does not begin with 'svc:/'"
        service, colon, instance = text[5:].partition(":")
        if not colon or not instance or not service:
            return "it names no instance"
        if service.startswith("system/sundog/"):
            return "it is Sundog's own"
        return strangers(service, "-_.,/") or strangers(instance, "-_.,")


class Command(Field):
    """A command line as /sbin/sh -c takes it; its first word is looked up nowhere."""

    kind = "a command"
    example = "/opt/app/bin/start --port 80, beginning with an absolute path"

    @classmethod
    def told(cls, text: str) -> str:
        """Only what it begins with: the rest may be secret."""
        first, *rest = text.split(None, 1) or [""]
        return quoted(first + (" …" if rest else ""))

    @classmethod
    def objection(cls, text: str) -> str:
        import shlex

        if super().objection(text):
            return super().objection(text)
        try:
            words = shlex.split(text)
        except ValueError as error:
            return str(error)[:1].lower() + str(error)[1:]
        return "" if words and words[0].startswith("/") else "it does not begin with an absolute path"


class Quantity(Field):
    """A number with a unit."""

    units: ClassVar[tuple[str, ...]] = ()

    @classmethod
    def split_unit(cls, text: str) -> tuple[str, str]:
        number = text.rstrip("".join(LETTERS))
        return number, text[len(number) :]

    @classmethod
    def objection(cls, text: str) -> str:
        number, unit = cls.split_unit(text)
        whole, dot, part = number.partition(".")
        if not whole or not set(whole + part) <= DIGITS or (dot and not part):
            return "it is not one number with one unit" if text[:1] in DIGITS else "it does not begin with a number"
        if len(number) > 12:
            return "the number is too long"
        if not unit:
            return f"it has no unit ({', '.join(cls.units)})"
        if unit not in cls.units:
            return f"{quoted(unit)} is not a unit ({', '.join(cls.units)})"
        return "" if float(number) > 0 else "it is nothing"


class Duration(Quantity):
    """A duration; `seconds` is its length. A subclass gives its bounds, which its example names."""

    kind = "a duration"
    example = "500ms, 2s, 5m, 1h or 1d"
    units = tuple(SECONDS)
    least_s: ClassVar[float] = 0.0
    most_s: ClassVar[float] = float("inf")

    @classmethod
    def objection(cls, text: str) -> str:
        wrong = super().objection(text)
        return wrong or ("" if cls.least_s <= cls(text).seconds <= cls.most_s else "it is out of bounds")

    @property
    def seconds(self) -> float:
        number, unit = self.split_unit(self)
        return float(number) * SECONDS[unit]


class Size(Quantity):
    """An amount of memory or disk, in powers of 1024; `bytes` is how many."""

    kind = "a size"
    example = "512M or 64G"
    units = tuple(BYTES)

    @property
    def bytes(self) -> int:
        number, unit = self.split_unit(self)
        return int(float(number) * BYTES[unit])


class Word(Field):
    """One of a few words: a subclass names them in `allowed`."""

    kind = "one of the words known here"
    allowed: ClassVar[tuple[str, ...]] = ()

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text in cls.allowed else "it is not known"

    @classmethod
    def hint(cls) -> str:
        return " or ".join(cls.allowed)


class Boolean(Word):
    """`true` or `false`; YAML's other words for them are taken too."""

    kind = "true or false"
    example = "true or false"
    allowed = ("true", "false")
    is_boolean = True

    @classmethod
    def parse(cls, text: str) -> "Boolean":
        word = text.lower()
        return super().parse({"yes": "true", "on": "true", "no": "false", "off": "false"}.get(word, word))
