"""A zone's file of zonecfg(8) subcommands: what it sets, and whether a zone made by hand is another one."""

import os
import re
import shlex
import unicodedata
from typing import Iterator, Optional, Sequence

from sundog.config.zone_description import ZoneDescription
from sundog.kinds import Problem
from sundog.resource.parts import zoneparent
from sundog.solaris.zone.brands import BRANDS, brand
from sundog.solaris.zone.zones import Zone
from sundog.text import shorten

#: The templates that bring a brand: OmniOS's as NAME or OMNINAME, and Solaris's. All have ip-type=exclusive.
BRAND_TEMPLATES = {
    **{form.format(name): name for name in (*BRANDS, "emu") for form in ("{}", "OMNI{}", "SYS{}", "SYS{}-minimal")},
    "SUNWipkg": "ipkg",
    "lx26": "lx",
    "OMNIlx26": "lx",
}
#: All that zonecfg(8) has, on illumos or on Solaris 11.4.
SUBCOMMANDS = (
    "add",
    "cancel",
    "clear",
    "commit",
    "create",
    "delete",
    "end",
    "exit",
    "export",
    "help",
    "?",
    "info",
    "reload",
    "remove",
    "revert",
    "select",
    "set",
    "verify",
)
EXPORT = "write it where the zone is configured: zonecfg -z NAME export"
ROOT_PARENT = "the zone cannot be attached: the parent of its zonepath is /, and must be a dataset of its own"


class ZoneFile(ZoneDescription):
    """A file of zonecfg(8) subcommands."""

    @classmethod
    def remarks(cls, text: str) -> Sequence[tuple[str, str]]:
        """What its brand cannot do, or wants of the file."""
        name = settings(text).get("brand", "")
        found = [(f"a zone of brand {name}: {what}", remedy) for what, remedy in brand(name).cannot]
        if name == "solaris-kz" and "keysource" not in text:
            found.append(
                (
                    "a zone of brand solaris-kz starts on another host only with the key of its host data, and "
                    "this file has none",
                    "write the file where the zone is installed: zonecfg -z NAME export",
                )
            )
        if name in ("bhyve", "kvm") and any("global-nic" in one and "mac-addr" not in one for _, one in parts(text)):
            # OmniOS makes the VNIC with any address, and notes it on that host alone (vnic.ksh, config_vnics).
            found.append(
                (
                    f"a zone of brand {name}: the network card of its guest has another MAC address on each host",
                    "set mac-addr beside global-nic, as 'zonecfg -z NAME info net' shows it where it has run",
                )
            )
        if name and name not in BRANDS:
            found.append((f"brand {name} is not one that Sundog knows", "try a move before you rely on it"))
        if not name and is_in_root_directory(text):
            found.append((f"on illumos {ROOT_PARENT}", zoneparent.REMEDY))
        for number, character in invisible_characters(text):
            found.append(
                (
                    f"line {number} of the zone's file has the character U+{ord(character):04X}, which zonecfg "
                    "takes for part of a word",
                    "remove it, or write a plain space",
                )
            )
        return found

    @classmethod
    def refusals(cls, text: str) -> Sequence[tuple[str, str]]:
        found = mistakes(text)
        if zoneparent.is_checked_by(settings(text).get("brand", "")) and is_in_root_directory(text):
            found.append((ROOT_PARENT, zoneparent.REMEDY))
        return found

    @classmethod
    def own_network(cls, text: str) -> bool:
        return ip_type(text) == "exclusive"

    @classmethod
    def against_address(cls, text: str) -> str:
        name = settings(text).get("brand", "")
        # Into a zone that shares the stack the host itself places an address.
        if brand(name).ipadm or brand(name).smf and ip_type(text) == "shared":
            return ""
        return f"a zone of brand {name} has no ipadm that tells of its addresses"

    @classmethod
    def only_addresses(cls, text: str) -> Sequence[str]:
        allowed = [one.get("allowed-address", "") for kind, one in parts(text) if kind in ("net", "anet")]
        # On a link without that property the zone may set any address itself.
        return [address.strip() for one in allowed for address in one.split(",")] if all(allowed) else ()

    @classmethod
    def paths(cls, text: str) -> Sequence[str]:
        zonepath = settings(text).get("zonepath", "")
        return [*([zonepath] if zonepath.startswith("/") else []), *places(text)]

    @classmethod
    def datasets(cls, text: str) -> Sequence[str]:
        devices = [one.get("match") or one.get("special", "") for _, one in parts(text)]
        return [*datasets(text), *(one.partition("dsk/")[2] for one in devices if one.startswith("/dev/zvol/"))]

    @classmethod
    def links(cls, text: str) -> Sequence[str]:
        return links(text)


