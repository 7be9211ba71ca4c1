"""Parses and validates a zone's file of zonecfg(8) subcommands, and compares it with an existing zone."""

import os
import re
import shlex
import unicodedata
from collections.abc import Iterator, Sequence

from sundog.config import _zone_file_meaning
from sundog.config.zone_config_field import ZoneDescription
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._zone import zonepath_parent
from sundog.resource.parts._zone.guest_files import list_guest_files
from sundog.solaris.zone.brands import BRANDS, get_brand
from sundog.solaris.zone.zones import Zone
from sundog.text import shorten

#: The brands of OmniOS that run a virtual machine.
VIRTUAL_MACHINE_BRANDS = ("bhyve", "kvm", "emu")
#: Solaris replaces tokens such as %{id} in some properties, so the host has no object of the written name.
_TOKEN = "%{"
#: The templates that imply a brand: NAME or OMNINAME on OmniOS, and those of Solaris. All have ip-type=exclusive.
BRAND_TEMPLATES = {
    **{form.format(name): name for name in BRANDS for form in ("{}", "OMNI{}", "SYS{}", "SYS{}-minimal")},
    "SUNWipkg": "ipkg",
    "lx26": "lx",
    "OMNIlx26": "lx",
}
#: All subcommands of zonecfg(8), on illumos or on Solaris 11.4.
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
EXPORT_REMEDY = msg("generate it where the zone is configured: zonecfg -z NAME export")
ROOT_PARENT_PROBLEM = msg(
    "the zone cannot be attached: the parent of its zonepath is /, and must be a dataset of its own"
)


class ZoneFile(ZoneDescription):
    """A file of zonecfg(8) subcommands."""

    @classmethod
    def remarks(cls, text: str) -> Sequence[tuple[str, str]]:
        """Return warnings about the limits of the zone's brand and about doubtful settings, each with its remedy."""
        name = global_properties(text).get("brand", "")
        warnings = [
            (msg("a zone of brand {name}: {what}", name=name, what=what), remedy)
            for what, remedy in get_brand(name).limitations
        ]
        if name == "solaris-kz" and "keysource" not in text:
            warnings.append(
                (
                    msg(
                        "a zone of brand solaris-kz starts on another host only with the key of its host data, "
                        "and this file has none"
                    ),
                    msg("write the file where the zone is installed: zonecfg -z NAME export"),
                )
            )
        if name in VIRTUAL_MACHINE_BRANDS and any(
            "global-nic" in properties and "mac-addr" not in properties for _, properties in zone_resources(text)
        ):
            # OmniOS creates the VNIC with a random address, and records it only on that host (vnic.ksh, config_vnics).
            warnings.append(
                (
                    msg(
                        "a zone of brand {name}: the guest's network interface has a different MAC address on "
                        "each host",
                        name=name,
                    ),
                    msg(
                        "set mac-addr beside global-nic; 'zonecfg -z NAME info net' shows it on a host where "
                        "the zone has run"
                    ),
                )
            )
        if name and name not in BRANDS:
            warnings.append(
                (msg("brand {name} is unknown to Sundog", name=name), msg("test a switchover before you rely on it"))
            )
        if not name and is_in_root_directory(text):
            warnings.append(
                (
                    msg("on illumos {root_parent_problem}", root_parent_problem=ROOT_PARENT_PROBLEM),
                    zonepath_parent.REMEDY,
                )
            )
        for number, character in invisible_characters(text):
            warnings.append(
                (
                    msg(
                        "line {number} of the zone's file has the character U+{code_point:04X}, which zonecfg takes "
                        "for part of a word",
                        number=number,
                        code_point=ord(character),
                    ),
                    msg("remove it, or write a plain space"),
                )
            )
        return warnings

    @classmethod
    def refusals(cls, text: str) -> Sequence[tuple[str, str]]:
        errors = find_errors(text)
        if zonepath_parent.is_checked_by(global_properties(text).get("brand", "")) and is_in_root_directory(text):
            errors.append((ROOT_PARENT_PROBLEM, zonepath_parent.REMEDY))
        return errors

    @classmethod
    def own_network(cls, text: str) -> bool:
        return ip_type(text) == "exclusive"

    @classmethod
    def against_address(cls, text: str) -> str:
        name = global_properties(text).get("brand", "")
        # In a shared-IP zone, the host itself assigns the address.
        if get_brand(name).ipadm or get_brand(name).smf and ip_type(text) == "shared":
            return ""
        return msg("a zone of brand {name} has no ipadm to report its addresses", name=name)

    @classmethod
    def has_visible_smf(cls, text: str) -> bool:
        return get_brand(global_properties(text).get("brand", "")).smf

    @classmethod
    def only_addresses(cls, text: str) -> Sequence[str]:
        allowed = [entry.get("allowed-address", "") for kind, entry in zone_resources(text) if kind in ("net", "anet")]
        # On a link without that property the zone may set any address itself.
        return [address.strip() for entry in allowed for address in entry.split(",")] if all(allowed) else ()

    @classmethod
    def network_values(cls, text: str, *properties: str) -> Sequence[str]:
        interfaces = [entry for kind, entry in zone_resources(text) if kind in ("net", "anet")]
        lists = [entry[name] for entry in interfaces for name in properties if name in entry]
        return [value.strip() for values in lists for value in values.split(",")]

    @classmethod
    def paths(cls, text: str) -> Sequence[str]:
        zonepath = global_properties(text).get("zonepath", "")
        return [*([zonepath] if zonepath.startswith("/") else []), *_list_given_paths(text)]

    @classmethod
    def datasets(cls, text: str) -> Sequence[str]:
        devices = [entry.get("match") or entry.get("special", "") for _, entry in zone_resources(text)]
        return [*datasets(text), *(entry.partition("dsk/")[2] for entry in devices if entry.startswith("/dev/zvol/"))]

    @classmethod
    def links(cls, text: str) -> Sequence[str]:
        return links(text)


