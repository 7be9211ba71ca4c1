"""Property groups and property types, and the validation and quoting of values (smf(7), scf_value_create(3SCF)).

No I/O.
"""

import re
from collections.abc import Mapping
from typing import NamedTuple

TYPES = (
    "boolean",
    "count",
    "integer",
    "opaque",
    "host",
    "hostname",
    "net_address",
    "net_address_v4",
    "net_address_v6",
    "time",
    "astring",
    "ustring",
    "fmri",
    "uri",
)
NO_LIMIT = "18446744073709551615"  # a count of -1, as libscf prints it
_VALUE_PATTERNS = {
    "boolean": re.compile(r"true|false|0|1"),
    "count": re.compile(r"\d+"),
    "integer": re.compile(r"-?\d+"),
    "opaque": re.compile(r"(?:[0-9a-fA-F]{2})*"),
    "time": re.compile(r"\d+(?:\.\d{1,9})?"),
    "net_address_v4": re.compile(r"\d{1,3}(?:\.\d{1,3}){3}(?:/\d{1,2})?"),
}
_SPECIAL = re.compile(r'([;&()|^<>\n \t\\"\'`])')  # Bourne shell metacharacters, for svcprop and method tokens
NEEDS_QUOTES = frozenset(' \t\n"()')  # svccfg listprop and svcs -lv quote a value that contains one of these


class Prop(NamedTuple):
    type: str
    values: tuple[str, ...]


class Group(NamedTuple):
    """A property group. It is never changed in place, so snapshots can share it."""

    type: str
    props: Mapping[str, Prop]
    persistent: bool = True


Groups = dict[str, Group]


def find_value_error(kind: str, value: str) -> str | None:
    """Return the reason why `value` is not valid for the type `kind`, or None if it is valid."""
    shape = _VALUE_PATTERNS.get(kind)
    if kind not in TYPES:
        return f'Unknown type "{kind}".'
    if (shape is not None and not shape.fullmatch(value)) or not _is_in_range(kind, value):
        return f'Invalid "{kind}" value "{value}".'
    return None


def _is_in_range(kind: str, value: str) -> bool:
    """Return whether a number fits in 64 bits, or an address is one that inet_pton accepts (libscf, scf_type.c)."""
    if kind in ("count", "integer"):
        return int(value) < 1 << 64 if kind == "count" else -(1 << 63) <= int(value) < 1 << 63
    if kind.startswith("net_address"):
        import ipaddress

        try:
            return kind in ("net_address", f"net_address_v{ipaddress.ip_interface(value).version}")
        except ValueError:
            return False
    return True


def canonical_value(kind: str, value: str) -> str:
    """Return the value in the form that the repository prints."""
    if kind == "boolean":
        return {"0": "false", "1": "true"}.get(value, value)
    if kind == "count" and value == "-1":
        return NO_LIMIT
    return value


def set_property(groups: Groups, group: str, prop: str, value: Prop) -> None:
    """Set one property in an existing group, by replacing the group with a changed copy."""
    old = groups[group]
    groups[group] = old._replace(props={**old.props, prop: value})


def compose(instance: Groups, service: Groups) -> Groups:
    """Return the composed view of an instance, in which its own properties override those of its service."""
    view = dict(service)
    for name, group in instance.items():
        service_group = service.get(name)
        view[name] = group if service_group is None else group._replace(props={**service_group.props, **group.props})
    return view


def first_value(groups: Groups, group: str, prop: str, default: str = "") -> str:
    """Return the first value of a property, or `default` if it has none."""
    property_group = groups.get(group)
    values = property_group.props[prop].values if property_group is not None and prop in property_group.props else ()
    return values[0] if values else default


def values(groups: Groups, group: str, prop: str) -> tuple[str, ...]:
    property_group = groups.get(group)
    return property_group.props[prop].values if property_group is not None and prop in property_group.props else ()


def quote_for_shell(value: str) -> str:
    """Quote a value as svcprop does: shell metacharacters get a backslash, and an empty value becomes a pair of double
    quotes.
    """
    return _SPECIAL.sub(r"\\\1", value) if value else '""'


def quote_for_token(value: str) -> str:
    """Quote a value for expansion into a method's command (smf_method(7), PROPERTY tokens)."""
    return _SPECIAL.sub(r"\\\1", value)


def quote_for_display(value: str) -> str:
    """Quote a value for display: enclose it in double quotes, and escape quotes and backslashes."""
    inner = value.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{inner}"'
