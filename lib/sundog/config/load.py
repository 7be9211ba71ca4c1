"""From cluster.yaml to a Cluster: `load` a file, `parse` a text, or `examine` either for all that is to be said of it.

Resource types come as `types`: name -> parameters class (schema.py says what such a class looks like). A file that the
configuration names is read from beside it, and becomes a part of the Cluster.
"""

from functools import lru_cache
from pathlib import Path
from typing import Any, Mapping, NamedTuple, Optional

from sundog.config import limits, schema, secrets, workload
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE, hidden, named
from sundog.config.limits import MAX_FILE_BYTES
from sundog.config.model import Cluster, Group, Recovery, Resource, Steps, Timing
from sundog.config.problems import ERROR, WARNING, ConfigError, Mark, Problem
from sundog.config.sections import (
    alerts,
    arbiter,
    cluster_links,
    fencing,
    holders,
    monitors,
    paths,
    placement,
    protection,
    recovery,
    single,
)
from sundog.config.shape import TOP, Record, Report
from sundog.config.topology import Topology, check_votes
from sundog.config.tree import compose

DEFAULT_KEY_FILE = "/etc/sundog/key"


class Reading(NamedTuple):
    """What came of reading a configuration. `cluster` is None exactly if one of `problems` is an error."""

    cluster: Optional[Cluster]
    problems: tuple[Problem, ...]


def load(path: str, types: Mapping[str, type]) -> Cluster:
    """The cluster that the file at `path` describes, which is in force. Raises ConfigError with all problems."""
    return required(examine_file(path, types, in_force=True))


def parse(text: str, *, name: str, types: Mapping[str, type], files: Mapping[str, str]) -> Cluster:
    """The cluster that `text` describes, as it came with `files` from another node. Raises ConfigError.

    `name` is what messages call the text.
    """

    def fetch(file: str) -> str:
        if file not in files:
            raise BadValue(f"file {quoted(file)} did not come with the configuration", "apply both together")
        return files[file]

    return required(examine(text, name=name, types=types, fetch=fetch, in_force=True))


def examine_file(path: str, types: Mapping[str, type], in_force: bool = False) -> Reading:
    """Everything that is to be said of the file at `path`. Never raises for what is in it or for its absence."""
    try:
        text = text_of(Path(path))
    except BadValue as error:
        return Reading(None, (Problem(ERROR, path, Mark(1, 1), error.what, error.remedy),))

    def fetch(file: str) -> str:
        return text_of(Path(named(str(Path(path).parent), file)))

    reading = examine(text, name=path, types=types, fetch=fetch, in_force=in_force)
    folder = str(Path(path).parent)
    others = hidden(folder, reading.cluster.files) if reading.cluster else ()
    return reading._replace(
        problems=reading.problems
        + tuple(
            Problem(
                WARNING,
                path,
                Mark(1, 1),
                f"{folder}/{name} is a file of this host's own: the cluster's is {folder}/files/{name}",
                "edit that one; or remove this one, if it is only left over",
            )
            for name in others
        )
    )


def examine(
    text: str, *, name: str, types: Mapping[str, type], fetch: workload.Fetch, in_force: bool = False
) -> Reading:
    """Everything that is to be said of `text`; `fetch` gives the files that it names, or raises BadValue.

    `in_force`: what an earlier version took, and this one refuses, is a warning.
    """
    shape = schema.cluster(types)
    report = Report(name, lru_cache(None)(lambda: schema.sections(shape)), in_force)
    try:
        tree = compose(text, name)
        top = single.shape_for(tree, shape).read(tree, report, TOP)
    except ConfigError as error:
        return Reading(None, error.problems)
    files: Mapping[str, str] = {}
    if top is not None:
        single.complete(top, report)
        placement.expand(top)
        placement.check(top, report)
        topology = Topology(top)
        topology.check(report)
        paths.check(top, report)
        try:
            files = workload.check(top, topology, bounded(fetch, text, in_force), report)
        except limits.TooLarge as error:
            return Reading(None, (Problem(ERROR, name, Mark(1, 1), error.what, error.remedy),))
        check_votes(top, report)
        arbiter.check(top, report)
        protection.check(top, report)
        recovery.check(top, report)
        monitors.check(top, report)
        alerts.check(top, report)
        cluster_links.check(top, report, DEFAULT_KEY_FILE)
        fencing.check(top, report)
        secrets.check(top, report)
    problems = tuple(sorted(dict.fromkeys(report.problems), key=lambda problem: problem.mark))
    if top is None or report.failed:
        return Reading(None, problems)
    return Reading(build(top, types, text, files), problems)


