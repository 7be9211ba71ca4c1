"""Finds the resource that a monitor checks, if its key `resource` does not name one.

The search begins with all zones and applications of the group, and narrows them by what the configuration says: the
zone that has the monitor's address, the addresses that an application needs, and the kind of its server. It never asks
DNS or the host, because a configuration must load in the same way on every node.
"""

import ipaddress
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import ResourceType
from sundog.config.fields import Command, Fmri, UnitName
from sundog.config.model import Cluster, Resource
from sundog.config.plugin_sections import find_resource_module
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.sections import recovery
from sundog.config.validation_errors import WARNING
from sundog.config.zone_config_field import ZoneDescription
from sundog.messages import msg

#: The types of resource that serve a monitor's protocol, apart from the type with the monitor's own name.
_SERVER_TYPES = {"nfs": "nfs-share", "smb": "smb-share"}
#: The keys of a monitor that are not parameters of its type.
_COMMON_KEYS = ("type", "resource", "start_wait", "zone", "recovery", *recovery.CHECK_KEYS)
#: The types that, without the key `certificate`, give their password to whatever answers at the server's address.
_TRUSTING_TYPES = ("ftp", "http", "imap", "ldap", "mysql", "pop3", "tomcat", "weblogic", "websphere", "wildfly")


class MonitorTarget(NamedTuple):
    """`resource` gets the monitor's results. It is certain only if it is the one entry of `candidates`."""

    resource: Resource
    candidates: tuple[Resource, ...] = ()


def runs_programs(resource: Resource) -> bool:
    return any(
        isinstance(value, (Command, Fmri, UnitName)) or getattr(value, "exclusive", "") == "zone"
        for value in resource.param_values
    )


def choose_last(resources: Sequence[Resource]) -> Resource:
    """Return the last resource that names a command, a service or a zone, or else the last of all."""
    return ([resource for resource in resources if runs_programs(resource)] or list(resources))[-1]


class MonitorTargets:
    """The resources of one group. `files` has the contents of the zones' files."""

    def __init__(self, resources: Sequence[Resource], files: Mapping[str, str]) -> None:
        self._resources = {resource.name: resource for resource in resources}
        self._files = files

    def find(self, monitor_type: str, params: Any, zone: str) -> MonitorTarget:
        """Return the target of a monitor with these parameters, which runs in `zone` or else in the global zone."""
        resources = list(self._resources.values())
        server_type = _SERVER_TYPES.get(monitor_type, monitor_type)
        candidates = [resource for resource in resources if _is_server(resource) or resource.type == server_type]
        if not candidates:
            return MonitorTarget(resources[-1])

        hosts = self._resolve_hosts(params)
        zones = [resource for resource in resources if resource.exclusive_names("zone")]
        addressed = [container for container in zones if hosts & self._list_zone_addresses(container)]
        own_zone = next((container for container in zones if _zone_of(container) == zone), None)
        if own_zone is not None and (not addressed or own_zone in addressed):
            return MonitorTarget(own_zone, (own_zone,))
        if not addressed and load_monitor_type(monitor_type).RESTARTS == 0:
            # A fault of the host's links or disks belongs to no application, and must be able to move the group.
            return MonitorTarget(choose_last([resource for resource in resources if resource.critical] or resources))
        if addressed:
            candidates = [server for server in candidates if _zone_of(server) in map(_zone_of, addressed)]
        elif hosts & _list_addresses(resources) or not zone and any(map(_is_loopback, hosts)):
            candidates = [server for server in candidates if not _zone_of(server)] or candidates

        if hosts & _list_addresses(resources):
            candidates = [server for server in candidates if self._may_listen(server, hosts)] or candidates
        port = _read_port(params)
        candidates = [server for server in candidates if server.type == server_type] or candidates
        candidates = [server for server in candidates if port and _read_port(server.params) == port] or candidates
        return MonitorTarget(choose_last(candidates), tuple(candidates))

    def has_neighbours(self, candidates: Sequence[Resource]) -> bool:
        """Return whether the candidates are separate services: none of them needs all the others."""
        names = {candidate.name for candidate in candidates}
        return bool(names) and not any(names <= {needed.name for needed in self._with_needs(top)} for top in candidates)

    def is_local(self, params: Any) -> bool:
        """Return whether the monitor connects to the loopback address, or to an address or a zone of its group."""
        own = _list_addresses(self._resources.values()).union(
            *(self._list_zone_addresses(zone) for zone in self._resources.values() if zone.exclusive_names("zone"))
        )
        return any(_is_loopback(host) or host in own for host in self._resolve_hosts(params))

    def _with_needs(self, resource: Resource) -> list[Resource]:
        found = [resource]
        for dependent in found:
            found += [self._resources[name] for name in dependent.needs if self._resources[name] not in found]
        return found

    def _may_listen(self, resource: Resource, hosts: set[str]) -> bool:
        """An application that needs floating addresses serves those. Any other may serve all."""
        own = _list_addresses(self._with_needs(resource))
        return not own or bool(own & hosts)

    def _resolve_hosts(self, params: Any) -> set[str]:
        """Return the addresses and names that the monitor connects to, and the addresses of the group's DNS names."""
        if getattr(params, "socket", None):
            return {"localhost"}
        host = getattr(params, "host", "") or urlsplit(str(getattr(params, "url", ""))).hostname
        hosts = {_normalise(target) for target in (host, *getattr(params, "targets", ())) if target}
        for record in self._resources.values():
            if not hosts.isdisjoint(map(_normalise, record.exclusive_names("name"))):
                address = record.params.address
                hosts |= {_normalise(address)} if address else _list_addresses(self._with_needs(record))
        return hosts

    def _list_zone_addresses(self, zone: Resource) -> set[str]:
        """Return the zone's name, its floating addresses, and the addresses in its file."""
        name = _zone_of(zone)
        written = [
            address
            for file in zone.param_values
            if isinstance(file, ZoneDescription)
            for address in file.network_values(self._files.get(file, ""), "address", "allowed-address")
        ]
        floating = _list_addresses(resource for resource in self._resources.values() if _zone_of(resource) == name)
        return floating | {_normalise(address) for address in (name, *written)}


