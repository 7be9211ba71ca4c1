"""The value types of cluster.yaml, such as a name, an address with a prefix length, or a duration.

Each type is a subclass of str that keeps the text as it was written. `parse` creates a value, or raises BadValue with
the problem and a remedy. The parameter classes of resource types annotate their fields with these types.

SMF methods import this module at every start of a resource. It therefore imports almost nothing at the top; a module
that only one type needs is imported when that type is parsed.
"""

from collections.abc import Mapping, Sequence
from typing import ClassVar, TypeVar

from sundog.config._full_width import name_full_width, to_half_width
from sundog.errors import ConfigProblem
from sundog.messages import join, msg
from sundog.text import shorten

LETTERS = frozenset("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
DIGITS = frozenset("0123456789")
SECONDS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
BYTES = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40, "P": 1 << 50}
POOL_WORDS = ("mirror", "raidz", "draid", "spare")
ROOT_POOL = "rpool"


class BadValue(ConfigProblem):
    """A value does not have the required type. `what` begins with the value, and `remedy` shows a valid one."""


def quoted(text: str) -> str:
    """Quote `text` for one line of a terminal: truncate it to 60 characters, and escape unprintable ones."""
    short = text if len(text) <= 60 else shorten(text, 58, "…")
    return "'" + "".join(c if c.isprintable() else ascii(c)[1:-1] for c in short) + "'"


class Field(str):
    """The base class of value types. `kind` is the type's name in messages, and `example` is a valid value."""

    kind: ClassVar[str] = msg("text")
    example: ClassVar[str] = msg("text")
    #: The category ("pool", "zone", "address") if only one resource in the cluster may own the value; otherwise empty.
    exclusive: ClassVar[str] = ""
    #: The platform on which the value has a meaning, "solaris" or "linux"; empty if it has one on both.
    platform: ClassVar[str] = ""
    #: True if the data is destroyed when two hosts write to it at the same time.
    fragile: ClassVar[bool] = False
    #: True if YAML's unquoted booleans are valid values.
    is_boolean: ClassVar[bool] = False
    #: True if clients that connect before the resource is online get an error, so the group's addresses must depend on
    #: it.
    before_address: ClassVar[bool] = False
    #: True if a floating address of one site in the value stands for that of the current site (config/site_values.py).
    follows_site: ClassVar[bool] = False
    #: True for a DNS name that its resource points at the value of its key `address`.
    is_dns_record: ClassVar[bool] = False
    #: The least length of a list of these values in the parameters of a type.
    min_items: ClassVar[int] = 0
    #: True if a list of these values may be longer than one SMF value, and is then stored as several.
    allows_long_list: ClassVar[bool] = False
    #: The values that are newer than their key, each with the format that introduced it.
    values_since: ClassVar[Mapping[str, int]] = {}

    @classmethod
    def parse(cls: "type[F]", text: str) -> "F":
        """Return `text` as a value of this type. Raises BadValue."""
        reason = cls.objection(text)
        if reason and name_full_width(text) and cls.objection(to_half_width(text)) != reason:
            reason = msg("it contains {character}", character=name_full_width(text))
        if reason:
            raise BadValue(
                msg("{value} is not {kind}: {reason}", value=cls.told(text), kind=cls.kind, reason=reason),
                remedy=msg("write {hint}", hint=cls.hint()),
            )
        return cls(text)

    @classmethod
    def told(cls, text: str) -> str:
        """Return `text` in the form in which error messages show it."""
        return quoted(text)

    @classmethod
    def objection(cls, text: str) -> str:
        """Return the reason why `text` is invalid for this type, or an empty string."""
        return "" if text.isprintable() and text.strip() else msg("it is empty or contains unprintable characters")

    @classmethod
    def hint(cls) -> str:
        return msg("it like {example}", example=cls.example)

    @property
    def since(self) -> int:
        """The format that introduced this value. Override it for a new range or syntax."""
        return self.values_since.get(self, 1)

    @property
    def refusal(self) -> str:
        """The reason why no host can use this value, although earlier versions accepted it.

        This is an error only in a new configuration.
        """
        return ""

    @property
    def identity(self) -> str:
        """The canonical form of the value, by which `exclusive` values are compared."""
        return str(self)

    @property
    def canonical(self) -> str:
        """The form that is common to all spellings between which a running resource can switch."""
        return str(self)

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        """The objects on which this value may reside, nearest first, each as a pair of `exclusive` and `identity`.

        The value's resource must depend on the resource that owns such an object.
        """
        return ()


