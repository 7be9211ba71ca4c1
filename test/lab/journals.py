"""Adds the journals of a lab's hosts to the report of a failed test. test/conftest.py registers this pytest plugin."""

import contextlib
import json
from collections.abc import Generator

import pytest

from sunlab.lab import Lab

JOURNAL = "/var/sundog/journal"
LAST_ENTRIES = 80


def format_entry(line: str) -> str:
    try:
        entry = json.loads(line)
        return f"{entry['time']} {entry['code']} {entry['text']}"
    except (ValueError, KeyError, TypeError):
        return line


def read_journals(lab: Lab) -> dict[str, str]:
    """Return the end of each host's journal, by title. No command is run, because the host may be off or frozen."""
    journals = {}
    for node in lab.spec.nodes:
        with contextlib.suppress(OSError):
            lines = lab.path(node, JOURNAL).read_text(errors="replace").splitlines()[-LAST_ENTRIES:]
            journals[f"journal of {node} in lab {lab.spec.lab}"] = "\n".join(map(format_entry, lines))
    return journals


class JournalReporter:
    """Follows the labs of this process. A `with` block removes its lab before pytest sees the failure."""

    def __init__(self) -> None:
        self.running: dict[str, Lab] = {}
        self.journals: dict[str, str] = {}

    def pytest_configure(self, config: pytest.Config) -> None:
        open_lab = Lab.__init__
        remove_lab = Lab.down

        def open_and_follow(lab: Lab, name: str) -> None:
            open_lab(lab, name)
            self.running[name] = lab

        def read_and_remove(lab: Lab) -> None:
            self.running.pop(lab.spec.lab, None)
            try:
                self.journals.update(read_journals(lab))
            finally:
                remove_lab(lab)

        patch = pytest.MonkeyPatch()
        patch.setattr(Lab, "__init__", open_and_follow)
        patch.setattr(Lab, "down", read_and_remove)
        config.add_cleanup(patch.undo)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed:
            for lab in self.running.values():
                self.journals.update(read_journals(lab))
            report.sections.extend(self.journals.items())
        self.journals.clear()
        return report