def bounded(fetch: workload.Fetch, source: str, in_force: bool) -> workload.Fetch:
    """Return a `fetch` that keeps the size limits, wherever the files come from. It also raises TooLarge."""
    total = limits.travelling_size(FILE, source)

    def fetch_bounded(file: str) -> str:
        nonlocal total
        text = fetch(file)
        if limits.size_of(text) > MAX_FILE_BYTES:
            raise BadValue(limits.larger_than_limit(f"file {quoted(file)}"), "is it the right file?")
        total += limits.travelling_size(file, text)
        if total > limits.MAX_TOTAL_BYTES and not in_force:
            raise limits.TooLarge(limits.TOO_LARGE_IN_ALL, limits.SHRINK)
        return text

    return fetch_bounded


def required(reading: Reading) -> Cluster:
    if reading.cluster is None:
        raise ConfigError(reading.problems)
    return reading.cluster


def text_of(path: Path) -> str:
    """The UTF-8 text of a file. Raises BadValue."""
    try:
        with open(path, "rb") as file:  # a pipe or a device has no size to look at
            raw = file.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        raise BadValue(f"{path}: {error.strerror}", "write the file, or correct its name") from error
    if len(raw) > MAX_FILE_BYTES:
        raise BadValue(limits.larger_than_limit(str(path)), "is it the right file?")
    try:
        return raw.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        line = raw.count(b"\n", 0, error.start) + 1
        raise BadValue(
            f"{path} is not UTF-8: byte 0x{raw[error.start]:02x} on line {line}", "save it as UTF-8, or keep to ASCII"
        ) from error


def build(top: Record, types: Mapping[str, type], text: str, files: Mapping[str, str]) -> Cluster:
    """The model of a file without errors."""
    section = top.record("recovery")
    steps = recovery.steps(section, Steps())
    timing = Timing(top.record("timing").value("timeout").seconds) if "timeout" in top.record("timing") else Timing()
    return Cluster(
        name=plain(top.value("cluster")),
        key_file=plain(top.value("key_file", DEFAULT_KEY_FILE)),
        nodes=holders.nodes_of(top),
        links=paths.build(top.record("links")),
        groups=placement.resolved(
            {name: group_of(name, spec, types, steps) for name, spec in top.record("groups").records()}
        ),
        timing=timing,
        holders=holders.holders_of(top),
        recovery=Recovery(
            section.value("window").seconds if "window" in section else Recovery.window_s,
            plain(section.value("on_stop_failed", "block" if single.is_on(top) else Recovery.on_stop_failed)),
            plain(section.value("fencing", Recovery.fencing)),
        ),
        arbiter=arbiter.build(top.record("quorum")),
        on_double_owner=plain(top.value("on_double_owner", Cluster.on_double_owner)),
        protection=protection.build(top.record("protection"), timing.timeout_s),
        fence=fencing.levels_of(top),
        networks={name: plain(found.value) for name, found in top.record("networks").items()},
        cluster_links=cluster_links.build(top.record("cluster_links")),
        alerts=alerts.build(top.record("alerts")),
        monitors=monitors.build(top.record("monitors")),
        single=single.is_on(top),
        source=text,
        files=files,
    )


def group_of(name: str, spec: Record, types: Mapping[str, type], above: Steps) -> Group:
    steps = recovery.steps(spec.record("recovery"), above)
    resources = tuple(
        resource_of(resource, params, types, steps) for resource, params in spec.record("resources").records()
    )
    return Group(
        name,
        plain(spec.value("nodes")),
        resources,
        plain(spec.value("failback", Group.failback)),
        monitors.build(spec.record("monitors"), resources),
        placement.build(spec),
    )


def resource_of(name: str, params: Record, types: Mapping[str, type], above: Steps) -> Resource:
    kind = plain(params.value("type"))
    own = {key: bare(found.value) for key, found in params.items() if key not in schema.OWN}
    return Resource(
        name,
        kind,
        plain(params.value("needs", ())),
        types[kind](**own),
        recovery.watch(params),
        recovery.steps(params.record("recovery"), above),
    )


def bare(value: Any) -> Any:
    """A value of a parameters class: its kinds are kept, places are dropped."""
    return tuple(found.value for found in value) if isinstance(value, tuple) else value


def plain(value: Any) -> Any:
    """A value of the model: a plain str, or a tuple of them."""
    return tuple(str(found.value) for found in value) if isinstance(value, tuple) else str(value)