# A bound in quotes would set up Python's compiler, which takes 0.2 MB in monitord.
F = TypeVar("F", bound=Field)


class Name(Field):
    """The name of a node, link, group or resource. A dot or a comma joins the names of a group and a resource."""

    kind = msg("a name")
    example = msg("web or n1: a letter, then letters, digits, '-' or '_', at most 32 characters")

    @classmethod
    def objection(cls, text: str) -> str:
        if "." in text:
            return msg("it contains a dot, which separates group and resource in GROUP.RESOURCE")
        if not text or text[0] not in LETTERS:
            return msg("it does not begin with a letter")
        return strangers(text, "-_") or (msg("it is longer than 32 characters") if len(text) > 32 else "")


def strangers(text: str, also: str) -> str:
    """Return an objection that names the first character that is not an ASCII letter, a digit or in `also`; or ""."""
    invalid = next((c for c in text if c not in LETTERS and c not in DIGITS and c not in also), "")
    return msg("it contains {character}", character=quoted(invalid)) if invalid else ""


class Assignment(Field):
    """One entry of a mapping, as NAME=VALUE. A key whose type is a tuple of these is written as a mapping."""

    kind = msg("a name with a value")
    name_type: ClassVar[type[Field]] = Name
    value_type: ClassVar[type[Field]] = Field

    @property
    def name(self) -> str:
        return self.partition("=")[0]

    @property
    def value(self) -> str:
        return self.partition("=")[2]


class Address(Field):
    """An IPv4 or IPv6 address without prefix."""

    kind = msg("an address")
    example = msg("10.0.0.1 or fd00::1")
    follows_site = True

    @classmethod
    def objection(cls, text: str) -> str:
        import ipaddress

        if "%" in text:
            return msg("it names an interface")
        try:
            address = ipaddress.ip_address(text)
        except ValueError:
            return msg("it has a prefix length") if "/" in text else msg("it is neither IPv4 nor IPv6")
        return (
            msg("it is link-local, and cannot be reached without an interface")
            if address.version == 6 and address.is_link_local
            else ""
        )

    @property
    def identity(self) -> str:
        import ipaddress

        return str(ipaddress.ip_address(str(self)))

    @property
    def canonical(self) -> str:
        return self.identity


class Cidr(Field):
    """A floating IP address with the prefix length of its network, such as 10.0.0.100/24."""

    kind = msg("an address with prefix")
    example = msg("10.0.0.100/24 or fd00::100/64")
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
            return msg("it has no prefix length")
        try:
            interface = ipaddress.ip_interface(text)
        except ValueError:
            return msg("it is neither IPv4 nor IPv6 with a valid prefix length")
        if interface.network.num_addresses > 2 and interface.ip == interface.network.network_address:
            return msg("it is the network address, not a host address")
        if (
            interface.version == 4
            and interface.network.num_addresses > 2
            and interface.ip == interface.network.broadcast_address
        ):
            return msg("it is the network's broadcast address")
        if interface.ip.is_loopback or interface.ip.is_multicast or interface.ip.is_unspecified:
            return msg("it is a loopback, multicast or unspecified address")
        return ""

    @property
    def identity(self) -> str:
        import ipaddress

        return str(ipaddress.ip_address(self.address))

    @property
    def canonical(self) -> str:
        return f"{self.identity}/{self.prefix}"


class Network(Field):
    """An IPv4 or IPv6 network without host bits, such as 10.0.0.0/24."""

    kind = msg("a network")
    example = msg("10.0.0.0/24 or fd00::/64")

    @classmethod
    def objection(cls, text: str) -> str:
        import ipaddress

        if "/" not in text:
            return msg("it has no prefix length")
        try:
            network = ipaddress.ip_network(text, strict=False)
        except ValueError:
            return msg("it is neither IPv4 nor IPv6 with a valid prefix length")
        if text.partition("/")[0] != str(network.network_address):
            return msg("the network is {network}", network=network)
        return ""


class PoolName(Field):
    """The name of a ZFS pool: a letter, then letters, digits, '_', '-', '.' or ':'. Some words are reserved
    (zpool(8)).
    """

    kind = msg("a pool name")
    example = "shopweb"
    exclusive = "pool"
    fragile = True

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS:
            return msg("it does not begin with a letter")
        if text.startswith(POOL_WORDS) or text == "log":
            return msg("zpool(8) reserves that word")
        if text[0] == "c" and text[1:2] in DIGITS:
            return msg("zpool(8) would read it as a disk name")
        if text == ROOT_POOL:
            return msg("it is the host's own root pool")
        return strangers(text, "_-.:") or (msg("it is longer than 255 characters") if len(text) > 255 else "")


