"""Builds the manual's site with MkDocs."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).parents[2]


@pytest.mark.slow
def test_the_site_builds_without_warnings_and_indexes_the_standard_terms(tmp_path):
    command = [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", tmp_path]
    built = subprocess.run(command, cwd=TOP, capture_output=True, text=True, check=False)
    assert built.returncode == 0, built.stderr

    index = json.loads((tmp_path / "search/search_index.json").read_text(encoding="utf-8"))
    text = " ".join(entry["text"] for entry in index["docs"]).lower()
    assert [term for term in ("split brain", "switchover", "health check") if term not in text] == []

    moved = (tmp_path / "choose-votes/index.html").read_text(encoding="utf-8")
    assert '<meta http-equiv="refresh" content="0; url=../quorum/">' in moved
