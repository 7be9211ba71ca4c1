"""Records the properties of the owner's datalinks, and compares a standby's links of the same names with them.

The names of lower links prove little: hosts differ in their hardware, and one may aggregate what the other does not.
The evidence is therefore the subnets in which each host has addresses. A link that evidently leads to another network
makes the standby not ready. It remains the last resort of a failover, because the comparison is no proof, and the
group's other resources may work there. Any other difference is a warning, and so is a failed query.
"""

import contextlib
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from sundog._cautions import after_drain
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris.net._link_layout import UNTAGGED, VIRTUAL_CLASSES, Attachment, LinkLayout, find_subnet

_PREFIX = "link:"
_ETHERSTUB = "etherstub"
#: The records are stored in the ledger.
_MAX_LINKS = 8
_MAX_SUBNETS = 3
_RENAME_REMEDY = after_drain(
    msg(
        "give the right link that name with 'dladm rename-link', or use a VNIC that each host creates over its own link"
    )
)


class LinkRecord(NamedTuple):
    """A link of the owner. No field has a space or a "|"."""

    name: str
    link_class: str = ""
    mtu: str = ""
    carrier: str = ""
    carrier_class: str = ""
    vid: str = UNTAGGED
    subnets: str = ""  # SUBNET@VID,… for the owner's addresses on the carrier
    mac: str = ""  # empty if it is random
    protection: str = ""
    aggregation: str = ""  # the options of create-aggr, joined by "+"

    def list_subnets(self, vid: str | None = None) -> list[str]:
        entries = (entry.partition("@") for entry in self.subnets.split(",") if entry)
        return [subnet for subnet, _, entry_vid in entries if vid in (None, entry_vid)]


def describe_links(layout: LinkLayout, names: Iterable[str]) -> list[str]:
    """Return one word for each of these links of the owner. Raises SundogError, so that the last record stays."""
    present = [name for name in list(dict.fromkeys(names))[:_MAX_LINKS] if name in layout.links]
    return [_PREFIX + "|".join(_read_record(layout, name)).rstrip("|") for name in present]


def parse_records(text: str) -> dict[str, LinkRecord]:
    """Return the links among the words of `text`. Fields of later versions are ignored."""
    rows = (word.removeprefix(_PREFIX).split("|") for word in text.split() if word.startswith(_PREFIX))
    return {row[0]: LinkRecord(*row[: len(LinkRecord._fields)]) for row in rows}


def _read_record(layout: LinkLayout, name: str) -> LinkRecord:
    link = layout.links[name]
    carrier, vid = layout.find_attachment(name)
    found = {
        (subnet, attachment.vid)
        for subnet, places in layout.subnets.items()
        for attachment in places
        if attachment.carrier == carrier
    }
    subnets = sorted(found, key=lambda entry: (entry[1] != vid, entry))[:_MAX_SUBNETS]
    # The MAC address and protection of a link with the host's own address must not be copied to another host.
    is_of_zone = link.link_class == "vnic" and name not in dict(layout.addresses)
    return LinkRecord(
        name,
        link.link_class,
        link.mtu,
        carrier,
        layout.get_class(carrier),
        vid,
        ",".join(map("@".join, subnets)),
        layout.find_fixed_mac(name) if is_of_zone else "",
        layout.read_protection(name) if is_of_zone else "",
        "+".join(layout.read_aggregation_options(name)) if link.link_class == "aggr" else "",
    )


def compare_link(
    layout: LinkLayout, owner: LinkRecord, user: str, addresses: Collection[str] = ()
) -> Iterator[CodedProblem]:
    """Yield a problem if this host's link differs from the owner's.

    `user` names the zone or VNIC that needs the link, and `addresses` are those that it is known to have there.
    """
    try:
        if aggregation := layout.find_aggregation(owner.name):  # it holds its ports exclusively (aggr_port.c)
            what = msg("{user} uses link {link}, which is a port of {aggregation} on this host")
            text = what.format(user=user, link=owner.name, aggregation=aggregation)
            yield CodedProblem("network-unusable", text, _RENAME_REMEDY)
        elif owner.name in layout.links:
            yield from _compare(layout, owner, user, addresses)
    except SundogError as error:
        text = msg("link {link} cannot be compared with the owner's: {what}", link=owner.name, what=error.what)
        yield CodedProblem("not-checked", text, error.remedy, is_latent=True)


def _compare(layout: LinkLayout, owner: LinkRecord, user: str, addresses: Collection[str]) -> Iterator[CodedProblem]:
    local = _read_record(layout, owner.name)
    place = Attachment(local.carrier, local.vid)
    # The address also acquits a standby when the group runs on the host whose link is wrong.
    is_proven = any(place in layout.subnets.get(find_subnet(address), ()) for address in addresses)
    expected, is_certain = (place, False) if is_proven else _find_expected(layout, owner, local)
    differences = list(_list_differences(owner, local))
    if expected != place:
        if is_certain:
            what = msg("it is on {place}, but the owner's network is on {expected}")
        else:
            what = msg("it is on {place}, but the owner's network seems to be on {expected}")
        differences.insert(0, what.format(place=_describe_place(place), expected=_describe_place(expected)))
    is_isolated = not is_proven and _is_isolated(owner) != _is_isolated(local)
    is_misplaced = expected != place or is_isolated
    if is_isolated:
        what = msg(
            "it is on a link of class {local}, not {owner}", local=local.carrier_class, owner=owner.carrier_class
        )
        differences.insert(0, what)
    if not differences:
        return
    text = msg(
        "{user} uses link {link}, which differs from the owner's: {differences}",
        user=user,
        link=owner.name,
        differences=join("; ", differences),
    )
    if local.link_class in VIRTUAL_CLASSES:
        delete = f"dladm delete-{local.link_class} {local.name}"
        remedy = " && ".join([delete, *_list_commands(layout, owner, local.link_class, expected)])
    elif is_misplaced:
        remedy = _RENAME_REMEDY
    else:
        remedy = f"dladm set-linkprop -p mtu={owner.mtu} {owner.name}"
    is_unusable = is_certain and is_misplaced
    yield CodedProblem("link-differs", text, remedy, is_doubtful=is_unusable, is_latent=not is_unusable)