class ZoneName(Field):
    """The name of a non-global zone: a letter or digit, then also '-', '_' or '.'; at most 63 characters
    (zonecfg(8)).
    """

    kind = msg("a zone name")
    example = "web1"
    exclusive = "zone"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or text[0] not in LETTERS and text[0] not in DIGITS:
            return msg("it does not begin with a letter or a digit")
        if text == "global" or text.startswith("SUNW"):
            return msg("zonecfg(8) reserves that name")
        return strangers(text, "-_.") or (msg("it is longer than 63 characters") if len(text) > 63 else "")


class AbsPath(Field):
    """An absolute path on the host."""

    kind = msg("an absolute path")
    example = "/full/path"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("/"):
            return msg("it does not begin with '/'")
        if ".." in text.split("/"):
            return msg("it contains '..'")
        return super().objection(text)


class TablePath(AbsPath):
    """A directory in the normalised form of the mount and share tables, where any other spelling would not be found."""

    @classmethod
    def objection(cls, text: str) -> str:
        if "//" in text or "/./" in text or text.endswith(("/", "/.")):
            return msg("it ends with '/', or has an empty or '.' component")
        return super().objection(text)

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        """The mount points, datasets and pools above this path. By default, ZFS mounts a file system under its name."""
        parts = self.split("/")
        above = ["/".join(parts[:length]) for length in range(len(parts), 1, -1)]
        return tuple(
            candidate
            for path in above
            for candidate in (("mountpoint", path), ("dataset", path[1:]), ("pool", path[1:]))
        )


class RawPartition(AbsPath):
    """A partition to which several hosts write, bypassing all caches."""

    kind = msg("a raw partition")
    example = "/dev/rdsk/c0t1d0s6"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("/dev/dsk/"):
            return msg("it is the block device, whose cache can hide the writes of other hosts")
        if "//" in text or "/./" in text or text.endswith("/"):
            return msg("it has an empty or '.' component")
        return super().objection(text)


class FileName(Field):
    """A file that is distributed with the configuration, as a path at or below the directory of cluster.yaml.

    A subclass for one file format can override `remarks` and `refusals` to validate the contents.
    """

    kind = msg("a path relative to cluster.yaml")
    example = "zones/web1.cfg"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split("/")
        if text.startswith("/"):
            return msg("it is absolute, but the file is copied to every node with the configuration")
        if any(part in ("", ".", "..") for part in parts):
            return msg("it has an empty, '.' or '..' component")
        if text in ("cluster.yaml", "key"):
            return msg("that name is reserved for Sundog's own file in /etc/sundog")
        return strangers(text, "-_./+@")

    @classmethod
    def remarks(cls, text: str) -> Sequence[tuple[str, str]]:
        """Return warnings about the file's contents, each with its remedy."""
        return ()

    @classmethod
    def refusals(cls, text: str) -> Sequence[tuple[str, str]]:
        """Return the reasons why no host can use the file, each with its remedy.

        These are errors only in a new configuration.
        """
        return ()


class Fmri(Field):
    """The full name of an SMF instance (smf(7)): svc:/network/http:apache24."""

    kind = msg("the name of an SMF instance")
    example = msg("svc:/network/http:apache24, as 'svcs -H -o FMRI' prints it")
    exclusive = "service"
    platform = "solaris"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.startswith("svc:/"):
            if text.endswith(UnitName.supported_suffixes):
                return msg("it is a systemd unit, which belongs in the key unit")
            return msg("it does not begin with 'svc:/' (on Linux, use the key unit)")
        service, colon, instance = text[5:].partition(":")
        if not colon or not instance or not service:
            return msg("it names no instance")
        if service.startswith("system/sundog/"):
            return msg("it is one of Sundog's own services")
        return strangers(service, "-_.,/") or strangers(instance, "-_.,")


