"""What the removal of a drill ends and deletes, on a host whose commands are scripted."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from sundog.errors import SundogError
from sundog.replication import drill_site
from sundog.solaris.storage import fuser, mnttab
from sundog.solaris.zone import zones

SERVER = 100
SHELL = 200


@pytest.fixture
def host(tmp_path, monkeypatch):
    for name in ("MOUNTS", "MARKERS"):
        monkeypatch.setattr(drill_site, name, str(tmp_path / name))
    site = drill_site.DrillSite("tank/shop")
    mounts = [SimpleNamespace(place=site.directory, source=site.top)]
    host = SimpleNamespace(site=site, pids={SERVER, SHELL}, zones={}, stays_busy=False)

    def run(argv, timeout_s):
        if argv[0] == drill_site.UMOUNT:
            mounts.clear()
        return SimpleNamespace(ok=True, rc=0, timed_out=False, out=f" {SERVER} ?\n {SHELL} pts/1\n")

    def call_zfs(action, *_, **__):
        if action == "destroy" and host.stays_busy and host.pids:
            raise SundogError("dataset is busy")

    monkeypatch.setattr(drill_site, "run", run)
    monkeypatch.setattr(drill_site, "call_zfs", call_zfs)
    monkeypatch.setattr(drill_site, "kill_processes", host.pids.difference_update)
    monkeypatch.setattr(mnttab, "list_mounts", lambda _: mounts)
    monkeypatch.setattr(fuser, "find_processes", lambda _, own: [SimpleNamespace(pid=pid) for pid in host.pids if own])
    monkeypatch.setattr(zones, "list_zones", lambda _: host.zones)
    for name in ("ZONEADM", "ATTACH_LOGS"):
        monkeypatch.setattr(zones, name, str(tmp_path))
    return host


@pytest.mark.parametrize(("stays_busy", "left"), [(False, {SHELL}), (True, set())])
def test_operators_shell_is_killed_only_if_it_keeps_the_clone(host, stays_busy, left):
    host.stays_busy = stays_busy
    host.site.remove()
    assert host.pids == left


def test_only_the_attach_logs_of_the_copy_are_deleted(host, tmp_path):
    for name, path in {"web": "/tank/web", "drill-web": f"{host.site.directory}/tank/web"}.items():
        host.zones[name] = SimpleNamespace(path=path, state="running")
        (tmp_path / f"{name}.attach_log.Xa2").touch()
    host.site.remove()
    assert [path.name for path in tmp_path.glob("*_log.*")] == ["web.attach_log.Xa2"]


@pytest.mark.parametrize(
    ("state", "commands", "is_removed"),
    [
        ("configured", [], True),
        ("incomplete", [], True),
        ("unavailable", [], True),
        ("installed", ["halt"], True),
        ("running", ["halt"], False),
    ],
)
def test_a_zoneadmd_does_not_keep_a_halted_zone_from_being_removed(host, monkeypatch, state, commands, is_removed):
    asked = []

    def refuse(run, name, command, timeout_s):
        asked.append(command)
        raise zones.ZoneFailed("zoneadm has refused")

    monkeypatch.setattr(zones, "run_zoneadm", refuse)
    monkeypatch.setattr(zones, "has_zoneadmd", lambda name: True)
    monkeypatch.setattr(zones, "delete_config", lambda run, name: host.zones.pop(name))
    monkeypatch.setattr(zones, "list_zones", lambda _: dict(host.zones))
    monkeypatch.setattr(drill_site, "RETRY_DELAYS_S", ())
    host.zones["drill-web"] = SimpleNamespace(path=f"{host.site.directory}/tank/web", state=state)
    with nullcontext() if is_removed else pytest.raises(zones.ZoneFailed):
        host.site.remove()
    assert (asked, not host.zones) == (commands, is_removed)
