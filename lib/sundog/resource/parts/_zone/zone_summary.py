"""Reads from a zone's file what a list of zones shows: its brand, its addresses and its memory."""

import re
from functools import lru_cache
from typing import NamedTuple

from sundog.resource.parts._zone import zone_addresses, zone_file

_SIZE = re.compile(r"(\d{1,20}(?:\.\d{1,20})?) ?([KMGT]?)B?", re.IGNORECASE)
#: zonecfg on OmniOS exports the cap on physical memory as this resource control.
_MEMORY_CONTROL = re.compile(r'name="?zone\.max-physical-memory"?[\s;]+add value \([^)]*limit=(\d+)')


class ZoneSummary(NamedTuple):
    brand: str
    addresses: tuple[str, ...]
    memory_bytes: int | None


@lru_cache(maxsize=2048)
def summarise_file(text: str) -> ZoneSummary:
    """The result is kept, because each status asks for that of every zone."""
    brand = zone_file.global_properties(text).get("brand", "")
    return ZoneSummary(brand, tuple(zone_addresses.list_numeric(text)), _find_memory(text, brand))


def _find_memory(text: str, brand: str) -> int | None:
    """Return the RAM of a virtual machine, or else the cap on physical memory. None if the file sets neither."""
    sizes = _MEMORY_CONTROL.findall(text)
    for kind, properties in zone_file.zone_resources(text):
        if kind == "attr" and properties.get("name") == "ram" and brand in zone_file.VIRTUAL_MACHINE_BRANDS:
            size = properties.get("value", "")
            return _parse_size(f"{size}M" if size.isdecimal() else size)
        if kind == "capped-memory" and "physical" in properties:
            sizes.append(properties["physical"])
    return _parse_size(sizes[-1]) if sizes else None


def _parse_size(text: str) -> int | None:
    match = _SIZE.fullmatch(text)
    return int(float(match[1]) * (1 << 10 * " KMGT".index(match[2].upper() or " "))) if match else None
