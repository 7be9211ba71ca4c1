"""Parses the options of share_nfs(8) and share_smb(8) that the lab's file servers can enforce."""

from __future__ import annotations

import ipaddress

ACCESS_OPTIONS = ("none", "ro", "rw")
EVERYBODY = "*"
#: The options without an access list. A name that ends with "=" takes any value.
OTHER_OPTIONS = {"nfs": ("sec=sys", "anon=", "nosuid"), "smb": ("encrypt=required", "encrypt=enabled")}


class OptionNotModelled(ValueError):
    """The file servers cannot enforce an option. The message is the option."""


def parse(protocol: str, text: str) -> dict[str, list[str]]:
    """Return the values of each option. An access list becomes networks, or EVERYBODY. Raises OptionNotModelled."""
    lists = (*ACCESS_OPTIONS, "root") if protocol == "nfs" else ACCESS_OPTIONS
    options = {}
    for option in text.split(",") if text not in ("", "-") else ():
        name, equals, value = option.partition("=")
        if name in lists:
            options[name] = [_parse_client(client, option) for client in (value or EVERYBODY).split(":")]
        elif option in OTHER_OPTIONS[protocol] or name + equals in OTHER_OPTIONS[protocol] and value.isdigit():
            options[name] = [value]
        else:
            raise OptionNotModelled(option)
    return options


def _parse_client(client: str, option: str) -> str:
    """Convert an entry of an access list. An address without "@" would be a host name, and match no client."""
    if client == EVERYBODY:
        return client
    if not client.startswith("@"):
        raise OptionNotModelled(option)
    try:
        return str(ipaddress.IPv4Network(client[1:], strict=False))
    except ValueError:
        raise OptionNotModelled(option) from None


def access_rules(options: dict[str, list[str]]) -> list[tuple[str, str]]:
    """Return pairs of a client and "none", "ro" or "rw". The first pair that matches a client decides.

    Named clients come before EVERYBODY, and the stricter access comes first (smb_share.c, smb_shr_hostaccess).
    """
    rules = [(client, access) for access in ACCESS_OPTIONS for client in options.get(access, ())]
    return sorted(rules, key=lambda rule: rule[0] == EVERYBODY)
