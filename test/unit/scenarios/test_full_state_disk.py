"""A failover is reported although no survivor can write its history, and a history that has lost it says so."""

import asyncio
import errno
import os

import pytest

from sundog.daemon._history import history_index
from sundog.journal.writer import JournalWriter
from unit.scenarios.test_outage_alerts import await_mail, run_with_alerts

pytestmark = pytest.mark.slow


@pytest.fixture
def refused(monkeypatch):
    """The directories in which the journals and the history cannot be written."""
    folders = []

    def guard(function, find_path):
        def guarded(*arguments, **keywords):
            if find_path(*arguments).startswith(tuple(folders)):
                raise OSError(errno.EROFS, os.strerror(errno.EROFS))
            return function(*arguments, **keywords)

        return guarded

    monkeypatch.setattr(JournalWriter, "_write", guard(JournalWriter._write, lambda writer, _: writer.path))
    monkeypatch.setattr(history_index, "write_atomically", guard(history_index.write_atomically, lambda *one: one[0]))
    appending = guard(open, lambda path, mode: path if mode == "ab" else "")
    monkeypatch.setattr(history_index, "open", appending, raising=False)
    return folders


async def list_incidents(machine):
    return await machine.ask(op="incidents", lines=10)


async def assert_failover_is_listed(machine):
    reply = await list_incidents(machine)
    assert (reply["skipped"], reply["incomplete_since"]) == ([], None)
    assert reply["incidents"][0]["groups"][0]["node"] == machine.name
    assert (await machine.ask(op="availability"))["groups"][0]["failovers"] == 1


def test_the_failover_is_reported_and_is_stored_when_the_disk_works_again(tmp_path, refused):
    async def scene(service, mailbox):
        (survivor,) = service.standbys
        refused.append(survivor.paths.var)
        service.cut_power(service.owner)
        assert f"db failed over to {survivor.name}" in (await await_mail(service.cluster)).subject
        await assert_failover_is_listed(survivor)
        survivor.kill()
        await asyncio.sleep(10)
        await assert_failover_is_listed(survivor)
        refused.clear()
        await asyncio.sleep(70)
        assert not os.path.exists(os.path.join(survivor.paths.run, "private", "history"))
        await assert_failover_is_listed(survivor)

    run_with_alerts(tmp_path, "witness", scene)


def test_the_history_is_incomplete_if_the_memory_is_full_too_or_the_survivor_reboots(tmp_path, refused):
    async def assert_incomplete(machine):
        for reply in (await list_incidents(machine), await machine.ask(op="availability")):
            assert reply["incomplete_since"] and "the history is incomplete since" in reply["skipped"][0]
        assert (await machine.ask(op="timeline", group="db"))["skipped"] == reply["skipped"]

    async def scene(service, mailbox):
        (survivor,) = service.standbys
        refused.extend([survivor.paths.var, survivor.paths.run])
        service.cut_power(service.owner)
        await asyncio.sleep(25)
        await assert_incomplete(survivor)
        service.cut_power(survivor)
        refused.clear()
        survivor.boot()
        await service.cluster.until(service.find_server, 200)
        await asyncio.sleep(2)
        await assert_incomplete(survivor)

    run_with_alerts(tmp_path, "witness", scene)


def test_the_alert_of_a_lost_incident_stays_open_until_its_node_is_back(tmp_path, refused):
    async def scene(service, mailbox):
        lost = service.owner
        (survivor,) = service.standbys
        refused.append(survivor.paths.var)
        service.cut_power(lost)
        key = (await await_mail(service.cluster)).key
        await asyncio.sleep(5)
        service.cut_power(survivor)
        refused.clear()
        survivor.boot()

        def is_resolved():
            return any(one.message.key == key and one.message.resolved for one in mailbox)

        await service.cluster.until(service.find_server, 200)
        await asyncio.sleep(30)
        assert not is_resolved()
        lost.boot()
        await service.cluster.until(is_resolved, 200)

    run_with_alerts(tmp_path, "witness", scene)
