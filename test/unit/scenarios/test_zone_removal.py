"""`zone remove` takes no zone that it does not name, and leaves the pool imported."""

import pytest

from unit.scenarios.test_application_states import build_pool
from virtual.containment.estate import play
from virtual.host_operations import InMemoryHost
from virtual.resources import ZoneWithoutFile

pytestmark = pytest.mark.slow


def test_the_pool_goes_back_to_its_host_with_the_last_zone(tmp_path, monkeypatch):
    returned = []
    monkeypatch.setattr("sundog.resource.zone.Params", ZoneWithoutFile)  # for the command, which reads the file too

    def hand_back(host, old, new, group, names, is_owner, boots):
        returned.extend((host.machine.name, name) for name in names if is_owner)
        return []

    monkeypatch.setattr(InMemoryHost, "hand_back", hand_back)
    monkeypatch.setattr("sundog.cli.local._zone_remains.describe_deletion", lambda old, group, zone, *rest: [zone.name])

    async def scene(estate):
        n1, n2 = estate.cluster.machines
        ran = await n2.sundog("zone", "remove", "www", "db", "--yes")
        assert ran.status == 0 and "pool tank stays imported" in ran.out + ran.err, ran
        assert (await n2.status())["groups"] == {}
        assert [name for name in ("tank", "www", "db") if n1.resource("hosting", name).is_active] == ["tank"]
        assert returned == [("n1", "tank")]

    play(tmp_path, build_pool(("www", "db")), scene)
