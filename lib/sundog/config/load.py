"""Loads and validates cluster.yaml, and builds the `Cluster` model.

`load` reads a file and `parse` reads a text; both raise on errors. `validate_file` and `validate` return all problems
instead.

The argument `types` maps the name of each resource type to its parameter class (config/plugin_sections.py). Files that
the configuration references are read from its directory and become part of the `Cluster`.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, NamedTuple

from sundog._interfaces.resource_type import ResourceType
from sundog.config import (
    _critical,
    _stop_proof,
    _zone_volumes,
    exposed_secrets,
    group_checks,
    host_review,
    implied_needs,
    lease_doubts,
    replicas,
    risks,
    schema,
    share_access,
    site_values,
    size_limits,
    tar_archive,
    zone_command_checks,
)
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE, resolve_file, shadowed_files
from sundog.config.model import Cluster, Group, Recovery, Resource, Steps, Timing
from sundog.config.plugin_sections import find_resource_module
from sundog.config.schema_shapes import TOP, ParsedSection, ProblemCollector, SiteValues
from sundog.config.script_files import ScriptFile, decode_script
from sundog.config.sections import (
    _monitor_targets,
    alerts,
    cluster_links,
    clusterpro_names,
    drills,
    fencing,
    heartbeat_links,
    host_protection,
    monitors,
    ping_tie_breaker,
    placement,
    quorum_devices,
    recovery,
    scripts,
    single_mode,
    sites,
)
from sundog.config.size_limits import MAX_FILE_BYTES
from sundog.config.topology_checks import Topology, check_votes
from sundog.config.validation_errors import ERROR, WARNING, ConfigError, Problem, SourcePosition
from sundog.config.yaml_parser import compose
from sundog.messages import msg, strerror

DEFAULT_KEY_FILE = "/etc/sundog/key"


class ValidationResult(NamedTuple):
    """The result of validating a configuration. `cluster` is None exactly if `problems` contains an error."""

    cluster: Cluster | None
    problems: tuple[Problem, ...]


def load(path: str, types: Mapping[str, type]) -> Cluster:
    """Load the active configuration from `path`. Raises ConfigError with all problems."""
    return require_valid(validate_file(path, types, in_force=True))


def parse(text: str, *, name: str, types: Mapping[str, type], files: Mapping[str, str]) -> Cluster:
    """Parse a configuration that was received with `files` from another node. Raises ConfigError.

    `name` is the file name to use in messages.
    """

    def fetch(file: str) -> str:
        if file not in files:
            raise BadValue(
                msg("file {file} was not sent with the configuration", file=quoted(file)),
                msg("apply both together"),
            )
        return files[file]

    return require_valid(validate(text, name=name, types=types, fetch=fetch, in_force=True))


def validate_file(
    path: str,
    types: Mapping[str, type],
    in_force: bool = False,
    asks_host: bool = False,
    hosts: risks.HostFacts = risks.NO_HOST_FACTS,
    active: Cluster | None = None,
) -> ValidationResult:
    """Validate the YAML file or tar archive at `path`. A missing or invalid file is reported, and never raises."""
    check = partial(
        validate, name=path, types=types, in_force=in_force, asks_host=asks_host, hosts=hosts, active=active
    )
    try:
        if tar_archive.is_archive(path):
            fetch_member = partial(_decode_member, read_archive(Path(path)))
            text = fetch_member(FILE)
            return check(text, fetch=fetch_member)
        text = read_text_file(Path(path))
    except BadValue as error:
        return ValidationResult(None, (Problem(ERROR, path, SourcePosition(1, 1), error.what, error.remedy),))

    def fetch(file: str) -> str:
        return read_referenced_file(str(Path(path).parent), file)

    result = check(text, fetch=fetch)
    directory = str(Path(path).parent)
    shadowed = shadowed_files(directory, result.cluster.files) if result.cluster else ()
    return result._replace(
        problems=result.problems
        + tuple(
            Problem(
                WARNING,
                path,
                SourcePosition(1, 1),
                msg(
                    "{directory}/{name} is a local file and is ignored: the cluster uses {directory}/files/{name}",
                    directory=directory,
                    name=name,
                ),
                msg("edit the cluster's file; remove the local one if it is a leftover"),
            )
            for name in shadowed
        )
    )


def validate(
    text: str,
    *,
    name: str,
    types: Mapping[str, type],
    fetch: group_checks.Fetch,
    in_force: bool = False,
    asks_host: bool = False,
    hosts: risks.HostFacts = risks.NO_HOST_FACTS,
    active: Cluster | None = None,
) -> ValidationResult:
    """Validate `text`, and build the model if there is no error.

    `fetch` returns the contents of a referenced file, or raises BadValue. Set `in_force` for the active configuration:
    settings that only earlier versions accepted are then warnings instead of errors. `asks_host` adds the
    checks of config/host_review.py. Some risks exist only on certain `hosts`. `active` is the configuration that
    `text` is to replace; its shares may stay without an access list.
    """
    shape = schema.cluster_shape(types)
    report = ProblemCollector(name, lru_cache(None)(lambda: schema.key_locations(shape)), in_force)
    try:
        tree = compose(text, name)
        top = single_mode.shape_for(tree, shape).read(tree, report, TOP)
    except ConfigError as error:
        return ValidationResult(None, error.problems)
    files: Mapping[str, str] = {}
    if top is not None:
        single_mode.add_implicit_node(top, report)
        placement.expand_any_nodes(top)
        placement.check(top, report)
        topology = Topology(top)
        topology.check(report)
        heartbeat_links.check(top, report)
        implied_needs.add_implied_needs(top, report)
        try:
            fetch_bounded = with_size_limits(fetch, text, in_force)
            files = group_checks.check(top, topology, fetch_bounded, report)
            files = {**files, **scripts.check(top, fetch_bounded, report)}
        except size_limits.TooLarge as error:
            return ValidationResult(None, (Problem(ERROR, name, SourcePosition(1, 1), error.what, error.remedy),))
        site_values.check(top, report)
        zone_command_checks.check(top, files, report)
        _zone_volumes.check(top, files, report)
        replicas.check(top, topology, read_timing(top), report)
        check_votes(top, report)
        sites.check(top, report)
        drills.check(top, report)
        ping_tie_breaker.check(top, report)
        host_protection.check(top, report)
        recovery.check(top, report)
        _critical.check(top, report)
        _stop_proof.check(top, report)
        monitors.check(top, report)
        alerts.check(top, report)
        cluster_links.check(top, report, DEFAULT_KEY_FILE)
        fencing.check(top, report)
        clusterpro_names.check(top, report)
        exposed_secrets.check(top, report)
    problems = tuple(sorted(dict.fromkeys(report.problems), key=lambda problem: problem.mark))
    if top is None or report.failed:
        return ValidationResult(None, problems)
    cluster = replace(build_cluster(top, types, text, files), setting_formats=report.setting_formats)
    cluster = replace(cluster, unconfirmed_shares=share_access.check(top, cluster, active, report))
    _monitor_targets.check(top, cluster, report)
    if asks_host:
        report.problems += host_review.review_resources(top, cluster, name)
        if host_review.is_solaris_host():
            hosts = hosts.with_trait(lease_doubts.SOLARIS, cluster.nodes)
    risks.report_unaccepted_risks(top, cluster, hosts, report)
    problems = tuple(sorted(dict.fromkeys(report.problems), key=lambda problem: problem.mark))
    return ValidationResult(None if report.failed else cluster, problems)


def with_size_limits(fetch: group_checks.Fetch, source: str, in_force: bool) -> group_checks.Fetch:
    """Wrap `fetch` so that it enforces the size limits, wherever the files come from.

    The wrapper also raises TooLarge.
    """
    total = size_limits.transfer_size(FILE, source)

    def fetch_bounded(file: str) -> str:
        nonlocal total
        text = fetch(file)
        if size_limits.size_of(text) > MAX_FILE_BYTES:
            raise BadValue(
                size_limits.larger_than_limit(msg("file {file}", file=quoted(file))), msg("is it the right file?")
            )
        total += size_limits.transfer_size(file, text)
        if total > size_limits.MAX_TOTAL_BYTES and not in_force:
            raise size_limits.TooLarge(size_limits.TOTAL_TOO_LARGE, size_limits.SHRINK_REMEDY)
        return text

    return fetch_bounded


def require_valid(reading: ValidationResult) -> Cluster:
    """Return the cluster of a validation result. Raises ConfigError if there were errors."""
    if reading.cluster is None:
        raise ConfigError(reading.problems)
    return reading.cluster


def read_referenced_file(directory: str, name: str) -> str:
    """Return the text of a file that the cluster.yaml in `directory` references. Raises BadValue.

    `name` is the value that validation passes to `fetch`. Its type tells a script from a file that must be UTF-8.
    """
    path = Path(resolve_file(directory, name))
    return decode_script(_read_limited(path)) if isinstance(name, ScriptFile) else read_text_file(path)


def read_archive(path: Path) -> dict[str, bytes]:
    """Return the files in a tar archive of a configuration, by name. Raises BadValue."""
    return tar_archive.read_members(path.name, _read_limited(path, size_limits.MAX_MESSAGE_BYTES))


def _decode_member(members: Mapping[str, bytes], name: str) -> str:
    raw = members.get(Path(name).as_posix())
    if raw is None:
        raise BadValue(
            msg("file {file} is not in the archive", file=quoted(name)), msg("create the file, or correct its name")
        )
    if len(raw) > MAX_FILE_BYTES:
        raise BadValue(size_limits.larger_than_limit(name), msg("is it the right file?"))
    return decode_script(raw) if isinstance(name, ScriptFile) else _decode_text(Path(name), raw)


def _read_limited(path: Path, limit: int = MAX_FILE_BYTES) -> bytes:
    try:
        with open(path, "rb") as file:  # read up to the limit, because a pipe or a device reports no size
            raw = file.read(limit + 1)
    except PermissionError as error:
        raise BadValue(
            msg("{path}: {error}", path=path, error=strerror(error)),
            msg("use an account that may read it, such as root"),
        ) from error
    except OSError as error:
        raise BadValue(
            msg("{path}: {error}", path=path, error=strerror(error)), msg("create the file, or correct its name")
        ) from error
    if len(raw) > limit:
        raise BadValue(size_limits.larger_than_limit(str(path), limit), msg("is it the right file?"))
    return raw


def read_text_file(path: Path) -> str:
    """Return the text of a UTF-8 file. Raises BadValue."""
    return _decode_text(path, _read_limited(path))


def _decode_text(path: Path, raw: bytes) -> str:
    tar_archive.refuse_compressed(path.name, raw)
    try:
        return raw.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        line = raw.count(b"\n", 0, error.start) + 1
        raise BadValue(
            msg("{path} is not UTF-8: byte 0x{byte:02x} on line {line}", path=path, byte=raw[error.start], line=line),
            msg("save it as UTF-8, or use only ASCII"),
        ) from error


def read_timing(top: ParsedSection) -> Timing:
    return Timing(top.record("timing").value("timeout").seconds) if "timeout" in top.record("timing") else Timing()


def build_cluster(top: ParsedSection, types: Mapping[str, type], text: str, files: Mapping[str, str]) -> Cluster:
    """Build the model from a configuration that has no errors."""
    section = top.record("recovery")
    steps = recovery.build_recovery_policy(section, Steps())
    timing = read_timing(top)
    networks = {name: model_value(found.value) for name, found in top.record("networks").items()}
    cluster = Cluster(
        name=model_value(top.value("cluster")),
        key_file=model_value(top.value("key_file", DEFAULT_KEY_FILE)),
        nodes=quorum_devices.build_nodes(top),
        links=heartbeat_links.build(top.record("links"), top),
        groups=placement.resolve_rules(
            {
                name: replicas.with_routes(build_group(name, spec, types, steps, files), top)
                for name, spec in top.record("groups").records()
            }
        ),
        timing=timing,
        holders=quorum_devices.build_quorum_devices(top),
        recovery=Recovery(
            section.value("window").seconds if "window" in section else Recovery.window_s,
            model_value(
                section.value("on_stop_failed", "block" if single_mode.is_single_mode(top) else Recovery.on_stop_failed)
            ),
            model_value(section.value("fencing", Recovery.fencing)),
        ),
        arbiter=ping_tie_breaker.build(top.record("quorum")),
        on_double_owner=model_value(top.value("on_double_owner", Cluster.on_double_owner)),
        protection=host_protection.build(top.record("protection"), timing.timeout_s),
        fence=fencing.build_levels(top),
        networks={name: subnets[0] for name, subnets in networks.items()},
        routed_networks={name: subnets[1:] for name, subnets in networks.items() if subnets[1:]},
        cluster_links=cluster_links.build(top.record("cluster_links")),
        alerts=alerts.build(top.record("alerts")),
        monitors=monitors.build(top.record("monitors")),
        single=single_mode.is_single_mode(top),
        source=text,
        files=files,
        scripts=model_value(top.value("scripts", ())),
        clusterpro=clusterpro_names.build(top.record("clusterpro")),
        unfenced_vms=model_value(top.value("unfenced_vms", Cluster.unfenced_vms)),
        no_tie_breaker=model_value(top.value("no_tie_breaker", Cluster.no_tie_breaker)),
        site_failover=model_value(top.value("site_failover", Cluster.site_failover)),
        silent_site=model_value(top.value("silent_site", Cluster.silent_site)),
        device_sites=sites.device_sites(top),
    )
    return placement.with_node_sites(cluster)


def build_group(
    name: str,
    spec: ParsedSection,
    types: Mapping[str, type],
    inherited: Steps,
    files: Mapping[str, str] = {},
) -> Group:
    steps = recovery.build_recovery_policy(spec.record("recovery"), inherited)
    section = spec.record("resources")
    resources = tuple(
        replace(build_resource(name, resource, params, types, steps), critical=_critical.is_critical(resource, section))
        for resource, params in section.records()
    )
    at_all_sites = site_values.with_site_params(Group(name, (), resources), spec).resources
    group = Group(
        name,
        model_value(spec.value("nodes")),
        resources,
        model_value(spec.value("failback", Group.failback)),
        monitors.build(spec.record("monitors"), at_all_sites, files),
        placement.build(spec),
        replicas.build(name, spec),
        drills.build(spec),
        model_value(spec.value("manual_nodes", ())),
    )
    return site_values.with_site_params(group, spec)


def build_resource(
    group: str, name: str, params: ParsedSection, types: Mapping[str, type], inherited: Steps
) -> Resource:
    kind = model_value(params.value("type"))
    kept_apart = (*schema.COMMON_RESOURCE_KEYS, *(replicas.SETTINGS if replicas.is_replica(params) else ()))
    kept_apart += tuple(getattr(types[kind], "nested_keys", dict)())
    type_params = {key: param_value(found.value) for key, found in params.items() if key not in kept_apart}
    built = types[kind](**type_params)
    resource_type = ResourceType(find_resource_module(kind))
    return Resource(
        name,
        kind,
        model_value(params.value("needs", ())),
        built.complete(group, name) if hasattr(built, "complete") else built,
        recovery.build_check_settings(params),
        recovery.build_recovery_policy(params.record("recovery"), inherited),
        recovery_role=resource_type.RECOVERY_ROLE,
        can_stop_alone=resource_type.can_stop_alone(built),
        lost_half=str(params.value("lost_half", "")),
        only_processes=params.value("only_processes") == "true",
        on_unproven_stop=str(params.value("on_unproven_stop", Resource.on_unproven_stop)),
    )


def param_value(value: Any) -> Any:
    """Return a value for a parameter class, with its value type but without source positions."""
    if isinstance(value, SiteValues):
        return value[0].value
    return tuple(found.value for found in value) if isinstance(value, tuple) else value


def model_value(value: Any) -> Any:
    """Return a value for the model: a plain str, or a tuple of them."""
    return tuple(str(found.value) for found in value) if isinstance(value, tuple) else str(value)
