"""Causes are data. In every format, no text from an operator, a health check or a command changes a decision."""

import ast
import re
from dataclasses import replace
from itertools import takewhile
from pathlib import Path

import pytest

from sundog.config.model import Monitor, Steps
from sundog.core.cause import codes, legacy, sentences, truncation
from sundog.core.cause.codes import Cause
from sundog.core.lead import journal_entries
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages import effects, events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.frames import GroupReport
from sundog.core.messages.requests import BeginMaintenance
from sundog.core.recovery import failure_records
from sundog.kinds import MOVE
from sundog.net.codec import pack, unpack
from unit.core import test_maintenance
from unit.core.instant_cluster import effects_of

TOP = Path(__file__).parents[3]
#: The codes of causes. Those after NO_CAUSE belong to refusals, which are not stored.
NAMES = list(takewhile("NO_CAUSE".__ne__, filter(str.isupper, vars(codes))))
CODES = sorted(getattr(codes, name) for name in NAMES)
#: External text that looks like a sentence of Sundog's earlier formats.
LOOKALIKES = [
    "x; stays: y",
    "x; it cannot start on n3: y",
    "x; it is stopped, its final action",
    "monitor page: {node} %s",
    "n3 is not among its nodes any more",
]


@pytest.fixture
def cell():
    return test_maintenance.site()


@pytest.mark.parametrize("reason", LOOKALIKES)
def test_the_reason_of_a_drain_does_not_make_a_group_unhealthy(cell, reason):
    cell.ask(BeginMaintenance(replace(test_maintenance.PATCHING, reason=reason), node="n1"))
    cell.run(3.0)
    assert cell.owners == ["big online n2", "mid online n2", "web online n2"]
    assert not {"GROUP-ILL", "GROUP-WELL"}.intersection(cell.codes())
    assert [(one.code, one.node) for one in cell.entry().causes] == [(codes.DRAINED, "n1")]
    assert cell.entry().cause.detail == f"{reason} (ann on n1)"


@pytest.mark.parametrize("output", LOOKALIKES)
def test_the_output_of_a_probe_does_not_follow_a_group_to_its_next_node(cell, output):
    cell.submit("n1", events.ResourceUnhealthy("web", "ip0", failed_check(output, MOVE)))
    cell.run(3.0)
    entry = cell.entry()
    assert (entry.state, entry.owner, entry.is_unhealthy) == ("online", "n2", False)
    assert not {"GROUP-ILL", "GROUP-WELL"}.intersection(cell.codes())
    (stop,) = effects_of(effects.Deactivate, cell.done["n1"])
    for cause in (entry.cause, stop.cause):
        assert replace(cause, detail="") == Cause(codes.FAILOVER, "n1", resource="ip0")
    assert (entry.failures[0].finding.resource, entry.failures[0].finding.monitor) == ("ip0", "")


@pytest.mark.parametrize("monitor, output, owner", [("page", "status 503", "n1"), ("", "monitor page: 503", "n2")])
def test_monitor_settings_apply_only_to_failures_that_the_monitor_detects(monkeypatch, monitor, output, owner):
    cluster = test_maintenance.Site.cluster
    web = replace(cluster.groups["web"], monitors=(Monitor("page", "http", (), "ip0", steps=Steps(moves=0)),))
    monkeypatch.setattr(test_maintenance.Site, "cluster", replace(cluster, groups={**cluster.groups, "web": web}))
    cell = test_maintenance.site()
    cell.submit("n1", events.ResourceUnhealthy("web", "ip0", failed_check(output, MOVE), monitor))
    cell.run(3.0)
    entry = cell.entry()
    assert (entry.owner, entry.cause.monitor, entry.is_unhealthy) == (owner, monitor, bool(monitor))