class UnitName(Field):
    """The name of a systemd unit (systemd.unit(5)). Without a suffix it names a service, as it does for systemctl."""

    kind = msg("the name of a systemd unit")
    example = msg("nginx.service or postgresql@15-main.service, as 'systemctl list-units' prints it")
    exclusive = "service"
    platform = "linux"
    supported_suffixes = (".service", ".socket", ".mount", ".timer")
    other_suffixes = (".target", ".path", ".automount", ".swap", ".device", ".slice", ".scope")
    longest = 255

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("svc:/"):
            return msg("it is an FMRI, which belongs in the key fmri")
        if text.endswith(cls.other_suffixes):
            return msg("only a service, socket, mount or timer can be a resource")
        name = cls(text).identity
        prefix, at, instance = name.rpartition(".")[0].partition("@")
        if not prefix or prefix[0] in "-.":
            return msg("it is empty, or begins with '-', '.' or '@'")
        if at and not instance:
            return msg("it is a template, and names no instance after the '@'")
        if prefix == "sundog" or prefix.startswith("sundog-"):
            return msg("it is one of Sundog's own units")
        return strangers(text, ":-_.@\\") or (
            msg("it is longer than 255 characters") if len(name) > cls.longest else ""
        )

    @property
    def identity(self) -> str:
        return str(self) if self.endswith(self.supported_suffixes) else f"{self}.service"

    @property
    def canonical(self) -> str:
        return self.identity


class Command(Field):
    """A command line for /sbin/sh -c. The program must be an absolute path, because no search path is used."""

    kind = msg("a command")
    example = msg("/opt/app/bin/start --port 80, beginning with an absolute path")

    @classmethod
    def told(cls, text: str) -> str:
        """Return only the program, because the arguments may contain secrets."""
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
        return "" if words and words[0].startswith("/") else msg("it does not begin with an absolute path")


class Quantity(Field):
    """A number with a unit."""

    units: ClassVar[tuple[str, ...]] = ()
    may_be_zero: ClassVar[bool] = False

    @classmethod
    def split_unit(cls, text: str) -> tuple[str, str]:
        number = text.rstrip("".join(LETTERS))
        return number, text[len(number) :]

    @classmethod
    def objection(cls, text: str) -> str:
        number, unit = cls.split_unit(text)
        whole, dot, part = number.partition(".")
        if not whole or not set(whole + part) <= DIGITS or (dot and not part):
            return (
                msg("it is not one number with one unit")
                if text[:1] in DIGITS
                else msg("it does not begin with a number")
            )
        if len(number) > 12:
            return msg("the number is too long")
        if not unit:
            return msg("it has no unit ({units})", units=", ".join(cls.units))
        if unit not in cls.units:
            return msg("{unit} is not a unit ({units})", unit=quoted(unit), units=", ".join(cls.units))
        return "" if float(number) > 0 or cls.may_be_zero else msg("it is zero")


class Duration(Quantity):
    """A duration, whose length is `seconds`. A subclass sets the bounds, and states them in its `example`."""

    kind = msg("a duration")
    example = msg("500ms, 2s, 5m, 1h or 1d")
    units = tuple(SECONDS)
    least_s: ClassVar[float] = 0.0
    most_s: ClassVar[float] = float("inf")

    @classmethod
    def objection(cls, text: str) -> str:
        reason = super().objection(text)
        return reason or ("" if cls.least_s <= cls(text).seconds <= cls.most_s else msg("it is out of range"))

    @property
    def seconds(self) -> float:
        number, unit = self.split_unit(self)
        return float(number) * SECONDS[unit]

    @property
    def canonical(self) -> str:
        return f"{self.seconds:.6f}s"


class Size(Quantity):
    """An amount of memory or disk space. Units are powers of 1024."""

    kind = msg("a size")
    example = msg("512M or 64G")
    units = tuple(BYTES)

    @property
    def bytes(self) -> int:
        number, unit = self.split_unit(self)
        return int(float(number) * BYTES[unit])

    @property
    def canonical(self) -> str:
        return str(self.bytes)


class Word(Field):
    """An enumeration. A subclass lists the valid values in `allowed`."""

    kind = msg("an allowed value")
    allowed: ClassVar[tuple[str, ...]] = ()

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text in cls.allowed else msg("it is not known")

    @classmethod
    def hint(cls) -> str:
        return join(msg(" or "), cls.allowed)


class Boolean(Word):
    """`true` or `false`. YAML's other spellings of booleans are also accepted."""

    kind = msg("true or false")
    example = msg("true or false")
    allowed = ("true", "false")
    is_boolean = True

    @classmethod
    def parse(cls, text: str) -> "Boolean":
        word = text.lower()
        return super().parse({"yes": "true", "on": "true", "no": "false", "off": "false"}.get(word, word))