def find_errors(text: str) -> list[tuple[str, str]]:
    """Return the errors that keep every host from configuring the zone from this file, each with its remedy."""
    commands = [command for command, _ in parse_subcommands(text) if command]
    if not commands:
        return [(msg("the zone's file is empty"), EXPORT_REMEDY)]
    unknown = [command for command in commands if command not in SUBCOMMANDS]
    if unknown:
        return [
            (
                msg(
                    "the zone's file has {unknown!r}, which is not a subcommand of zonecfg",
                    unknown=shorten(unknown[0], 40),
                ),
                EXPORT_REMEDY,
            )
        ]
    errors = []
    if "create" not in commands:
        errors.append((msg("the zone's file has no 'create'"), EXPORT_REMEDY))
    if sets_autoboot(text):
        errors.append(
            (
                msg("the zone's file sets autoboot=true, so a host would boot the zone on its own"),
                msg("set autoboot=false"),
            )
        )
    scopes = [command for command in commands if command in ("add", "select", "end", "cancel")]
    if scopes and scopes[-1] in ("add", "select"):
        errors.append(
            (
                msg("the last '{scope}' of the zone's file has no 'end'", scope=scopes[-1]),
                msg("is the file complete?"),
            )
        )
    return errors


def read_text(path: str) -> str | None:
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return None


def normalize(text: str) -> str:
    """Return the text as zonecfg(8) needs it, whichever editor saved it.

    zonecfg treats a carriage return, a byte order mark or the Ctrl-Z of DOS as part of a word, and silently drops a
    last line that has no newline. On illumos it also refuses its own export of boot arguments such as "-m verbose",
    which lacks the quotes (zonecfg.c, export_func).
    """
    return _zone_file_meaning.normalize(text)


def invisible_characters(text: str) -> Iterator[tuple[int, str]]:
    """Yield the line number and first invisible character of each line, outside quotes and comments.

    Text copied from a web page often contains no-break spaces.
    """
    for number, line in enumerate(normalize(text).split("\n"), 1):
        bare = "".join(line.split('"')[::2]).partition("#")[0]
        invisible = [
            character for character in bare if character not in " \t" and unicodedata.category(character)[0] in "CZ"
        ]
        if invisible:
            yield number, invisible[0]