def test_unhealthy_group_is_not_logged_as_recovered_while_it_waits_for_fencing():
    unhealthy = GroupEntry("online", "n1", 1).with_causes(Cause(codes.UNHEALTHY, "n1", resource="db", detail="refused"))
    waiting = unhealthy.with_causes(Cause(codes.WAITS_FOR_FENCE, "n1"))
    (line,) = journal_entries.describe_changes(Ledger(groups={"web": unhealthy}), Ledger(groups={"web": waiting}))
    assert (line.code, line.fields) == ("WAITS-FOR-FENCE", {"cause": {"code": "waits-for-fence", "node": "n1"}})


# ---- the text of formats 1 and 2


@pytest.mark.parametrize("line", (TOP / "test/data/legacy-reasons.txt").read_text(encoding="utf-8").splitlines())
def test_the_text_of_earlier_versions_never_changes(line):
    """Each line has the codes, and a reason as a released version writes it."""
    expected, _, text = line.partition("|")
    causes = legacy.causes_of(text)
    assert [one.code for one in causes] == expected.split()


def test_every_code_has_a_frozen_text_a_sentence_and_a_row_in_the_manual():
    frozen = (TOP / "test/data/legacy-reasons.txt").read_text(encoding="utf-8").splitlines()
    never_written = {codes.RESOURCE_FAILED, codes.NODE_RESET}  # as a reason, by a released version
    assert {code for line in frozen for code in line.partition("|")[0].split()} == {*legacy.ENCODING} - never_written
    since_format_5 = [getattr(codes, name) for name in ("UNVERIFIED", *NAMES[NAMES.index("CLIENTS_BLOCKED") :])]
    later = [codes.MOVED_BY_HAND, codes.STOP_UNPROVEN, codes.STOP_PROVEN, codes.RESTARTED_IN_PLACE]
    assert sorted([*legacy.ENCODING, *since_format_5, *later]) == sorted(sentences.TEMPLATES) == CODES
    page = (TOP / "docs/reference/causes.md").read_text(encoding="utf-8")
    first_cells = re.findall(r"^\| (`[a-z].*?) \|", page, re.M)
    assert sorted(re.findall(r"`([a-z-]+)`", " ".join(one for one in first_cells if "sundog" not in one))) == CODES


@pytest.mark.parametrize(
    "text, owner, code",
    [
        ("an operator drained n1: x; stays: y (ann)", "n2", codes.DRAINED),
        ("its stop was given up: process 7 (vi a; stays: b)", "n1", codes.STOP_ABORTED),
        ("failed on n1: db: x; stays: y", "n2", codes.FAILED),
        ("ill on n1: db: x; stays: y", "n2", codes.FAILOVER),
        ("ill on n1: db: x; stays: y", "n1", codes.UNHEALTHY),
        ("n1 is off: n1 is not among its nodes any more", "n2", codes.NODE_OFF),
    ],
)
def test_foreign_text_that_an_earlier_version_has_stored_is_not_misread(text, owner, code):
    assert GroupEntry("online", owner, reason=text).cause.code == code


def test_the_cause_is_stored_whatever_its_wording(monkeypatch):
    monkeypatch.setattr(sentences, "TEMPLATES", dict.fromkeys(CODES, "reworded {finding}"))
    finding = Cause(codes.RESOURCE_FAILED, resource="db", monitor="page", detail="status 503")
    entry = failure_records.add_failure(GroupEntry(), "n1", finding).with_causes(finding.with_code(codes.FAILED, "n1"))
    report = GroupReport("web", 1, "online", stored_finding=finding).with_sentence()
    for value in (entry, report):
        assert b"reworded" not in pack(value)
        assert unpack(type(value), pack(value)) == value
    assert entry.reason == entry.failures[0].reason == report.reason == "reworded db: monitor page: status 503"


def test_a_code_of_a_later_version_is_shown_with_its_detail():
    assert GroupEntry().with_causes(Cause("moon-phase", detail="full")).reason == "moon-phase: full"


