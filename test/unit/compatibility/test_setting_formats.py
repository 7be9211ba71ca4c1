"""Beside a node of an earlier release, a configuration is refused exactly if that release cannot read it."""

import re
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest
import yaml

from sundog.config import load, schema
from sundog.config.model import Cluster
from sundog.config.schema_shapes import Integer, Key, ProblemCollector
from sundog.config.sections import placement
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.config.version_compatibility import check_readable_by_all_nodes
from sundog.errors import ConfigProblem
from sundog.resource import parameters
from unit.compatibility import declared, schema_samples
from unit.compatibility.released_parser import to_node
from unit.compatibility.releases import COMMITS, run_with_library

TOP = Path(__file__).parents[3]
LATEST = max(COMMITS)
REMEDY = "declare the format of these settings; see docs/developer/formats.md#configuration-keys"
NOT_OPEN = "its format is not open; see docs/developer/formats.md#open-a-format"
#: These pages name the fields of replies, which often equal a key.
NOT_ABOUT_KEYS = ("commands.md", "control.md", "events.md", "replies.md")
WORD = re.compile(r"[\w-]+")
TEXT = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links:
  lan:
    type: lan
    network: 10.0.0.0/24
groups:
  web:
    nodes: [n1, n2]
    resources:
      app: {type: exec, start: /bin/true}
      data: {type: zpool, pool: tank}
"""
#: Ways to write YAML, each with the format that the text needs.
SPELLINGS = {
    "plain": (TEXT, 8),
    "key": (TEXT + "no_tie_breaker: accept", 9),
    "quoted key": (TEXT + '"no_tie_breaker": accept', 9),
    "explicit key": (TEXT + "? unfenced_vms\n: wait", 9),
    "earlier value": (TEXT + "unfenced_vms: notice", 8),
    "key in a command": (TEXT.replace("/bin/true", '"/bin/echo no_tie_breaker: accept"'), 8),
    "key in a comment": (TEXT + "# no_tie_breaker: accept", 8),
    "key as a name": (TEXT.replace("app:", "access:"), 8),
}


def parse(text):
    """Return the cluster, or None if the text is invalid. Each file that the text names exists."""
    return load.validate(text, name="cluster.yaml", types=parameters(), fetch=lambda name: "create -b\n").cluster


def find_refusal(cluster, release, active=None):
    try:
        check_readable_by_all_nodes(cluster, Ledger(format=release), active)
    except ConfigProblem as error:
        return error.what
    return ""


def find_disagreements(cases, release, library):
    """Compare the guard with a release. A case is a name, today's model, and the input of released_parser.py."""
    errors = run_with_library(library, "released_parser.py", [item for _, _, item in cases])
    verdicts = ((name, find_refusal(cluster, release), error) for (name, cluster, _), error in zip(cases, errors))
    return [f"{name}: {refusal or error}" for name, refusal, error in verdicts if bool(refusal) != bool(error)]


def list_document_cases(top):
    cases = []
    for place, document in schema_samples.list_samples(top, set()):
        report = schema_samples.read(top, document)
        assert not report.failed, place
        assert max(report.setting_formats.values(), default=1) <= formats.NEWEST, f"{place}: {NOT_OPEN}"
        cases.append((place, Cluster("shop", "", {}, {}, {}, setting_formats=report.setting_formats), document))
    return cases


def list_file_cases(clusters):
    return [(name, cluster, [cluster.source, cluster.files]) for name, cluster in clusters.items() if cluster]


@cache
def all_documents():
    return list_document_cases(schema.cluster_shape(parameters()))


@cache
def all_valid_files():
    """The examples, and up to three documents for each key, if they are valid as a whole."""
    clusters = {path.parent.name: load.load(str(path), parameters()) for path in TOP.glob("examples/*/cluster.yaml")}
    by_key = {}
    for place, _, document in all_documents():
        by_key.setdefault(place.partition(" = ")[0], []).append((place, document))
    for documents in by_key.values():
        for place, document in documents[:3]:
            nodes = {**document["nodes"], "n1": {"addresses": ["10.0.0.2"]}}
            clusters[place] = parse(yaml.serialize(to_node({**document, "nodes": nodes})))
    return list_file_cases(clusters)


@pytest.mark.slow
def test_the_guard_agrees_with_the_last_release_on_every_key_and_value(library_of):
    assert find_disagreements(all_documents(), LATEST, library_of(LATEST)) == [], REMEDY


@pytest.mark.full
@pytest.mark.timeout(900)
def test_the_guard_agrees_with_the_last_release_on_whole_files(library_of):
    assert len(all_valid_files()) > 500
    cases = all_valid_files() + list_file_cases({name: parse(text) for name, (text, _) in SPELLINGS.items()})
    assert find_disagreements(cases, LATEST, library_of(LATEST)) == [], REMEDY


@pytest.mark.parametrize("text, needed", SPELLINGS.values(), ids=SPELLINGS)
def test_the_spelling_of_a_setting_does_not_matter(text, needed):
    assert bool(find_refusal(parse(text), formats.OLDEST)) == (needed > formats.OLDEST)


def test_only_the_settings_of_the_active_configuration_are_exempt():
    active = parse(TEXT + "unfenced_vms: wait\n")
    assert not find_refusal(parse(active.source + "alerts: {}"), formats.OLDEST, active)
    assert find_refusal(parse(active.source + "no_tie_breaker: accept"), formats.OLDEST, active).startswith("no_tie")


def test_a_refusal_does_not_show_the_arguments_of_a_command():
    report = ProblemCollector("cluster.yaml", dict)
    report.require_format(formats.NEWEST, "groups.web.resources.app.start", "scripts/start --password hunter2")
    assert list(report.setting_formats) == ["groups.web.resources.app.start: scripts/start"]


def find_undocumented_keys(top):
    """Return the keys that no reference page names as code, together with their section or type."""
    pages = []
    for path in (TOP / "docs/reference").rglob("*.md"):
        if path.name not in NOT_ABOUT_KEYS:
            text = path.read_text(encoding="utf-8")
            code = " ".join(re.findall(r"`([^`\n]+)`", text))
            pages.append((set(WORD.findall(text)), set(WORD.findall(code))))

    def is_documented(path):
        *sections, key = WORD.findall(path)
        return key == "type" or any(key in code and words.issuperset(sections[-1:]) for words, code in pages)

    return sorted(
        path for path in {line.split()[0] for line in declared.schema_keys(top, "")} if not is_documented(path)
    )


def test_every_key_is_in_the_manual():
    remedy = "name each key in backticks, on a page of docs/reference that also names its section or type"
    assert find_undocumented_keys(schema.cluster_shape(parameters())) == [], remedy


def test_a_new_key_without_an_entry_in_the_manual_is_found(monkeypatch):
    monkeypatch.setitem(placement.KEYS, "sample_key", Key(Integer()))
    assert "groups.*.sample_key" in find_undocumented_keys(schema.cluster_shape({}))


@pytest.mark.slow
def test_a_new_key_without_its_format_is_found(library_of):
    top = schema.cluster_shape({})
    keys = {name: key for name, key in top.keys.items() if key.required}
    keys.update(forgotten=Key(Integer(7, 7)), declared=Key(Integer(7, 7), since=LATEST + 1))
    (found,) = find_disagreements(list_document_cases(replace(top, keys=keys)), LATEST, library_of(LATEST))
    assert found.startswith(".forgotten = 7")
