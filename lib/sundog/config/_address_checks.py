"""Validates floating addresses: their networks, the zones that they are for, and their place in the start order."""

import ipaddress
from collections.abc import Sequence

from sundog.config._resource_values import (
    ResourceValue,
    all_dependencies,
    resource_values,
    values_of_resource,
    zone_files,
)
from sundog.config.application_fields import ApplicationPath, ApplicationZone
from sundog.config.fields import Cidr, Command, Fmri, UnitName, ZoneName, quoted
from sundog.config.schema_shapes import ParsedSection, ProblemCollector, SiteValues
from sundog.config.sections.sites import node_sites
from sundog.config.topology_checks import NamedNet, Topology
from sundog.config.validation_errors import ERROR, WARNING
from sundog.config.zone_config_field import ZoneDescription
from sundog.messages import join, msg


def check_floating_addresses(
    top: ParsedSection, topology: Topology, texts: dict[str, str], report: ProblemCollector
) -> None:
    """Check that every node of a group has an address in the network of each of the group's floating addresses."""
    exclusive_ip_zones = {
        zone for zone, (file, text) in zone_files(list(resource_values(top)), texts).items() if file.own_network(text)
    }
    set_by_zone = {
        value[:2]
        for value in resource_values(top)
        if isinstance(value.word, ZoneName) and value.word in exclusive_ip_zones
    }
    for place in resource_values(top):
        if not isinstance(place.word, Cidr):
            continue
        net = topology.network_of(place.word.address)
        is_on_host = place[:2] not in set_by_zone
        if net is None:
            if topology.is_complete and is_on_host:
                report.say(
                    place.mark,
                    msg(
                        "address {address} of {group}.{resource} is outside every network of the cluster ({networks})",
                        address=place.word,
                        group=place.group,
                        resource=place.resource,
                        networks=topology.describe_networks(),
                    ),
                    msg(
                        "correct it, or add its network under networks, "
                        "and each host's own address in it to nodes.NAME.addresses"
                    ),
                )
            continue
        _check_prefix(place, place.word, net, topology, report)
        for node in _nodes_using(place, top) if is_on_host else ():
            _check_node_subnet(place, node, net, topology, report)


def _nodes_using(place: ResourceValue, top: ParsedSection) -> list[str]:
    """Return the nodes of the group on which the resource has this value."""
    spec = top.record("groups").record(place.group)
    nodes = list(dict.fromkeys(node for node, _, _ in spec.value("nodes", ()) if node in top.record("nodes")))
    for values, _, _ in spec.record("resources").record(place.resource).values():
        if isinstance(values, SiteValues) and place.word in values.by_site.values():
            sites = node_sites(top)
            return [node for node in nodes if values.by_site.get(sites.get(node, "")) == place.word]
    return nodes


def _check_prefix(
    place: ResourceValue, cidr: Cidr, net: NamedNet, topology: Topology, report: ProblemCollector
) -> None:
    """Check the prefix length. A host sends packets for the address's whole network directly, not to its router."""
    if cidr.prefix in (net.net.prefixlen, net.net.max_prefixlen):
        return
    covered = ipaddress.ip_interface(cidr).network
    hides_route = any(
        other.name == net.name and other != net and other.net.overlaps(covered) for other in topology.nets
    )
    remedy = msg("write {address}/{prefixlen}", address=cidr.address, prefixlen=net.net.prefixlen)
    if cidr.prefix > net.net.prefixlen:
        remedy = msg("in both, use the prefix length that 'ipadm show-addr' prints; list routed subnets one by one")
    report.say(
        place.mark,
        msg(
            "address {address} of {group}.{resource} has a different prefix length than network {network} {subnet}",
            address=place.word,
            group=place.group,
            resource=place.resource,
            network=net.name,
            subnet=net.net,
        ),
        remedy,
        ERROR if hides_route else WARNING,
    )


def _check_node_subnet(
    place: ResourceValue, node: str, net: NamedNet, topology: Topology, report: ProblemCollector
) -> None:
    own = topology.node_addresses.get((node, net.name), ())
    if any(ipaddress.ip_address(address) in net.net for address in own):
        return
    sites = node_sites(topology.top)
    sites_in_network = {sites.get(other) for other, name in topology.node_addresses if name == net.name}
    if own or node in sites and sites[node] not in sites_in_network:
        report.say(
            place.mark,
            msg(
                "node {node} is not in subnet {subnet}, so clients could not reach {address} of "
                "{group}.{resource} there",
                node=node,
                subnet=net.net,
                address=place.word,
                group=place.group,
                resource=place.resource,
            ),
            msg("give the resource an address for each site, in the subnet of that site's nodes"),
        )
    else:
        report.say(
            place.mark,
            msg(
                "nodes.{node}.addresses lists no address in network {network}, so {node} cannot host {address} of "
                "{group}.{resource}",
                node=node,
                network=net.name,
                address=place.word,
                group=place.group,
                resource=place.resource,
            ),
            msg(
                "add the host's own address in {subnet} to that list, or remove {node} from groups.{group}.nodes",
                node=node,
                subnet=net.net,
                group=place.group,
            ),
        )