def parse_subcommands(text: str) -> Iterator[tuple[str, str]]:
    """Yield each subcommand and its arguments. A ';' ends one too, except in quotes or a comment (zonecfg_lex.l)."""
    for line in normalize(text).split("\n"):
        parts = line.split('"')
        parts[::2] = [part.replace(";", "\n") for part in parts[::2]]
        for statement in '"'.join(parts).split("\n"):
            command, _, rest = statement.strip().replace("\t", " ").partition(" ")
            if command.startswith("#"):
                break
            yield command, rest.strip()


def global_properties(text: str) -> dict[str, str]:
    """Return the zone's global properties, such as `set brand=sparse`, but not those of its resources.

    A template implies the brand that it is named after: `create -t sparse`, `create -t SYSsolaris-kz`.
    """
    properties: dict[str, str] = {}
    is_in_resource = False
    for command, rest in parse_subcommands(text):
        if command == "create" and _template_option(rest) in BRAND_TEMPLATES:
            properties["brand"] = BRAND_TEMPLATES[_template_option(rest)]
        is_in_resource = command in ("add", "select") or is_in_resource and command not in ("end", "cancel")
        name, equals, value = rest.partition("=")
        if command == "set" and equals and not is_in_resource:
            properties[name.strip()] = _unquote(value.strip())
    return properties


def template(text: str) -> str:
    """Return the template of the file's `create`. Without -t, return the name that illumos uses for the default."""
    options = next((rest for command, rest in parse_subcommands(text) if command == "create"), "")
    return _template_option(options) or ("SUNWblank" if re.search(r"(^|\s)-F?b", options) else "SUNWdefault")


def _template_option(options: str) -> str:
    match = re.search(r'(?:^|\s)-F?t\s*"?([^\s"]+)', options)
    return match[1] if match else ""


def zonepath(zone: str, text: str) -> str:
    """Return the zonepath that the file sets, or "" if it sets none."""
    return global_properties(text).get("zonepath", "").replace("%{zonename}", zone)


def is_in_root_directory(text: str) -> bool:
    return zonepath_parent.parent_directory(global_properties(text).get("zonepath", "")) == "/"


def zone_resources(text: str) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the type (net, fs, device, …) and the properties of each zonecfg resource."""
    properties: dict[str, str] = {}
    kind = ""
    for command, rest in parse_subcommands(text):
        if command in ("add", "select") and not kind:  # inside a resource, `add options` does not begin another one
            kind = rest.partition(" ")[0]
            properties = {}
        elif command == "set":
            name, _, value = rest.partition("=")
            properties[name.strip()] = _unquote(value.strip())
        elif command == "end" and kind:
            yield kind, _expand_link_template(properties)
            kind = ""
            properties = {}
        elif command == "cancel":
            kind = ""


def _expand_link_template(properties: dict[str, str]) -> dict[str, str]:
    """Replace the token %{id} of Solaris in `physical`. Without `id`, zonecfg chooses one: the link is unknown."""
    if "%{id}" not in properties.get("physical", ""):
        return properties
    if "id" in properties:
        return {**properties, "physical": properties["physical"].replace("%{id}", properties["id"])}
    return {name: value for name, value in properties.items() if name != "physical"}


def host_paths(text: str) -> list[str]:
    """Return the host paths that the zone uses: its mounts and devices, and the files that a guest's brand reads."""
    is_guest = global_properties(text).get("brand") == "bhyve"
    return [
        *_list_given_paths(text),
        *(guest_file.path for guest_file in list_guest_files(zone_resources(text)) if is_guest),
    ]


def _list_given_paths(text: str) -> list[str]:
    """Return the mounted directories and disks, and the devices without wildcards."""
    candidates = [
        properties.get("match", "") if kind == "device" else properties.get("special", "")
        for kind, properties in zone_resources(text)
        if kind == "device" or kind == "fs" and properties.get("type") != "zfs"
    ]
    return [
        path
        for path in candidates
        if path.startswith("/")
        and not path.startswith("/dev/zvol/")
        and not set(path) & set("*?[")
        and _TOKEN not in path
    ]


def datasets(text: str) -> list[str]:
    """Return the ZFS datasets that are delegated to the zone or mounted in it."""
    named = [
        properties.get("name", "") if kind == "dataset" else properties.get("special", "")
        for kind, properties in zone_resources(text)
        if kind == "dataset" or kind == "fs" and properties.get("type") == "zfs"
    ]
    return [name for name in named if name and not set(name) & set(" *?[")]


