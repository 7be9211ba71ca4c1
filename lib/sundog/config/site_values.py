"""Validates the keys of resources that have a value for each site, and derives each site's parameters.

A floating address of one site stands for that of the current site wherever its group connects to it. A monitor thus
never checks an address that is down because the group runs at another site.
"""

import ipaddress
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sundog.config._resource_values import all_dependencies, has_dns_record, values_of_resource
from sundog.config.fields import Address, Assignment, Cidr, Command, quoted
from sundog.config.model import Group
from sundog.config.rename_overlay import ADDRESS_PATTERN
from sundog.config.schema_shapes import ParsedSection, ProblemCollector, SiteValues
from sundog.config.sections.sites import node_sites
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

SiteAddresses = Mapping[str, Mapping[str, str]]  # resource -> site -> its floating address there


def check(top: ParsedSection, report: ProblemCollector) -> None:
    sites = node_sites(top)
    for group, spec in top.record("groups").records():
        needed = {sites[node] for node, _, _ in spec.value("nodes", ()) if node in sites}
        addresses = _site_addresses(spec)
        for resource, params in spec.record("resources").records():
            for key, values in _site_keys(params).items():
                _check_values(f"groups.{group}.resources.{resource}.{key}", values, set(sites.values()), needed, report)
            if len(_followed_resources(resource, spec, addresses)) > 1:
                report.say(
                    params.mark,
                    msg("{group}.{resource} could follow several floating addresses", group=group, resource=resource),
                    msg("set its address to one of them"),
                )
        if addresses:
            _check_commands(group, spec, addresses, report)


def _check_values(path: str, values: SiteValues, known: set[str], needed: set[str], report: ProblemCollector) -> None:
    section = values.section
    if not known:
        report.say(
            section.mark,
            msg("{path} has a value for each site, but no node has a site", path=path),
            msg("write a single value"),
        )
        return
    for site, mark in section.names.items():
        if site not in known:  # no error, so that the last node of a site can be removed
            report.say(
                mark,
                msg("{path}: no node is at site {site}", path=path, site=quoted(site)),
                msg("sites are {known}", known=", ".join(sorted(known))),
                WARNING,
            )
    for site in sorted(needed - section.names.keys()):
        report.say(
            section.mark,
            msg("{path} has no value for site {site}, where the group may run", path=path, site=site),
            msg("add '{site}: …'", site=site),
        )
    if len({":" in found.value for found in values}) > 1:
        report.say(section.mark, msg("{path} mixes IPv4 and IPv6", path=path), msg("use the same family at every site"))


def _check_commands(group: str, spec: ParsedSection, addresses: SiteAddresses, report: ProblemCollector) -> None:
    """Warn of a site's address in a command or an agent's parameter, where it is not replaced."""
    for name, params in (*spec.record("resources").records(), *spec.record("monitors").records()):
        for place in values_of_resource(group, name, params):
            if not isinstance(place.word, (Command, Assignment)):
                continue
            named = set(map(_normalize, re.findall(ADDRESS_PATTERN, place.word)))
            for resource, by_site in addresses.items():
                if named & set(by_site.values()) and not named >= set(by_site.values()):
                    report.say(
                        place.mark,
                        msg(
                            "{group}.{name} names an address that {resource} does not have at every site",
                            group=group,
                            name=name,
                            resource=resource,
                        ),
                        msg(
                            "listen on all addresses, or use ${address_variable} in a command",
                            address_variable=address_variable(resource),
                        ),
                        WARNING,
                    )


def address_variable(resource: str) -> str:
    return f"SUNDOG_ADDRESS_{resource.upper().replace('-', '_')}"


def address_variables(group: Group) -> dict[str, str]:
    """Return the environment variables with the group's floating addresses."""
    return {
        address_variable(resource.name): value.address
        for resource in group.resources
        for value in resource.param_values
        if isinstance(value, Cidr)
    }


def with_site_params(group: Group, spec: ParsedSection) -> Group:
    """Return the group with `site_params` in each resource and monitor whose parameters depend on the site."""
    addresses = _site_addresses(spec)

    def complete(part: Any, given: Mapping[str, Mapping[str, Any]]) -> Any:
        if not given and not addresses:
            return part
        sites = sorted({site for values in (*given.values(), *addresses.values()) for site in values})
        by_site = {site: _params_at_site(part.params, given, addresses, site) for site in sites}
        if not given and all(params == part.params for params in by_site.values()):
            return part
        return replace(part, params=by_site[sites[0]], site_params=by_site)

    resources = []
    for resource in group.resources:
        params = spec.record("resources").record(resource.name)
        given = {key: values.by_site for key, values in _site_keys(params).items()}
        for followed in _followed_resources(resource.name, spec, addresses):
            given["address"] = {site: Address(address) for site, address in addresses[followed].items()}
        resources.append(complete(resource, given))
    return replace(
        group, resources=tuple(resources), monitors=tuple(complete(monitor, {}) for monitor in group.monitors)
    )


def _params_at_site(params: Any, given: Mapping[str, Mapping[str, Any]], addresses: SiteAddresses, site: str) -> Any:
    local = {
        address: by_site[site]
        for by_site in addresses.values()
        for address in by_site.values()
        if by_site.get(site, address) != address
    }

    def localize(value: Any) -> Any:
        if isinstance(value, tuple):
            return tuple(map(localize, value))
        if not getattr(value, "follows_site", False):
            return value
        return type(value)(re.sub(ADDRESS_PATTERN, lambda match: local.get(_normalize(match[0]), match[0]), value))

    values = params._asdict() if hasattr(params, "_asdict") else vars(params)
    return type(params)(**{key: given.get(key, {}).get(site, localize(value)) for key, value in values.items()})


def _site_keys(params: ParsedSection) -> dict[str, SiteValues]:
    return {key: found.value for key, found in params.items() if isinstance(found.value, SiteValues)}


def _site_addresses(spec: ParsedSection) -> SiteAddresses:
    return {
        resource: {site: cidr.identity for site, cidr in values.by_site.items()}
        for resource, params in spec.record("resources").records()
        for values in _site_keys(params).values()
        if isinstance(values[0].value, Cidr)
    }


def _followed_resources(resource: str, spec: ParsedSection, addresses: SiteAddresses) -> list[str]:
    """Return the floating addresses that a DNS name without an address may mean. It prefers those that it needs."""
    params = spec.record("resources").record(resource)
    if not has_dns_record(params) or "address" in params.names:
        return []
    needed = all_dependencies(resource, spec.record("resources"))
    return [name for name in addresses if name in needed] or list(addresses)


def _normalize(word: str) -> str:
    try:
        return str(ipaddress.ip_address(word))
    except ValueError:
        return word