def mistakes(text: str) -> list[tuple[str, str]]:
    """Why no host would make a zone of the cluster from this file, each with its remedy."""
    words = [word for word, _ in subcommands(text) if word]
    if not words:
        return [("the zone's file is empty", EXPORT)]
    unknown = [word for word in words if word not in SUBCOMMANDS]
    if unknown:
        return [(f"the zone's file has {shorten(unknown[0], 40)!r}, which is no subcommand of zonecfg", EXPORT)]
    found = []
    if "create" not in words:
        found.append(("the zone's file has no 'create'", EXPORT))
    if sets_autoboot(text):
        found.append(
            ("the zone's file sets autoboot=true, so a host would boot the zone on its own", "set autoboot=false")
        )
    scopes = [word for word in words if word in ("add", "select", "end", "cancel")]
    if scopes and scopes[-1] in ("add", "select"):
        found.append((f"the last '{scopes[-1]}' of the zone's file has no 'end'", "is the file complete?"))
    return found


def text_of(path: str) -> Optional[str]:
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return None


def normalized(text: str) -> str:
    """The text as zonecfg(8) needs it, whichever editor has saved it.

    zonecfg takes a carriage return, a byte order mark or the Ctrl-Z of DOS for part of a word, and silently drops a
    last line that has no newline.
    """
    text = text.replace("\ufeff", "").rstrip("\x1a").replace("\r\n", "\n").replace("\r", "\n")
    return text if text.endswith("\n") or not text else text + "\n"


def invisible_characters(text: str) -> Iterator[tuple[int, str]]:
    """The first one of each line, outside quotes and comments: text copied from a web page has no-break spaces."""
    for number, line in enumerate(normalized(text).split("\n"), 1):
        bare = "".join(line.split('"')[::2]).partition("#")[0]
        found = [one for one in bare if one not in " \t" and unicodedata.category(one)[0] in "CZ"]
        if found:
            yield number, found[0]


def subcommands(text: str) -> Iterator[tuple[str, str]]:
    """(word, the rest) of each. A ';' ends one as a line does, but not in quotes or a comment (zonecfg_lex.l)."""
    for line in normalized(text).split("\n"):
        parts = line.split('"')
        parts[::2] = [part.replace(";", "\n") for part in parts[::2]]
        for one in '"'.join(parts).split("\n"):
            word, _, rest = one.strip().replace("\t", " ").partition(" ")
            if word.startswith("#"):
                break
            yield word, rest.strip()


def settings(text: str) -> dict[str, str]:
    """The zone's own properties, not those of its resources: `set brand=sparse`; several may share a line with ';'.

    A template brings the brand that it is named for: `create -t sparse`, `create -t SYSsolaris-kz`.
    """
    found: dict[str, str] = {}
    within = False
    for word, rest in subcommands(text):
        if word == "create" and _template_option(rest) in BRAND_TEMPLATES:
            found["brand"] = BRAND_TEMPLATES[_template_option(rest)]
        within = word in ("add", "select") or within and word not in ("end", "cancel")
        name, equals, value = rest.partition("=")
        if word == "set" and equals and not within:
            found[name.strip()] = _plain(value.strip())
    return found


def template(text: str) -> str:
    """The template that the file's `create` starts from; without -t, under the name that illumos has for it."""
    options = next((rest for word, rest in subcommands(text) if word == "create"), "")
    return _template_option(options) or ("SUNWblank" if re.search(r"(^|\s)-F?b", options) else "SUNWdefault")


def _template_option(options: str) -> str:
    found = re.search(r'(?:^|\s)-F?t\s*"?([^\s"]+)', options)
    return found[1] if found else ""


def zonepath(zone: str, text: str) -> str:
    """ "" if the file sets none."""
    return settings(text).get("zonepath", "").replace("%{zonename}", zone)


