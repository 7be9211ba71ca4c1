"""Earlier releases are handled at the edges: each kind of knowledge about them has one module."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

from sundog.core.ledger import formats
from sundog.core.ledger._features import Feature

SUNDOG = Path(__file__).parents[2] / "lib" / "sundog"
FORMAT_MODULES = ("core/ledger/formats.py", "core/ledger/_features.py")
READINESS_MODULE = "core/ledger/_node_readiness.py"
FEATURES = {name: since for name, since in vars(Feature).items() if name.isupper()}
FORMAT_CONSTANT = re.compile(r"\b(formats\.[A-Z]+|Feature\.\w+)$")
#: Such as `ledger.format`, `self._format`, `advertised_format(keys)` and `quorum["format"]`.
FORMAT_VALUE = re.compile(r"(^|[._'])format(_number|'\]|'\)|', \w+\)|\([\w.]*\))?$")


@cache
def read_sources():
    return {str(path.relative_to(SUNDOG)): path.read_text(encoding="utf-8") for path in SUNDOG.rglob("*.py")}


def has_number(node):
    return any(type(getattr(part, "value", None)) is int for part in (node, *getattr(node, "elts", ())))


def is_bare_format(node):
    return has_number(node) or ast.unparse(node).startswith("formats.")


def is_format_comparison(node):
    """Two formats may be tested for equality, which only detects a change."""
    operands = [node.left, *node.comparators]
    texts = [ast.unparse(operand) for operand in operands]
    is_ordering = any(isinstance(op, (ast.Lt, ast.LtE, ast.Gt, ast.GtE)) for op in node.ops)
    if any(map(FORMAT_CONSTANT.search, texts)):
        return True
    return any(map(FORMAT_VALUE.search, texts)) and (is_ordering or any(map(has_number, operands)))


def find_format_comparisons(source):
    """Return the lines that compare a format, or that give `supports` a number in place of a feature."""
    lines = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Compare) and is_format_comparison(node):
            lines.append(node.lineno)
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "supports" and is_bare_format(node.args[-1]):
            lines.append(node.lineno)
    return lines


@pytest.mark.slow
def test_only_the_format_modules_compare_formats():
    found = [
        f"{name}:{line}"
        for name, source in read_sources().items()
        if name not in FORMAT_MODULES and re.search("format|Feature", source)
        for line in find_format_comparisons(source)
    ]
    assert found == [], "use supports(ledger.format, Feature.NAME); see docs/developer/formats.md#features"


@pytest.mark.parametrize(
    "source",
    [
        "ledger.format >= formats.FIFTH",
        "newest < formats.NEWEST",
        "to == Feature.STRAYS",
        "self._ledger().format > 4",
        "5 == self._format",
        "ledger.format in (1, 2)",
        "since > ledger.format",
        "advertised_format(beat.keys) < needed",
        "quorum['format'] >= 3",
        "quorum.get('format', 1) >= 3",
        "supports(ledger.format, 5)",
        "supports(ledger.format, formats.FIFTH)",
    ],
)
def test_a_comparison_of_formats_is_found(source):
    assert find_format_comparisons(source) == [1]


def test_every_feature_is_used_and_belongs_to_an_open_format():
    used = {name for source in read_sources().values() for name in re.findall(r"\bFeature\.([A-Z_]+)\b", source)}
    assert used == FEATURES.keys(), "ask for each feature with supports(ledger.format, Feature.NAME), or remove it"
    known_formats = set(range(formats.OLDEST + 1, formats.NEWEST + 1))
    assert set(FEATURES.values()) <= known_formats, "see docs/developer/formats.md#open-a-format"


def test_only_one_module_knows_the_control_keys_of_a_heartbeat():
    sources = dict(read_sources())
    keys = re.findall(r'(?m)^([A-Z_]+) = ("/.*")$', sources.pop(READINESS_MODULE))
    assert len(keys) >= 6
    pattern = re.compile("|".join(rf"\b{name}\b|{text[:-1]}[\"{{]" for name, text in keys))
    assert [name for name, source in sources.items() if pattern.search(source)] == []


def test_the_client_does_not_need_the_core():
    found = [name for name, source in read_sources().items() if name.startswith("control/") and "sundog.core" in source]
    assert found == []