def find_targets(
    section: ParsedSection, resources: Sequence[Resource], search: MonitorTargets
) -> dict[str, MonitorTarget]:
    """Return the target of each monitor. A combination has the first member's resource, and all their candidates."""
    targets: dict[str, MonitorTarget] = {}
    for name, spec in sorted(section.records(), key=lambda record: "of" in record[1]) if resources else ():
        named = next((resource for resource in resources if resource.name == spec.value("resource")), None)
        if named is not None:
            target = MonitorTarget(named, (named,))
        elif "of" in spec:
            members = [targets[member.value] for member in spec.value("of")]
            candidates = tuple(
                resource for resource in resources if any(resource in member.candidates for member in members)
            )
            target = MonitorTarget(members[0].resource, candidates)
        else:
            target = search.find(str(spec.value("type")), build_params(spec), str(spec.value("zone", "")))
        targets[name] = target
    return targets


def check(top: ParsedSection, cluster: Cluster, report: ProblemCollector) -> None:
    """Warn of each monitor that may check any of several resources, and refuse one that exposes its password."""
    _check_passwords(top.record("monitors"), MonitorTargets((), {}), report)
    for group in cluster.groups.values():
        section = top.record("groups").record(group.name).record("monitors")
        search = MonitorTargets(group.resources, cluster.files)
        _check_passwords(section, search, report)
        targets = find_targets(section, group.resources, search)
        members = {member for monitor in group.monitors for member in monitor.members}
        for monitor in group.monitors:
            candidates = targets[monitor.name].candidates
            if len(candidates) < 2 or monitor.name in members or monitor.restart_scope == "group":
                continue
            names = ", ".join(candidate.name for candidate in candidates)
            if search.has_neighbours(candidates):
                text = msg(
                    "monitor {monitor} of group {group} may check any of {names}, so its failure restarts nothing",
                    monitor=monitor.name,
                    group=group.name,
                    names=names,
                )
            elif monitor.members or sum(candidate.recovery_role != "container" for candidate in candidates) < 2:
                continue  # an application and its zone, or the resources of members that name them
            else:
                text = msg(
                    "monitor {monitor} of group {group} may check any of {names}; its failure restarts {resource}",
                    resource=monitor.resource,
                    monitor=monitor.name,
                    group=group.name,
                    names=names,
                )
            remedy = msg("name the one that it checks, as in 'resource: {resource}'", resource="NAME")
            report.say(section.names[monitor.name], text, remedy, WARNING)


def _check_passwords(section: ParsedSection, search: MonitorTargets, report: ProblemCollector) -> None:
    for name, spec in section.records():
        if spec.value("type") not in _TRUSTING_TYPES or "password_file" not in spec:
            continue
        params = build_params(spec)
        lacks_tls = hasattr(params, "tls") and not params.tls
        is_accepted = spec.value("certificate") == "any" or urlsplit(spec.value("url", "")).scheme == "http"
        is_verified = "certificate" in spec and not lacks_tls
        if not (is_accepted or is_verified or search.is_local(params)):
            report.refuse(
                spec.mark,
                msg("monitor {name} would send its password to another host without verifying it", name=name),
                msg("set 'tls' and 'certificate', or accept the risk with 'certificate: any'")
                if lacks_tls
                else msg("set 'certificate' to trusted or to a file, or accept the risk with 'certificate: any'"),
            )


def build_params(spec: ParsedSection) -> Any:
    params_class = load_monitor_type(str(spec.value("type"))).Params
    return params_class(
        **{
            key: tuple(item.value for item in found.value) if isinstance(found.value, tuple) else found.value
            for key, found in spec.items()
            if key not in _COMMON_KEYS
        }
    )


def _is_server(resource: Resource) -> bool:
    resource_type = ResourceType(find_resource_module(resource.type))
    return runs_programs(resource) or resource_type.IN_CONTRACT or resource_type.MAY_RUN_SERVER


def _zone_of(resource: Resource) -> str:
    return str(getattr(resource.params, "zone", "") or "")


def _list_addresses(resources: Iterable[Resource]) -> set[str]:
    """Return the floating addresses among the resources, at all sites."""
    claims = (claim.partition(" ") for resource in resources for claim in resource.holds)
    return {_normalise(name) for kind, _, name in claims if kind == "address"}


def _read_port(params: Any) -> str | None:
    port = getattr(params, "port", None) or urlsplit(str(getattr(params, "url", ""))).port
    return str(port) if port else None


def _normalise(host: str) -> str:
    bare = host.partition("/")[0]
    try:
        return str(ipaddress.ip_address(bare))
    except ValueError:
        return bare.lower().rstrip(".")


def _is_loopback(host: str) -> bool:
    return host in ("localhost", "::1") or host.startswith("127.")