def test_long_details_are_cut_at_a_word_and_each_keeps_its_remedy():
    words = " ".join(f"word{number}" for number in range(99))
    entry = GroupEntry().with_causes(
        Cause(codes.NODE_OFF, "n1", detail=f"{words}; check the device"),
        Cause(codes.CANNOT_START, "n2", detail=f"{words}; run 'zpool import'"),
    )
    assert [one.detail.rpartition("; ")[2] for one in entry.causes] == ["check the device", "run 'zpool import'"]
    assert sum(len(one.detail) for one in entry.causes) <= 300
    for one in entry.causes:
        assert set(one.detail.partition(";")[0].split()) <= {*words.split(), "..."}


# ---- nothing else searches a reason

TEXTS = {"why", "reason", "reasons", "detail", "said", "message", "text", "objection", "refusal", "remedy", "because"}
SEARCHES = {
    "startswith",
    "endswith",
    "partition",
    "rpartition",
    "split",
    "rsplit",
    "splitlines",
    "find",
    "rfind",
    "index",
    "count",
    "replace",
    "removeprefix",
    "removesuffix",
    "match",
    "fullmatch",
    "search",
    "findall",
    "sub",
}
#: These modules parse the text of earlier formats, or truncate text.
PARSERS = ("legacy.py", Path(truncation.__file__).name, "query_replies.py")
#: These modules render the sentence of a stored cause.
RENDERERS = ("ledger.py", "frames.py")
#: The `reason` in these modules is plain text, with no stored cause behind it.
WITHOUT_CAUSES = ("fence_status.py", "ledger/maintenance.py", "_resource_stops.py")


def is_text(node):
    return getattr(node, "attr", getattr(node, "id", None)) in TEXTS


def is_wording(node):
    """Return whether the node is a non-empty string, an f-string, a constant, or a collection that contains one."""
    if isinstance(node, (ast.Tuple, ast.List, ast.Set)):
        return any(map(is_wording, node.elts))
    if isinstance(node, ast.Constant):
        return isinstance(node.value, str) and bool(node.value)
    return isinstance(node, ast.JoinedStr) or getattr(node, "attr", getattr(node, "id", "")).isupper()


def searches_text(node):
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in SEARCHES:
        return bool(node.args) and any(map(is_text, [node.func.value, *node.args]))
    if isinstance(node, ast.Compare):
        left = node.left
        right = node.comparators[0]
        return (
            is_text(left)
            and is_wording(right)
            or is_text(right)
            and (is_wording(left) or isinstance(node.ops[0], (ast.In, ast.NotIn)))
        )
    return False


def sets_a_sentence(node):
    """Return whether the node replaces a sentence, which would leave the stored cause unchanged."""
    return (
        isinstance(node, ast.Call)
        and getattr(node.func, "id", "") == "replace"
        and any(one.arg in ("why", "reason") for one in node.keywords)
    )


@pytest.mark.parametrize(
    "line",
    [
        'entry.why.startswith("x")',
        '"x" in report.reason',
        "PATTERN.match(reason)",
        'why in ("", REMOVED)',
        "one.reason == _FOUND",
        'cause.detail.split(":")',
    ],
)
def test_the_check_finds_a_search(line):
    assert any(map(searches_text, ast.walk(ast.parse(line))))


def test_nothing_else_in_the_core_searches_a_reason():
    core = TOP / "lib/sundog/core"
    found = [
        f"{path.relative_to(core)}:{node.lineno}"
        for path in core.rglob("*.py")
        if path.name not in PARSERS
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if searches_text(node) or (sets_a_sentence(node) and not any(map(path.match, RENDERERS + WITHOUT_CAUSES)))
    ]
    assert not found


def test_the_journal_entry_of_an_unhealthy_group_gives_the_reason_after_a_colon():
    online = GroupEntry("online", "n1", 1)
    unhealthy = online.with_causes(Cause(codes.UNHEALTHY, "n1", resource="ip", detail="no link"))
    (line,) = journal_entries.describe_changes(Ledger(1, groups={"web": online}), Ledger(2, groups={"web": unhealthy}))
    assert (line.code, line.text) == ("GROUP-ILL", "group web is unhealthy: health check failed on n1: ip: no link")
