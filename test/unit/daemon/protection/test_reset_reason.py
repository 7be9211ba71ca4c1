"""The reason for a self-reset reaches the disk before the reset, and never postpones the end of a lease."""

import asyncio
import os
from types import SimpleNamespace

import pytest

from sundog.config.model import Protection
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.protection.reset_reason import FILE, ResetReasonRecorder
from sundog.failfast.server import FailfastState
from sundog.journal.writer import JournalWriter, read_last_entries
from unit.components import ignore

pytestmark = pytest.mark.timeout(60)


class DirectKeeper(DeadlineKeeper):
    """Passes its requests to a failfast without a socket."""

    def __init__(self, loop, failfast):
        self.loop = loop
        self.at = None
        self.inherited = None
        self.send = failfast.handle_request


class Host:
    """A host whose reset discards what was not synced."""

    def __init__(self, folder, loop):
        self.folder = folder
        self.loop = loop
        self.cluster = SimpleNamespace(single=False, timing=SimpleNamespace(timeout_s=0.1, beat_s=0.01))
        self.synced_sizes = {}
        self.deadlines_at_sync = []
        self.boot("first")

    def boot(self, boot_id):
        self.failfast = FailfastState(str(self.folder.parent / boot_id))
        self.keeper = DirectKeeper(self.loop, self.failfast)
        self.shutdown_at = None
        self.journal = JournalWriter(str(self.folder / "journal"), print)
        self.recorder = ResetReasonRecorder(self.journal, self.keeper, boot_id, lambda: self.cluster)
        self.task = self.loop.create_task(self.recorder.run(self.journal.add, lambda: self.shutdown_at))
        self.until(lambda: not self.has_reason())

    def has_reason(self):
        return (self.folder / FILE).exists()

    def fsync(self, fd):
        self.synced_sizes[os.fstat(fd).st_ino] = os.fstat(fd).st_size
        self.deadlines_at_sync.append(self.failfast.at)

    def until(self, claim):
        self.loop.run_until_complete(asyncio.sleep(0))
        while not claim():
            self.loop.run_until_complete(asyncio.sleep(0.005))

    def stop(self):
        self.task.cancel()
        self.until(self.task.done)
        self.journal.close()

    def reset(self, boot_id="second"):
        """Reset and boot the host, and return the journal's texts by their codes."""
        kept = {
            path: path.read_bytes()[: self.synced_sizes.get(path.stat().st_ino, 0)] for path in self.folder.iterdir()
        }
        self.stop()
        for path, data in kept.items():
            path.write_bytes(data)
        self.boot(boot_id)
        return {entry["code"]: entry["text"] for entry in read_last_entries(self.journal.path, 10)[0]}


@pytest.fixture
def host(tmp_path, monkeypatch):
    (tmp_path / "var").mkdir()
    made = Host(tmp_path / "var", asyncio.new_event_loop())
    monkeypatch.setattr(os, "fsync", made.fsync)
    yield made
    made.stop()
    made.loop.close()


@pytest.mark.parametrize("is_single, limit_s", [(True, 5.0), (False, 0.01)])
@pytest.mark.parametrize("code, group", [("HOST-RESET", ""), ("SELF-FENCING", "web")])
def test_failfast_is_armed_and_then_the_reason_is_saved(host, is_single, limit_s, code, group):
    host.cluster.single = is_single
    host.journal.add("NOTE", "notice", "the line before")
    host.journal.add(code, "error", "the reason", group)
    assert host.deadlines_at_sync[0] <= host.loop.time() + limit_s
    journal = host.reset()
    assert list(journal) == ["NOTE", code, "HOST-WAS-RESET"] and "the reason" in journal["HOST-WAS-RESET"]


def test_the_write_does_not_extend_the_lease(host):
    host.failfast.lease.set(1.0)
    host.journal.add("HOST-RESET", "error", "the reason")
    assert set(host.deadlines_at_sync) == {1.0}


def test_an_evicted_node_does_not_wait_for_its_disk(host):
    host.journal.add("SELF-FENCING", "error", "evicted")
    assert host.deadlines_at_sync == []


@pytest.mark.parametrize("probe, is_saved", [("processes", True), ("root_disk", False)])
def test_a_probe_saves_its_reason_first_unless_the_disk_has_failed(host, probe, is_saved):
    seen = []
    health = HostHealth(
        host.loop,
        Protection,
        "",
        host.journal.add,
        lambda: True,
        lambda: seen.append(host.has_reason()),
        lambda: None,
        arm_reset=ignore,
    )
    health._handle_result(probe, host.loop.time() - 1000, "broken")
    health.close()
    assert seen == [is_saved]


def test_a_lease_that_is_about_to_expire_is_saved(host):
    host.cluster.timing.beat_s = 100.0
    host.keeper.at = host.loop.time() + 100.0
    host.until(host.has_reason)
    assert "lease" in host.reset()["HOST-WAS-RESET"]


@pytest.mark.parametrize("is_finished", [False, True])
def test_a_shutdown_is_the_reason_only_if_it_does_not_finish(host, is_finished):
    host.shutdown_at = host.loop.time() + 1.0
    host.until(host.has_reason)
    if is_finished:
        host.shutdown_at = None
        host.until(lambda: not host.has_reason())
    assert ("HOST-WAS-RESET" in host.reset()) != is_finished


def test_a_coordinator_of_the_same_boot_reports_no_reset(host):
    host.journal.add("HOST-RESET", "error", "the reason")
    assert "HOST-WAS-RESET" not in host.reset("first")


def test_a_damaged_file_is_discarded(host):
    (host.folder / FILE).write_text("never synced")
    assert host.reset() == {}
