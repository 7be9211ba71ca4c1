"""Lists the addresses that a zone's file gives to the zone."""

import re

from sundog.config.fields import Address, Cidr
from sundog.resource.parts._zone.zone_file import ZoneFile

_LX_ADDRESSES = re.compile(r'(?m)^add property \(name=ips,value="([^"]*)"')


def list_written(text: str) -> list[str]:
    """Return the addresses as the file has them. Each may have a prefix length, or be a host name."""
    written = list(ZoneFile.network_values(text, "address", "allowed-address"))
    for listed in _LX_ADDRESSES.findall(text):
        written += [address for address in listed.split(",") if not Cidr.objection(address)]
    return written


def list_numeric(text: str) -> list[str]:
    """Return each numeric address once, without its prefix length."""
    addresses = (address.partition("/")[0] for address in list_written(text))
    return list(dict.fromkeys(address for address in addresses if not Address.objection(address)))
