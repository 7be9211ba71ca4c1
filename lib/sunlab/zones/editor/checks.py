"""Validates the properties and resources of a zone's configuration. The messages are those of zonecfg.c."""

from __future__ import annotations

from sunlab.platform import here
from sunlab.zones import schema
from sunlab.zones.config import ZoneConfig, ZoneResource

#: Brands that real systems have and the lab does not model.
UNMODELLED_BRANDS = (
    "solaris-kz",
    "solaris10",
    "native",
    "joyent",
    "joyent-minimal",
    "kvm",
    "emu",
    "illumos",
    "pkgsrc",
    "s10",
    "labeled",
    "cluster",
)
GROUPINGS = ("require_all", "require_any", "optional_all", "exclude_all")
NOT_MODELLED = "sunlab: {}: not modelled in this lab"


def check_global_property(name: str, value: str) -> str | None:
    """Return the first error in the value of a global property, or None."""
    if name == "zonepath":
        return check_zonepath(value)
    if name in schema.CHOICES and value not in schema.CHOICES[name]:
        choices = " or ".join(f"'{choice}'" for choice in schema.CHOICES[name])
        return f"{name} value must be {choices}."
    if name == "pool" and value.startswith("SUNW"):
        return "pool names starting with SUNW are reserved."
    if (
        name == "hostid"
        and value
        and (
            len(value.removeprefix("0x")) > 8
            or not all(letter in "0123456789abcdefABCDEF" for letter in value.removeprefix("0x"))
        )
    ):
        return f"hostid string is too large: {value}" if len(value) > 10 else "hostid: Specified property is invalid"
    if name == "file-mac-profile" and value not in ("", "none"):
        return NOT_MODELLED.format(f"file-mac-profile={value}")
    if name == "brand" and value in UNMODELLED_BRANDS and value not in here().brands:
        return NOT_MODELLED.format(f"brand {value}")
    return None


def check_zonepath(value: str) -> str | None:
    if not value.startswith("/"):
        return f"{value} is not an absolute path."
    if not value.strip("/"):
        return "/ is not allowed as a zonepath."
    return None


def check_address(value: str, host: bool = False) -> str | None:
    """Return the error in ADDRESS[/PREFIX] or a host name, or None (validate_net_address_syntax)."""
    from _socket import AF_INET, AF_INET6, inet_pton

    plain, slash, prefix = value.partition("/")
    bits = 0
    if prefix.isdigit():
        bits = int(prefix)
    elif slash:
        bits = -1
    for family, name, longest in ((AF_INET6, "IPv6", 128), (AF_INET, "IPv4", 32)):
        try:
            inet_pton(family, plain)
        except OSError:
            continue
        if family == AF_INET6 and not slash and not host:
            return f"{value}: IPv6 addresses require /prefix-length suffix."
        return None if 0 <= bits <= longest else f"{value}: {name} address prefix lengths must be 0 - {longest}."
    if not plain[:1].isalnum() or not plain.isascii() or not plain.replace("-", "a").replace(".", "a").isalnum():
        return f"{plain}: bogus host name or network address syntax"
    return None


def check_resource_property(kind: str, name: str, value: str) -> str | None:
    """Return the first error in the value of a resource's property, or None."""
    if kind in ("net", "anet") and name in ("address", "allowed-address", "defrouter"):
        each = value.split(",") if name != "address" else [value]
        return next((error for error in (check_address(item, name == "defrouter") for item in each) if error), None)
    if (kind, name) in (("net", "physical"), ("anet", "linkname")) and not is_link_name(value):
        return f"{value}: invalid physical interface name"
    if (kind, name) == ("fs", "type") and (not value or "/" in value or value in (".", "..")):
        return f'"{value}" is not a valid type.'
    if (kind, name) == ("rctl", "name") and not value.startswith("zone."):
        return f"'{value}' is not a valid zone rctl name."
    if (kind, name) == ("dedicated-cpu", "ncpus"):
        low, _, high = value.partition("-")
        if not low.isdigit() or not (high or low).isdigit() or not 1 <= int(low) <= int(high or low):
            return "ncpus property is out of range."
    if (kind, name) == ("dedicated-cpu", "importance") and not value.isdigit():
        return "importance property is out of range."
    if kind == "smf-dependency" and name == "grouping" and value not in GROUPINGS:
        return f"grouping value must be one of {', '.join(GROUPINGS)}."
    if kind == "smf-dependency" and name == "fmri" and not value.startswith("svc:/"):
        return f"{value}: not a valid FMRI."
    if name == "configure-allowed-address" and value not in ("true", "false"):
        return f"{name} value must be 'true' or 'false'."
    return None


