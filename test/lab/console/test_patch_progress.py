"""The overview shows the progress of a patch run, and the way back after its failure."""

import time
from dataclasses import replace

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at
from lab.console.troubles import record_apart
from lab.console.window import open_window
from sundog.core.ledger import _patch_run
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.status._patch_progress import describe_run
from unit.console.console_server import serve

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("state", "label", "text"),
    [("running", "rebooting", "rebooting n3"), ("failed", "failed", "boot n3 from omnios-4 in its boot loader")],
)
def test_overview_shows_the_step_of_each_node(browser, tmp_path, state, label, text):
    now = int(time.time())
    nodes = ("n2", "n3", "n1")
    run = _patch_run.PatchRun(9, "ann", now, 1800, (), nodes, ("omnios-4",) * 3, True, "n3", _patch_run.REBOOT, now)
    replies = record_apart("healthy", tmp_path)
    status = {**replies["status"]["status"], "patch": describe_run(Ledger(), replace(run, state=state))}
    with fake_coordinator_at(tmp_path / "control", status) as coordinator:
        coordinator.answers = {**replies, "status": {"ok": True, "status": status}}
        with (
            serve({"shop": [coordinator.server_address]}, tmp_path) as console,
            open_window(browser, console) as window,
        ):
            window.go("cluster/shop/overview")
            card = window.main.locator(".card", has_text="Previous boot environment")
            expect(card.locator("tbody .state")).to_have_text(["patched", label, "waiting"])
            expect(card.locator(".banner")).to_contain_text(text)
            assert window.findings() == []