def check_zone_addresses(group: str, resources: ParsedSection, texts: dict[str, str], report: ProblemCollector) -> None:
    """Check the addresses of a group with zones.

    An address for a zone must depend on that zone. No other address reaches the zone.
    """
    held = {name: list(values_of_resource(group, name, params)) for name, params in resources.records()}
    zones = {
        str(place.word): name for name, places in held.items() for place in places if place.word.exclusive == "zone"
    }
    files = zone_files([place for places in held.values() for place in places], texts)
    address_refusals = {zone: file.against_address(text) for zone, (file, text) in files.items()}
    removal_remedy = msg("remove it: the zone sets its address itself, and a monitor of type tcp can check it")
    # A service, share or command in the global zone may be the intended user of the address.
    served = any(
        isinstance(place.word, (Fmri, UnitName, Command)) or place.word.before_address
        for places in held.values()
        if not any(isinstance(value.word, ApplicationZone) for value in places)
        for place in places
    )
    served = served or any(map(is_global_application, held.values()))
    for name, places in held.items():
        if not any(isinstance(place.word, Cidr) for place in places):
            continue
        zone_value = next((place for place in places if isinstance(place.word, ZoneName)), None)
        zone = str(zone_value.word) if zone_value is not None else ""
        needs = all_dependencies(name, resources)
        if zone_value is not None and zone not in zones:
            report.say(
                zone_value.mark,
                msg(
                    "{group}.{resource} is for zone {zone}, which is not in group {group}",
                    group=group,
                    resource=name,
                    zone=quoted(zone),
                ),
                msg("its zones are {zones}", zones=", ".join(zones)) if zones else msg("add a resource of type zone"),
            )
        elif zone_value is not None and zones[zone] not in needs and needs <= set(held):
            report.say(
                zone_value.mark,
                msg(
                    "{group}.{resource} is for zone {zone} and does not need it: an address can be added only to "
                    "a running zone",
                    group=group,
                    resource=name,
                    zone=zone,
                ),
                msg("add {resource} to its needs", resource=zones[zone]),
            )
        elif zone_value is not None and address_refusals.get(zone):
            report.refuse(
                zone_value.mark,
                msg(
                    "{group}.{resource} cannot start: {reason}",
                    group=group,
                    resource=name,
                    reason=address_refusals[zone],
                ),
                removal_remedy,
            )
        elif zone_value is not None and zone in files:
            check_allowed_address(places, *files[zone], report)
        elif zone_value is None and zones and not served:
            first_zone = next(iter(zones))
            report.say(
                resources.record(name).mark,
                msg(
                    "{group}.{resource} answers ping, but requests to it do not reach zone {zone}",
                    group=group,
                    resource=name,
                    zone=first_zone,
                ),
                removal_remedy
                if address_refusals.get(first_zone)
                else msg("write zone: {zone}, needs: [{resource}]", zone=first_zone, resource=zones[first_zone]),
                WARNING,
            )


def is_global_application(places: list[ResourceValue]) -> bool:
    """Return whether these are the values of an application that runs in the global zone."""
    words = [place.word for place in places]
    has_zone = any(isinstance(word, ZoneName) for word in words)
    return not has_zone and any(isinstance(word, ApplicationPath) for word in words)


def check_allowed_address(
    places: list[ResourceValue], file: ZoneDescription, text: str, report: ProblemCollector
) -> None:
    """Check that an exclusive-IP zone's file allows the address.

    The resource only waits for the zone to configure it.
    """
    allowed = file.only_addresses(text)
    addresses = [value for value in places if isinstance(value.word, Cidr)]
    if allowed and len(addresses) > 1:
        group, resource, _, mark = addresses[0]
        report.say(
            mark,
            msg(
                "{group}.{resource} has an address for each site, but {file} sets the same addresses at every site",
                group=group,
                resource=resource,
                file=file,
            ),
            msg("use a shared-IP zone"),
        )
        return
    for value in places:
        if isinstance(value.word, Cidr) and allowed and not is_among(value.word.address, allowed):
            report.refuse(
                value.mark,
                msg(
                    "{group}.{resource} cannot start: {address} is not an allowed-address of {file}, which has "
                    "{allowed}",
                    group=value.group,
                    resource=value.resource,
                    address=value.word.address,
                    file=file,
                    allowed=", ".join(allowed),
                ),
                msg("write the same address in both"),
            )


def is_among(address: str, allowed: Sequence[str]) -> bool:
    """Return whether the address is one of the allowed addresses or networks. A host name may stand for any address."""
    try:
        interfaces = [ipaddress.ip_interface(entry) for entry in allowed]
    except ValueError:
        return True
    wanted = ipaddress.ip_address(address)
    return any(
        wanted == entry.ip or entry.ip == entry.network.network_address and wanted in entry.network
        for entry in interfaces
    )


def check_address_order(group: str, resources: ParsedSection, report: ProblemCollector) -> None:
    """Warn if an address can come up before a share or iSCSI target.

    NFS clients would then see stale files, and iSCSI initiators a missing disk.
    """
    held = {name: list(values_of_resource(group, name, params)) for name, params in resources.records()}
    first = [name for name, places in held.items() if any(place.word.before_address for place in places)]
    for name, places in held.items():
        late = [dependency for dependency in first if dependency not in all_dependencies(name, resources)]
        if late and any(isinstance(place.word, Cidr) for place in places):
            report.say(
                resources.record(name).mark,
                msg(
                    "{group}.{resource} may be up before {resources}, so clients that connect early would get errors",
                    group=group,
                    resource=name,
                    resources=join(msg(" and "), late),
                ),
                msg("add {resource} to its needs", resource=join(msg(" and "), late)),
                WARNING,
            )
