"""The schema of zonecfg(8): a zone's global properties, its resources and their properties, in display order."""

from __future__ import annotations

from sunlab.platform import here

#: In the order of `zonecfg info`. `export` also has zonepath and brand in this order.
SCALARS = (
    "zonepath",
    "brand",
    "autoboot",
    "bootargs",
    "pool",
    "limitpriv",
    "scheduling-class",
    "ip-type",
    "hostid",
    "fs-allowed",
)
SOLARIS_SCALARS = (
    "zonepath",
    "brand",
    "autoboot",
    "autoshutdown",
    "boot-priority",
    "bootargs",
    "file-mac-profile",
    "pool",
    "limitpriv",
    "scheduling-class",
    "ip-type",
    "hostid",
    "tenant",
    "fs-allowed",
)
CHOICES = {
    "autoboot": ("true", "false"),
    "ip-type": ("shared", "exclusive"),
    "autoshutdown": ("shutdown", "halt", "suspend"),
    "boot-priority": ("high", "normal", "low"),
}
#: Properties that are aliases for a resource control, and are stored as that control (libzonecfg.c, aliases).
ALIASES = {
    "max-lwps": "zone.max-lwps",
    "max-processes": "zone.max-processes",
    "max-shm-memory": "zone.max-shm-memory",
    "max-shm-ids": "zone.max-shm-ids",
    "max-msg-ids": "zone.max-msg-ids",
    "max-sem-ids": "zone.max-sem-ids",
    "cpu-shares": "zone.cpu-shares",
}
#: Aliases that are properties of a resource.
RESOURCE_ALIASES = {
    ("capped-memory", "swap"): "zone.max-swap",
    ("capped-memory", "locked"): "zone.max-locked-memory",
    ("capped-cpu", "ncpus"): "zone.cpu-cap",
}
MINIMUM_LIMITS = {"zone.max-lwps": 100, "zone.max-processes": 100, "zone.cpu-shares": 1}
UNITS = "KMGT"
#: Properties of a net on OmniOS, from which the brand makes its VNIC.
ON_DEMAND = ("global-nic", "mac-addr", "vlan-id")


class ResourceKind:
    """A kind of resource. `many` names its list property, if any.

    `single` means that a zone has at most one such resource.
    """

    __slots__ = ("properties", "required", "unique", "many", "single")

    def __init__(self, properties: str, required: str, unique: str, many: str = "", single: bool = False) -> None:
        self.properties = tuple(properties.split())
        self.required = tuple(required.split())
        self.unique = tuple(unique.split())  # the properties that identify a resource
        self.many = many
        self.single = single


KINDS = {
    "fs": ResourceKind("dir special raw type", "dir special type", "dir", many="options"),
    "net": ResourceKind(
        "address allowed-address physical defrouter " + " ".join(ON_DEMAND),
        "physical",
        "physical address allowed-address",
    ),
    "device": ResourceKind("match", "match", "match"),
    "dedicated-cpu": ResourceKind("ncpus importance", "ncpus", "", single=True),
    "capped-cpu": ResourceKind("ncpus", "", "", single=True),
    "capped-memory": ResourceKind("physical swap locked", "", "", single=True),
    "attr": ResourceKind("name type value", "name type value", "name"),
    "dataset": ResourceKind("name", "name", "name"),
    "admin": ResourceKind("user auths", "user auths", "user"),
    "rctl": ResourceKind("name", "name", "name", many="value"),
}
ANET = ResourceKind(
    "linkname lower-link allowed-address configure-allowed-address defrouter allowed-dhcp-cids link-protection "
    "mac-address mac-prefix mac-slot vlan-id priority rxrings txrings mtu maxbw bwshare rxfanout vsi-typeid "
    "vsi-vers vsi-mgrid etsbw-lcl cos pkey linkmode evs vport",
    "linkname",
    "linkname",
)
#: The default properties of an anet.
ANET_DEFAULTS = {
    "linkname": "net0",
    "lower-link": "auto",
    "configure-allowed-address": "true",
    "link-protection": "mac-nospoof",
    "mac-address": "auto",
}


def kinds() -> dict[str, ResourceKind]:
    """Return the resource kinds of this platform."""
    if not here().anet:
        return KINDS
    net = ResourceKind(
        "address allowed-address configure-allowed-address physical defrouter",
        "physical",
        "physical address allowed-address",
    )
    dataset = ResourceKind("name alias", "name", "name")
    device = ResourceKind("match storage bootpri", "", "match storage")
    key = ResourceKind("raw", "raw", "", single=True)
    dependency = ResourceKind("name fmri grouping", "fmri", "name fmri")
    return {
        **KINDS,
        "net": net,
        "dataset": dataset,
        "anet": ANET,
        "smf-dependency": dependency,
        "device": device,
        "keysource": key,
    }


def scalars() -> tuple[str, ...]:
    return SOLARIS_SCALARS if here().anet else SCALARS


def defaults() -> dict[str, str]:
    """Return the default global properties, as `create -b` sets them."""
    if here().anet:
        return {
            "zonepath": "/system/zones/%{zonename}",
            "brand": here().brands[0],
            "autoboot": "false",
            "autoshutdown": "shutdown",
            "ip-type": "exclusive",
        }
    return {"brand": here().brands[0], "autoboot": "false", "ip-type": "shared"}


def parse_size(text: str) -> int | None:
    """Parse a number with a scale suffix, as zonecfg_str_to_bytes does. Return None if it is invalid."""
    number = text.strip()
    unit = ""
    if number[-1:].upper() in UNITS and number:
        number, unit = number[:-1].strip(), number[-1].upper()
    try:
        value = float(number)
    except ValueError:
        return None
    return int(value * 1024 ** (UNITS.index(unit) + 1 if unit else 0)) if value >= 0 else None


def format_size(number: int) -> str:
    """Format a size as bytes_to_units does, such as 512M or 1.5G."""
    if number < 1024:
        return str(number)
    left = number
    unit = -1
    before = 0
    while left >= 1024 and unit < len(UNITS) - 1:
        unit = unit + 1
        before = left
        left = (left + 512) >> 10
    if before % 1024 and before >> 10 < 10:
        return f"{before / 1024:.1f}{UNITS[unit]}"
    return f"{left}{UNITS[unit]}"


def rctl_limit(value: str) -> str:
    """Return the limit in a resource control's value `(priv=…,limit=N,action=…)`."""
    return parse_rctl_value(value).get("limit", "")


def parse_rctl_value(value: str) -> dict[str, str]:
    fields = {}
    for piece in value.strip("()").split(","):
        name, _, text = piece.partition("=")
        fields[name.strip()] = text.strip()
    return fields
