"""A health check that fails during a suspension opens no incident, unless the failure outlasts the suspension."""

import time
from dataclasses import replace
from pathlib import Path

import pytest

from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.maintenance import CLUSTER, MaintenanceRecord, record_key
from sundog.incident import render
from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
from sundog.journal.writer import make_entry
from unit.components import make_history_recorder


class Owner:
    """An owner whose coordinator has started with these suspensions in its ledger."""

    def __init__(self, folder: Path, *suspended: str) -> None:
        self.folder = str(folder)
        self.ledger = Ledger(
            groups={"web": GroupEntry("online", "n2", 1)},
            maintenance=dict.fromkeys(suspended, MaintenanceRecord("patches", "root", 0)),
        )
        self.chronicle = make_history_recorder("n2", self.folder, lambda *_: None, lambda: self.ledger)

    def says(self, code: str, text: str) -> None:
        self.chronicle.record_journal_entry(make_entry(code, "warning", text, "web", "n2"))

    def finds_ill(self, reason: str = "it is halted") -> None:
        self.says("RESOURCE-ILL", f"zone of group web is ill on n2: {reason}")

    def learns(self, *resumed: str, state: str = "online") -> None:
        before = self.ledger
        self.ledger = replace(
            before,
            groups={"web": GroupEntry(state, "n2", 1)},
            maintenance={name: one for name, one in before.maintenance.items() if name not in resumed},
        )
        self.chronicle.record_ledger_change(before, self.ledger, True, {}, lambda node: 0.0, lambda entry: {})

    def ill(self) -> list[str]:
        return [
            render.render_headline(one)
            for one in build_incidents(read_history(self.folder), time.time(), warnings=True)
            if one.finding or any(line["code"] == "RESOURCE-ILL" for line in one.entries)
        ]


@pytest.mark.parametrize("suspended", [CLUSTER, record_key("web"), record_key("web.zone"), record_key("web.page")])
def test_failure_during_a_suspension_opens_no_incident(tmp_path: Path, suspended: str) -> None:
    owner = Owner(tmp_path, suspended)
    owner.finds_ill("monitor page: refused")
    owner.learns()
    assert owner.ill() == []


def test_recovery_within_the_suspension_opens_no_incident(tmp_path: Path) -> None:
    owner = Owner(tmp_path, record_key("web"))
    owner.finds_ill()
    owner.says("STARTED-AGAIN", "zone: SMF starts it again")
    owner.says("RESOURCE-WELL", "zone of group web serves again on n2")
    owner.learns(record_key("web"))
    assert owner.ill() == []


def test_unrelated_suspension_hides_no_failure(tmp_path: Path) -> None:
    owner = Owner(tmp_path, record_key("db"), record_key("web.ip"), record_key(node="n2"))
    owner.finds_ill()
    owner.says("STARTED-AGAIN", "zone: SMF starts it again")
    assert owner.ill() == [
        "resource zone of web failed on n2; web is unhealthy on n2",
        "zone of web on n2 warns: SMF starts it again",
    ]