def links(text: str) -> list[str]:
    """Return the host's datalinks and interfaces that the zone uses. OmniOS creates a VNIC on `global-nic` itself."""
    names = [
        properties.get("global-nic") or properties.get("physical") if kind == "net" else properties.get("lower-link")
        for kind, properties in zone_resources(text)
        if kind in ("net", "anet")
    ]
    return [name for name in names if name and name != "auto" and _TOKEN not in name]


def has_automatic_link(text: str) -> bool:
    """Return whether the file has an `anet` whose lower link Solaris chooses at each boot."""
    anets = [properties for kind, properties in zone_resources(text) if kind == "anet"]
    return any(properties.get("lower-link", "auto") == "auto" for properties in anets)


def has_template_network(text: str) -> bool:
    """Return whether the file leaves the network to a template. Those of Solaris have an automatic `anet`."""
    return not links(text) and template(text) not in ("SUNWblank", "SYSblank")


def exclusive_links(text: str) -> list[str]:
    """Return the host's datalinks that an exclusive-IP zone takes for itself while it runs."""
    nets = (
        [properties for kind, properties in zone_resources(text) if kind == "net"]
        if ip_type(text) == "exclusive"
        else []
    )
    return [
        properties["physical"] for properties in nets if properties.get("physical") and not properties.get("global-nic")
    ]


def on_demand_vnics(text: str) -> list[str]:
    """Return the VNICs that the brand creates at boot: `physical` of each `net` with `global-nic` and no `address`."""
    return [
        properties["physical"]
        for kind, properties in zone_resources(text)
        if kind == "net"
        and properties.get("global-nic")
        and properties.get("physical")
        and not properties.get("address")
    ]


def ip_type(text: str) -> str:
    """Return "shared" or "exclusive", as set or as implied by the template or the networks; otherwise ""."""
    networks = [(kind, properties) for kind, properties in zone_resources(text) if kind in ("net", "anet")]
    has_exclusive_settings = any(
        kind == "anet" or {"allowed-address", "global-nic"} & set(properties) for kind, properties in networks
    )
    return global_properties(text).get(
        "ip-type", "exclusive" if has_exclusive_settings or template(text) in BRAND_TEMPLATES else ""
    )


def admins(text: str) -> list[dict[str, str]]:
    """Return the properties of each `admin` resource, which grants a user authorisations for the zone."""
    return [properties for kind, properties in zone_resources(text) if kind == "admin"]


def _unquote(value: str) -> str:
    try:
        return "".join(shlex.split(value))
    except ValueError:
        return value


def sets_autoboot(text: str) -> bool:
    return global_properties(text).get("autoboot") == "true"


def without_autoboot(export: str) -> str:
    """Return the output of `zonecfg export` as a group needs it."""
    return re.sub(r'(?m)^(\s*set\s+autoboot\s*=\s*)"?true"?', r"\1false", export)


def mismatch_problem(zone: str, text: str, existing: Zone) -> Problem | None:
    """Return a problem if this host's zone of that name has another zonepath or brand than the cluster's file."""
    wanted = global_properties(text)
    path = wanted.get("zonepath", "")
    brand = wanted.get("brand", "")
    remedy = msg(
        "if nothing on this host needs it, run 'zonecfg -z {zone} delete -F', and the cluster configures "
        "it at its next start here; otherwise rename one of the two zones",
        zone=zone,
    )
    if path and "%" not in path and os.path.normpath(path) != os.path.normpath(existing.path):
        return rate(
            CodedProblem(
                "zone-unusable",
                msg(
                    "zone {zone} was created by hand on this host, with the zonepath {path}; "
                    "the group's is at {group_path}",
                    zone=zone,
                    path=existing.path,
                    group_path=path,
                ),
                remedy,
            ),
            NextStart.FAILS_HERE,
        )
    if brand and existing.brand and brand != existing.brand:
        return rate(
            CodedProblem(
                "zone-unusable",
                msg(
                    "zone {zone} was created by hand on this host, of brand {brand}; "
                    "the group's is of brand {group_brand}",
                    zone=zone,
                    brand=existing.brand,
                    group_brand=brand,
                ),
                remedy,
            ),
            NextStart.FAILS_HERE,
        )
    return None
