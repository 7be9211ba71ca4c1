"""The survey of a scripted server: on a host that is too slow, and in a zone."""

from types import SimpleNamespace

import pytest

from sundog.resource.parts.application.facts import PathRole, ServerFacts, ServerPath
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.application.survey import findings, schedule
from sundog.resource.parts.application.survey.files import PathTrace
from sundog.system.run import CommandFailed, run
from unit.scripted import host

MOUNTS = """\
rpool/ROOT/be - / zfs - no rw
tank/shop - /shop zfs - no rw
tank/shop/db1/ROOT/zbe - /shop/db1/root zfs - no rw
/shop/wal - /shop/db1/root/wal lofs - no rw
/export/fast - /shop/db1/root/shop lofs - no rw
tank/other - /shop/db1/root/delegated zfs - no rw,zone=db1
"""


class ScriptedServer:
    name = title = subject = "db"

    def __init__(self, shell, params):
        self.shell = shell
        self.params = params

    def read_facts(self, setup):
        if self.params.is_slow:
            raise CommandFailed(run(["/bin/sleep", "60"], timeout_s=0.01))
        return ServerFacts([ServerPath(self.params.data, PathRole.DATA)])


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(schedule, "time", clock)
    monkeypatch.setattr(schedule, "_latest", {})
    monkeypatch.setattr(findings, "trace_paths", lambda shell, paths: {one: PathTrace(True, [], one) for one in paths})
    return clock


def survey(data, zone="", is_slow=False):
    """Return the warning and the record."""
    here, _ = host(mount=(0, MOUNTS, ""), zoneadm=(0, "1:db1:running:/shop/db1::sparse:excl\n", ""))
    here.check_interval_s = 5.0
    here.surroundings = {"has_standbys": True, "storage": ["tank/shop"]}
    server = ScriptedServer(ServerShell(here, zone), SimpleNamespace(data=data, is_slow=is_slow))
    setup = SimpleNamespace(user=SimpleNamespace(uid=0))
    return schedule.update_survey(here, server, setup, 7, 15.0).warning, schedule.latest_record(server)


@pytest.mark.parametrize("data", ["/shop/pg", "/export/pg"])
def test_timeouts_change_no_finding_until_they_last(clock, data):
    assert survey(data, is_slow=True) == ("", {})
    clock.now += 500
    found = survey(data)
    for _ in range(2):
        clock.now += 400
        assert survey(data, is_slow=True) == found
    clock.now += 400
    assert "cannot be checked" in survey(data, is_slow=True)[0]
    clock.now += schedule.SURVEY_INTERVAL_S
    assert survey(data) == found


@pytest.mark.parametrize(
    "data, is_outside", [("/var/pg", False), ("/wal/pg", False), ("/shop/pg", True), ("/delegated/pg", True)]
)
def test_data_of_a_server_in_a_zone_is_located_through_the_mounts_of_that_zone(data, is_outside):
    warning, record = survey(data, "db1")
    assert f"has data in {data}," in warning if is_outside else not warning
    assert not record
