"""Tests that share a lab do not affect each other. Each test here runs a test file in a separate pytest process."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TEST = Path(__file__).parents[2]
SHARING = """
import pytest

BUILT, ENDED = [], []

@pytest.fixture(scope="{scope}")
def shared():
    BUILT.append([])
    yield BUILT[-1]
    ENDED.append(1)

@pytest.fixture
def own(shared):
    shared.append("leftover")
    assert "{phase}" != "setup"
    yield
    assert "{phase}" != "teardown"

def test_fails(own):
    assert "{phase}" != "call"

def test_gets_a_new_one(shared):
    assert (shared, len(BUILT), len(ENDED)) == ([], 2, 1)

@pytest.mark.spoils_lab
def test_shares_that(shared):
    assert len(BUILT) == 2

def test_gets_a_third(shared):
    assert len(BUILT) == 3
"""
FAULTS = """
import pytest
from lab.conftest import shared_labs_without_faults
from lab.two_hosts import answers, plan
from sunlab.lab import Lab

@pytest.fixture(scope="module")
def lab():
    with Lab.up({**plan("iso"), "disks": {"c0t1d0s0": {"size": "1M", "faults": True}}}) as made:
        yield made

def test_leaves_faults(lab):
    lab.cut("n1", "private")
    lab.unplug("n1", "net0")
    lab.disk("n1", "c0t1d0s0", "fail")
    lab.freeze("n1")
    lab.kill("n2")

def test_finds_none(lab):
    lab.exec("n1", ["dd", "if=/dev/rdsk/c0t1d0s0", "of=/dev/null", "count=1"])
    for address in ("10.0.0.1", "192.168.7.1"):
        assert any(answers(lab, "n2", address) for _ in range(20))
"""
JOURNALS = """
import json
import pytest
from lab.two_hosts import plan
from sunlab.lab import Lab

def fail_with_journal(lab, code):
    entry = json.dumps({"time": "now", "code": code, "text": "happened"})
    lab.exec("n2", ["sh", "-c", "mkdir -p /var/sundog; cat > /var/sundog/journal"], input=entry)
    lab.kill("n2")
    assert False

@pytest.fixture
def lab():
    with Lab.up(plan("jou")) as made:
        yield made

def test_with_a_fixture(lab):
    fail_with_journal(lab, "FIRST")

def test_with_its_own_lab():
    with Lab.up(plan("jou")) as lab:
        fail_with_journal(lab, "SECOND")
"""
JOURNALS_CONFTEST = """
from lab.journals import JournalReporter

def pytest_configure(config):
    config.pluginmanager.register(JournalReporter())
"""


def run_pytest(folder, text):
    (folder / "test_it.py").write_text(text)
    result = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "lab.isolation", f"--basetemp={folder / 'tmp'}"],
        cwd=folder,
        env={**os.environ, "PYTHONPATH": f"{TEST.parent / 'lib'}:{TEST}", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    return result.stdout.splitlines()[-1].partition(" in ")[0], result.stdout


@pytest.mark.parametrize(
    "scope, phase, expected",
    [
        ("module", "setup", "3 passed, 1 error"),
        ("module", "call", "1 failed, 3 passed"),
        ("session", "teardown", "4 passed, 1 error"),
    ],
)
def test_shared_fixtures_are_rebuilt_after_a_test_that_fails_or_spoils_them(tmp_path, scope, phase, expected):
    summary, output = run_pytest(tmp_path, SHARING.format(scope=scope, phase=phase))
    assert summary == expected, output


@pytest.mark.lab
def test_the_faults_that_a_test_leaves_are_undone_before_the_next(tmp_path):
    summary, output = run_pytest(tmp_path, FAULTS)
    assert summary == "2 passed", output


@pytest.mark.lab
def test_a_failed_test_prints_the_journals_of_its_own_hosts(tmp_path):
    (tmp_path / "conftest.py").write_text(JOURNALS_CONFTEST)
    _, output = run_pytest(tmp_path, JOURNALS)
    counts = [output.count(text) for text in ("journal of n2", "now FIRST happened", "now SECOND happened")]
    assert counts == [2, 1, 1], output