def is_link_name(value: str) -> bool:
    return (
        bool(value)
        and value[0].isalpha()
        and value[-1].isdigit()
        and all(letter.isalnum() or letter in "_./" for letter in value)
    )


def parse_memory_cap(name: str, value: str) -> tuple[int, str | None]:
    """Parse a memory cap. Return its size in bytes, and an error or None."""
    size = schema.parse_size(value)
    least = {"physical": 1 << 20, "swap": 50 << 20}.get(name, 0)
    if size is None:
        sort = "non-negative" if name == "locked" else "positive"
        return 0, f"A {sort} number with a required scale suffix (K, M, G or T) was expected here."
    if size < least:
        return 0, f"{name} value is too small.  It must be at least {schema.format_size(least)}."
    return size, None


def check_attr(resource: ZoneResource) -> list[str]:
    name = resource.get("name")
    kind = resource.get("type")
    value = resource.get("value")
    errors = []
    if not name[:1].isalnum():
        errors.append(f"Invalid attr name {name}: must start with an alpha-numeric character.")
    elif not name.replace("-", "a").replace(".", "a").isalnum():
        errors.append(f"Invalid attr name {name}: can only contain alpha-numeric characters, plus '-' and '.'.")
    fits = {
        "boolean": value in ("true", "false"),
        "int": value.removeprefix("-").isdigit(),
        "uint": value.isdigit(),
        "string": True,
    }
    if kind not in fits:
        errors.append(f"invalid attr type '{kind}'")
    elif not fits[kind]:
        errors.append(f"invalid attr value for type={kind}")
    return errors


def check_rctl_value(value: str) -> list[str]:
    fields = schema.parse_rctl_value(value)
    errors = [f"{name} not specified" for name in ("priv", "limit", "action") if not fields.get(name)]
    if not errors and (
        fields["priv"] not in ("basic", "privileged", "system")
        or not fields["limit"].isdigit()
        or fields["action"].partition("=")[0] not in ("none", "deny", "signal")
    ):
        errors.append("Invalid rctl value specification")
    return errors


def check_resource(resource: ZoneResource) -> list[str]:
    """Return the errors that prevent `end` for this resource."""
    kind = schema.kinds()[resource.kind]
    errors = [f"{name} not specified" for name in kind.required if not resource.get(name)]
    if resource.kind == "attr" and not errors:
        errors += check_attr(resource)
    if resource.kind == "fs":
        errors += [
            f"{name} {resource.get(name)} is not an absolute path."
            for name in ("dir", "raw")
            if resource.get(name) and not resource.get(name).startswith("/")
        ]
    if resource.kind == "rctl" and not resource.values:
        errors.append("no value specified")
    return errors


def check_zone(name: str, config: ZoneConfig) -> tuple[list[str], str]:
    """Return the errors that `verify` reports for the whole zone, and its closing message.

    A valid zone gives ([], "").
    """
    errors: list[str] = []
    summary = ""
    if not config.get("zonepath"):
        errors = ["zonepath cannot be empty."]
        summary = "Required resource missing"
    if config.get("brand") not in here().brands:
        return [*errors, f"{name}: unknown brand."], "Invalid document"
    exclusive = config.get("ip-type") == "exclusive"
    for net in config.resources_of_kind("net"):
        if exclusive and net.get("address"):
            errors.append("net: address cannot be specified for an exclusive IP type")
        elif not exclusive and not net.get("address"):
            errors.append("net: address not specified")
        elif not exclusive and net.get("allowed-address"):
            errors.append("net: allowed-address cannot be specified for a shared IP type")
        elif exclusive and net.get("defrouter") and not net.get("allowed-address"):
            errors.append(
                f"net: defrouter for {net.get('physical')} cannot be specified without allowed-address for an "
                "exclusive IP type"
            )
    if config.resources_of_kind("anet") and not exclusive:
        errors.append("anet: cannot be specified for a shared IP type")
    if errors and not summary:
        summary = "Required property missing" if errors[0].endswith("address not specified") else "Invalid argument"
    if config.resources_of_kind("dedicated-cpu"):
        clash = [control for control in ("zone.cpu-shares", "zone.cpu-cap") if config.find_rctl(control)]
        errors += [f"rctl {control} and dedicated-cpu are incompatible." for control in clash]
        summary = summary or ("Incompatible settings" if clash else "")
    return errors, summary
