"""Converts a CLUSTERPRO configuration in memory. The only effects are the questions that the options may ask."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.clusterpro.importer import xml_reader, yaml_writer
from sundog.clusterpro.importer.decoding import decode
from sundog.clusterpro.importer.differences import add_todos_for_differences
from sundog.clusterpro.importer.draft import ASSUMED, SAFETY, TODO, Draft
from sundog.clusterpro.importer.elements import KeyPath
from sundog.clusterpro.importer.errors import InputFault, InputRefused
from sundog.clusterpro.importer.names import Namespace
from sundog.clusterpro.importer.options import ImportOptions
from sundog.clusterpro.importer.report import ImportReport, build_report, nearest_key
from sundog.clusterpro.importer.scripts import account_for_other_files, follow_references
from sundog.clusterpro.importer.sections.alerts import convert_alerts
from sundog.clusterpro.importer.sections.fencing import convert_fencing, require_fencing_for_ping_targets
from sundog.clusterpro.importer.sections.groups import convert_groups
from sundog.clusterpro.importer.sections.heartbeats import convert_heartbeats
from sundog.clusterpro.importer.sections.monitors import MonitorConverter
from sundog.clusterpro.importer.sections.networks import NetworkPlan
from sundog.clusterpro.importer.sections.quorum import convert_quorum
from sundog.clusterpro.importer.sections.resources import convert_resources
from sundog.clusterpro.importer.sections.servers import convert_servers
from sundog.clusterpro.importer.sections.settings import convert_settings
from sundog.clusterpro.importer.source import Source
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.config.load import validate
from sundog.config.script_files import decode_script
from sundog.config.validation_errors import ERROR, Problem
from sundog.messages import msg
from sundog.resource import parameters

HEADER = (
    "Imported from CLUSTERPRO's clp.conf by 'sundog import clusterpro'. report.txt says what became of each setting.",
    "A comment that begins with TODO needs a person. One that begins with 'Assumed' marks a guess.",
)
NAMES_COMMENT = "The names under CLUSTERPRO, for the clp commands and the CLP_* variables."
_KEY_ORDER = [
    "cluster",
    "mode",
    "timing",
    "nodes",
    "links",
    "networks",
    "quorum",
    "protection",
    "recovery",
    "fence",
    "groups",
    "monitors",
    "alerts",
    "scripts",
    "clusterpro",
]
NO_OPTIONS = ImportOptions()
_COMMENT_PREFIXES = {TODO: "TODO: ", ASSUMED: "Assumed: ", SAFETY: "Note: "}


class ImportResult(NamedTuple):
    """`files` travel with cluster.yaml. `secrets` has the passwords that are known, by the names of their secrets."""

    cluster_yaml: str
    files: Mapping[str, bytes]
    secrets: Mapping[str, str]
    report: ImportReport


class _Rendering(NamedTuple):
    text: str
    line_of: Mapping[KeyPath, int]
    problems: Sequence[Problem]


def convert(source: Source, options: ImportOptions = NO_OPTIONS) -> ImportResult:
    """Convert clp.conf and its scripts. Raises InputRefused for a faulty input, and BadValue for a faulty option."""
    if len(source.data) > xml_reader.MAX_BYTES:
        text = msg("the file is larger than {max_bytes} MiB", max_bytes=xml_reader.MAX_BYTES >> 20)
        raise InputRefused(source.name, [InputFault("too-large", 1, 1, text, msg("is it clp.conf?"))])
    decoded = decode(source.data, source.name)
    # A first pass without questions finds every fault, so that the operator answers none in vain.
    silent = options._replace(ask=lambda question: None)
    draft = _build_draft(source, decoded.text, silent)
    unknown = sorted(options.passwords.keys() - draft.secrets.keys())
    if unknown:
        known = ", ".join(draft.secrets) or msg("none")
        raise BadValue(
            msg("no password is called {name}", name=quoted(unknown[0])),
            msg("this configuration has: {known}", known=known),
        )
    if options.ask is not NO_OPTIONS.ask:
        draft = _build_draft(source, decoded.text, options)
    if decoded.encoding != decoded.declared:
        text = msg(
            "the file declares {declared}, but was read as {encoding}",
            declared=decoded.declared,
            encoding=decoded.encoding,
        )
        draft.add_note(
            ASSUMED, "encoding", draft.root, (), text, msg("check that the comments in cluster.yaml are legible")
        )
    rendering = _render(draft)
    if _add_todos_for_errors(draft, rendering):
        rendering = _render(draft)
    report = build_report(draft, decoded.encoding, rendering.line_of, rendering.problems)
    secrets = {name: value for name, value in draft.secrets.items() if value is not None}
    return ImportResult(rendering.text, draft.files, secrets, report)


def _build_draft(source: Source, text: str, options: ImportOptions) -> Draft:
    draft = Draft(source, xml_reader.parse(text, source.name), options)
    system = draft.root.child("all/serveros")
    if system.text.lower().startswith("win"):
        problem = msg(
            "this is a configuration of CLUSTERPRO for Windows, whose drives, services and scripts Solaris lacks"
        )
        draft.add_fault("windows", system, problem, msg("import a configuration of the Solaris or Linux edition"))
    _raise_faults(draft)
    servers = convert_servers(draft)
    if not servers:
        _raise_faults(draft)
    plan = NetworkPlan(draft, servers)
    host_monitors = Namespace()
    convert_settings(draft)
    if not draft.is_single:
        convert_heartbeats(draft, servers, plan)
        convert_quorum(draft, servers, plan, host_monitors)
    convert_fencing(draft, servers)
    groups = convert_groups(draft)
    convert_resources(draft, groups, plan)
    require_fencing_for_ping_targets(draft)
    MonitorConverter(draft, groups, host_monitors).convert_all()
    convert_alerts(draft)
    _account_for_other_devices(draft)
    follow_references(draft)
    account_for_other_files(draft)
    _raise_faults(draft)
    add_todos_for_differences(draft)
    return draft


def _raise_faults(draft: Draft) -> None:
    if draft.faults:
        raise InputRefused(draft.source.name, list(dict.fromkeys(draft.faults)))


def _account_for_other_devices(draft: Draft) -> None:
    for device in draft.root.all("server/device"):
        kind = device.child("type")
        if kind.text == "mdc":
            device.mark_unsupported(msg("it connects mirror disks"), msg("see the resource type zfs-replica"))
        elif kind.outcome is None and kind.text in ("lan", "disk", "com", "ping"):
            device.mark_unsupported(msg("no imported heartbeat or tie-breaker uses this device"))


def _render(draft: Draft) -> _Rendering:
    """Write cluster.yaml with the notes as comments, and validate it as `sundog check` does."""
    config = {key: draft.config[key] for key in _KEY_ORDER if key in draft.config}
    _, keys = yaml_writer.render(config, {})
    comments = {(): list(HEADER), ("clusterpro",): [NAMES_COMMENT]}
    for path, texts in draft.comments.items():
        comments.setdefault(nearest_key(path, keys), []).extend(texts)
    for note in draft.notes:
        if note.kind == TODO or (note.target and note.kind in _COMMENT_PREFIXES):
            text = f"{_COMMENT_PREFIXES[note.kind]}{note.text}; {note.action}"
            comments.setdefault(nearest_key(note.target, keys), []).append(text)
    text, line_of = yaml_writer.render(config, {path: list(dict.fromkeys(texts)) for path, texts in comments.items()})

    def fetch(name: str) -> str:
        if name not in draft.files:
            raise BadValue(msg("{name} is missing", name=name), msg("copy it there"))
        return decode_script(draft.files[name])

    return _Rendering(text, line_of, validate(text, name=FILE, types=parameters(), fetch=fetch).problems)


def _add_todos_for_errors(draft: Draft, rendering: _Rendering) -> bool:
    """Leave each error of the validation to a person, unless a note covers its key. Return whether any was added."""
    key_at = {line: path for path, line in rendering.line_of.items()}
    targets = {note.target for note in draft.notes if note.kind == TODO and len(note.target) > 1}
    targets.update(draft.follow_up_errors)
    covered = dict.fromkeys(nearest_key(target, rendering.line_of) for target in targets)
    count = len(draft.notes)
    for problem in rendering.problems:
        path = key_at.get(problem.mark.line, ())
        if problem.severity != ERROR or nearest_key(path, covered):
            continue
        element = draft.origins.get(nearest_key(path, draft.origins), draft.root)
        action = problem.remedy or msg("correct it")
        draft.add_note(TODO, "invalid", element, path, problem.text, action)
        if path in draft.origins and not element.children:
            element.mark_unsupported(problem.text, action)
    return len(draft.notes) > count
