"""The coordinator delays a pool's method until the ledger has its current devices, and warns if it cannot
record them.
"""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from sundog.config.fields import PoolName
from sundog.config.model import Group, Resource
from sundog.core.ledger import formats
from sundog.core.ledger.device_tags import join_tags
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.daemon.groups.pool_device_tracking import PoolDeviceRecorder
from sundog.daemon.groups.state_machine import ACTIVATING, DEACTIVATING, GroupStateMachine
from sundog.resource import zpool
from sundog.solaris.storage import pool_disk_cache
from unit.resource.disk_labels import host, status, write_label
from virtual.process import run_in_virtual_time

A = 11
B = 22
DATA = Resource("data", "zpool", (), zpool.Params(PoolName("tank")))
FMRI = DATA.unit("db")
ENTRY = GroupEntry(
    "starting", "n1", 3, exclusive_resources=("pool tank",), devices={"pool tank": PoolDevices((join_tags((A, B)),))}
)
ONLY_A = status("c0t1d0 ONLINE 0", f"{B} UNAVAIL 0")


class Owner:
    def __init__(self, answer, ledger_format=formats.OLDEST, resources=(DATA,)):
        self.ledger = Ledger(groups={"db": ENTRY}, format=ledger_format)
        self.events = asyncio.Queue()
        self.codes = []
        here, self.script = host(zpool_status=answer)
        self.track = GroupStateMachine(Group("db", ("n1",), resources))
        execution = SimpleNamespace(active=lambda: ("db",), tracks={"db": self.track})
        self.watch = PoolDeviceRecorder(
            asyncio.get_running_loop(),
            here.run,
            execution,
            lambda: self.ledger,
            self.events.put_nowait,
            lambda code, *_: self.codes.append(code),
        )


@pytest.fixture(autouse=True)
def disks(tmp_path, monkeypatch):
    monkeypatch.setattr(pool_disk_cache, "RAW_DEVICES", str(tmp_path))
    write_label(tmp_path / "c0t1d0s0", A, (A, B))


def test_start_with_half_a_mirror_finishes_only_when_the_ledger_has_the_devices():
    async def scenario():
        owner = Owner(ONLY_A)
        owner.track._rest(ACTIVATING)
        method = asyncio.ensure_future(owner.watch.record_now("db", FMRI))
        event = await asyncio.wait_for(owner.events.get(), 60)
        assert (event.epoch, event.devices.current) == (3, (join_tags([A]),)) and event.devices.stale_since
        await asyncio.sleep(0.1)
        assert not method.done() and not owner.codes
        owner.ledger = owner.ledger.with_group("db", replace(ENTRY, devices={"pool tank": event.devices}))
        await method
        await owner.watch.record_now("db", FMRI)
        assert owner.codes == ["POOL-STALE"]

    run_in_virtual_time(scenario())


@pytest.mark.parametrize(
    ("phase", "pools_of_commands"), [(ACTIVATING, ["tank logs"]), (DEACTIVATING, ["tank", "logs"])]
)
def test_pools_share_a_check_when_they_start_but_not_when_they_stop(phase, pools_of_commands):
    logs = Resource("logs", "zpool", (), zpool.Params(PoolName("logs")))

    async def scenario():
        owner = Owner((0, "", ""), resources=(DATA, logs))
        owner.track._rest(phase)
        await asyncio.gather(*(owner.watch.record_now("db", one.unit("db")) for one in (DATA, logs)))
        assert owner.script.asked == [f"zpool status {pools}" for pools in pools_of_commands]
        await owner.watch.record_now("db", FMRI)
        assert owner.script.asked[len(pools_of_commands) :] == ["zpool status tank"]

    run_in_virtual_time(scenario())


@pytest.mark.parametrize("is_first_start", [True, False])
def test_the_first_start_of_a_pool_waits_for_its_first_record(is_first_start):
    async def scenario():
        owner = Owner(ONLY_A, formats.NEWEST)
        identities = {} if is_first_start else {"pool tank": "1"}
        owner.ledger = owner.ledger.with_group("db", replace(ENTRY, devices={}, identities=identities))
        await owner.watch.record_now("db", FMRI)
        assert owner.events.empty() != is_first_start

    run_in_virtual_time(scenario())


def test_failed_check_warns_and_delays_no_method():
    async def scenario():
        owner = Owner((-9, "", ""))
        await owner.watch.record_now("db", FMRI)
        assert owner.codes == ["POOL-UNRECORDED"] and owner.events.empty()

    run_in_virtual_time(scenario())


@pytest.mark.parametrize("fault", ["no room", "no answer"])
def test_a_pool_is_a_problem_in_health_until_its_devices_can_be_recorded(fault):
    async def scenario():
        owner = Owner(ONLY_A if fault == "no room" else [(-9, "", ""), ONLY_A], formats.NEWEST)
        sound = owner.ledger
        if fault == "no room":
            full = GroupEntry(devices={"pool big": PoolDevices((join_tags(range(4000)),))})
            owner.ledger = replace(sound, groups={"db": replace(ENTRY, devices={}), "big": full})
        await owner.watch.record_now("db", FMRI)
        (problem,) = owner.watch.list_problems("n1")
        assert (problem.id, problem.group, problem.severity) == ("pool-unrecorded/pool/tank@n1", "db", "warning")
        owner.ledger = sound
        await owner.watch.record_now("db", FMRI)
        assert not list(owner.watch.list_problems("n1"))

    run_in_virtual_time(scenario())


def test_an_unrecorded_pool_gets_a_record_when_its_start_has_detached_a_half(tmp_path, monkeypatch):
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", f"{tmp_path}.notes")
    write_label(tmp_path / "c0t1d0s0", A, ())
    pool_disk_cache.record_given_up("tank", ENTRY.epoch)
    plain = "  pool: tank\nconfig:\n\ttank ONLINE 0 0 0\n\t  c0t1d0 ONLINE 0 0 0\n"

    async def scenario():
        owner = Owner((0, plain, ""), formats.NEWEST)
        owner.ledger = owner.ledger.with_group("db", replace(ENTRY, devices={}, identities={"pool tank": "1"}))
        await owner.watch.record_now("db", FMRI)
        assert owner.events.get_nowait().devices == PoolDevices((join_tags([A]),), gave_up_in=ENTRY.epoch)

    run_in_virtual_time(scenario())
