"""Every part of test/bench/run still runs, and gives its figures."""

import json
from pathlib import Path

import pytest

from bench import main
from bench.catalogue import PARTS, README
from bench.trees import THIS_TREE
from source_tree import resolve_commit
from unit.compatibility.releases import COMMITS

pytestmark = pytest.mark.lab


@pytest.fixture(autouse=True)
def results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(main, "RESULTS", tmp_path)
    return tmp_path / "short"


def run_short_form(results: Path, part: str, *options: str) -> list[str]:
    """Return the contestants, which must all have the same figures."""
    assert main.main(["--short", *options, part]) == 0
    figures = json.loads((results / f"{part}.json").read_text())["figures"]
    ours = figures[THIS_TREE.name]
    assert any(value > 0 for values in ours.values() for value in values)
    assert all(own.keys() == ours.keys() and all(own.values()) for own in figures.values())
    return list(figures)


@pytest.mark.smoke
@pytest.mark.slow
@pytest.mark.parametrize("part", [name for name, part in PARTS.items() if part.quoted_in == README])
def test_a_part_behind_the_readme_gives_its_figures(results: Path, part: str) -> None:
    peers = ["Pacemaker"] if part == "database" else []
    assert run_short_form(results, part, "--alone") == [THIS_TREE.name, *peers]


@pytest.mark.parametrize("part", PARTS)
def test_a_part_gives_its_figures_beside_the_releases(results: Path, part: str) -> None:
    if not all(map(resolve_commit, COMMITS.values())):
        pytest.skip("this tree lacks the releases; use a full git clone, or run 'git fetch --unshallow'")
    contestants = run_short_form(results, part)
    releases = [name for name in contestants if name[0].isdigit() and name != THIS_TREE.name]
    assert len(releases) == PARTS[part].has_release