def is_in_root_directory(text: str) -> bool:
    return zoneparent.parent(settings(text).get("zonepath", "")) == "/"


def parts(text: str) -> Iterator[tuple[str, dict[str, str]]]:
    """What the zone is given: its kind (net, fs, device, …) and properties."""
    inner: dict[str, str] = {}
    kind = ""
    for word, rest in subcommands(text):
        if word in ("add", "select") and not kind:  # within one, `add options` begins no other
            kind = rest.partition(" ")[0]
            inner = {}
        elif word == "set":
            name, _, value = rest.partition("=")
            inner[name.strip()] = _plain(value.strip())
        elif word == "end" and kind:
            yield kind, inner
            kind = ""
            inner = {}
        elif word == "cancel":
            kind = ""


def places(text: str) -> list[str]:
    """Paths of the host that the zone is given: folders and disks mounted in it, and devices that are named whole."""
    named = [
        one.get("match", "") if kind == "device" else one.get("special", "")
        for kind, one in parts(text)
        if kind == "device" or kind == "fs" and one.get("type") != "zfs"
    ]
    return [
        place
        for place in named
        if place.startswith("/") and not place.startswith("/dev/zvol/") and not set(place) & set(" *?[")
    ]


def datasets(text: str) -> list[str]:
    """File systems of ZFS that it is given."""
    named = [
        one.get("name", "") if kind == "dataset" else one.get("special", "")
        for kind, one in parts(text)
        if kind == "dataset" or kind == "fs" and one.get("type") == "zfs"
    ]
    return [name for name in named if name and not set(name) & set(" *?[")]


def links(text: str) -> list[str]:
    """Links and interfaces of the host that its network is made on. OmniOS makes a VNIC itself on its `global-nic`."""
    found = [
        one.get("global-nic") or one.get("physical") if kind == "net" else one.get("lower-link")
        for kind, one in parts(text)
        if kind in ("net", "anet")
    ]
    return [name for name in found if name and name != "auto"]


def borrowed_links(text: str) -> list[str]:
    """Links of the host that a zone with its own IP stack takes for itself while it runs."""
    nets = [one for kind, one in parts(text) if kind == "net"] if ip_type(text) == "exclusive" else []
    return [one["physical"] for one in nets if one.get("physical") and not one.get("global-nic")]


def on_demand_vnics(text: str) -> list[str]:
    """The VNICs that the brand makes at a boot: `physical` of each `net` with `global-nic` and without `address`."""
    return [
        one["physical"]
        for kind, one in parts(text)
        if kind == "net" and one.get("global-nic") and one.get("physical") and not one.get("address")
    ]


def ip_type(text: str) -> str:
    """ "shared" or "exclusive", also by its brand's template or by what only such a zone may have; else ""."""
    networks = [(kind, one) for kind, one in parts(text) if kind in ("net", "anet")]
    own = any(kind == "anet" or {"allowed-address", "global-nic"} & set(one) for kind, one in networks)
    return settings(text).get("ip-type", "exclusive" if own or template(text) in BRAND_TEMPLATES else "")


def admins(text: str) -> list[dict[str, str]]:
    """Who is given authorisations for the zone, and which."""
    return [one for kind, one in parts(text) if kind == "admin"]


def _plain(value: str) -> str:
    try:
        return "".join(shlex.split(value))
    except ValueError:
        return value


def sets_autoboot(text: str) -> bool:
    return settings(text).get("autoboot") == "true"


def objection(zone: str, text: str, found: Zone) -> Optional[Problem]:
    """Is the zone that this host has of that name another one than the cluster's file makes?"""
    wanted = settings(text)
    path = wanted.get("zonepath", "")
    brand = wanted.get("brand", "")
    remedy = (
        f"if nothing on this host needs it: zonecfg -z {zone} delete -F, and the cluster configures it when it "
        "starts here; else give one of them another name"
    )
    if path and "%" not in path and os.path.normpath(path) != os.path.normpath(found.path):
        return Problem(
            f"zone {zone} was made by hand on this host, with the zonepath {found.path}; the group's is at {path}",
            remedy,
        )
    if brand and found.brand and brand != found.brand:
        return Problem(
            f"zone {zone} was made by hand on this host, of brand {found.brand}; the group's is of brand {brand}",
            remedy,
        )
    return None