def _is_isolated(link: LinkRecord) -> bool:
    """Return whether the link reaches nothing outside its host."""
    return link.carrier_class == _ETHERSTUB


def _list_differences(owner: LinkRecord, local: LinkRecord) -> Iterator[str]:
    if owner.mtu != local.mtu:
        yield msg("its MTU is {local}, not {owner}", local=local.mtu, owner=owner.mtu)
    if (owner.link_class, local.link_class) != ("vnic", "vnic"):
        return
    if owner.mac and owner.mac != local.mac:
        yield msg("its MAC address is not {owner}", owner=owner.mac)
    if owner.protection != local.protection:
        none = msg("none")
        yield msg(
            "its protection is {local}, not {owner}", local=local.protection or none, owner=owner.protection or none
        )


def _find_expected(layout: LinkLayout, owner: LinkRecord, local: LinkRecord) -> tuple[Attachment, bool]:
    """Return this host's place that corresponds to the owner's, and whether `local` is wrong if it is elsewhere."""
    place = Attachment(local.carrier, local.vid)
    candidates = _find_by_subnets(layout, owner)
    if local.link_class not in VIRTUAL_CLASSES:  # the VLAN of a VNIC over this link is in the configuration
        candidates = [attachment._replace(vid=local.vid) for attachment in candidates]
    if _is_isolated(owner) != _is_isolated(local):
        return _choose_place(layout, owner), True
    if candidates:
        on_same_carrier = [attachment for attachment in candidates if attachment.carrier == local.carrier]
        best = place if place in candidates else (on_same_carrier or candidates)[0]
        # A port without an address may be cabled to the same switch.
        return best, bool(on_same_carrier or local.subnets)
    if owner.subnets and local.subnets:
        return place, False  # this host is at a site with other subnets, and perhaps other VLANs
    namesake = layout.find_aggregation(owner.carrier) or owner.carrier
    is_movable = local.link_class in VIRTUAL_CLASSES
    carrier = namesake if is_movable and namesake in layout.links else local.carrier
    return Attachment(carrier, owner.vid if is_movable else local.vid), owner.carrier == local.carrier


def _find_by_subnets(layout: LinkLayout, owner: LinkRecord) -> list[Attachment]:
    """Return this host's places in the link's own subnet, or else its VLAN on the carriers of neighbouring subnets."""
    places = {attachment for subnet in owner.list_subnets(owner.vid) for attachment in layout.subnets.get(subnet, ())}
    neighbours = {attachment for subnet in owner.list_subnets() for attachment in layout.subnets.get(subnet, ())}
    return sorted(places or {attachment._replace(vid=owner.vid) for attachment in neighbours})


def _choose_place(layout: LinkLayout, owner: LinkRecord) -> Attachment:
    namesake = Attachment(layout.find_aggregation(owner.carrier) or owner.carrier, owner.vid)
    candidates = _find_by_subnets(layout, owner)
    return namesake if namesake in candidates or not candidates else candidates[0]


def _describe_place(place: Attachment) -> str:
    if place.vid == UNTAGGED:
        return place.carrier
    return msg("VLAN {vid} of {link}", vid=place.vid, link=place.carrier)


def advise_creation(layout: LinkLayout, owner: LinkRecord) -> str:
    """Return the command that gives this host a link like the owner's, or "" if there is none."""
    if owner.link_class == _ETHERSTUB:
        return f"dladm create-etherstub {owner.name}"
    with contextlib.suppress(SundogError):
        if owner.link_class in VIRTUAL_CLASSES:
            return " && ".join(_list_commands(layout, owner, owner.link_class, _choose_place(layout, owner)))
        candidates = _find_by_subnets(layout, owner)
        if candidates:
            return after_drain(
                msg(
                    "its network is on {link} here, so once that has no IP interface: dladm rename-link {link} {name}",
                    link=candidates[0].carrier,
                    name=owner.name,
                )
            )
    return f"dladm create-aggr {owner.aggregation.replace('+', ' ')} {owner.name}" if owner.aggregation else ""


def _list_commands(layout: LinkLayout, owner: LinkRecord, link_class: str, place: Attachment) -> Iterator[str]:
    """Yield the commands that create a VNIC or a VLAN link with the owner's properties at `place`."""
    carrier = layout.links.get(place.carrier)
    if carrier is None and owner.carrier_class == _ETHERSTUB:
        yield f"dladm create-etherstub {place.carrier}"
    if carrier is not None and owner.mtu.isdigit() and carrier.mtu.isdigit() and int(carrier.mtu) < int(owner.mtu):
        yield f"dladm set-linkprop -p mtu={owner.mtu} {place.carrier}"
    mtu = "" if carrier is not None and carrier.mtu == owner.mtu else f"mtu={owner.mtu}"
    options = {
        "-l": place.carrier,
        "-v": "" if place.vid == UNTAGGED else place.vid,
        "-m": owner.mac,
        "-p": ",".join(filter(None, (mtu, owner.protection))),
    }
    is_vlan = link_class == "vlan" and options["-v"] and not owner.mac
    words = [f"{option} {value}" for option, value in options.items() if value]
    yield " ".join(["dladm", "create-vlan" if is_vlan else "create-vnic", *words, owner.name])
