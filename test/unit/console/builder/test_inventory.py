"""The inventory lists what each host has, and never passes a failure off as an empty list."""

import pytest

from sundog.daemon.operations.inventory import combine_replies
from sundog.solaris.storage import encryption_keys
from sundog.support import _address_probes
from sundog.support.inventory import of_this_host
from sundog.system.run import CommandResult
from unit.scripted import repeat_columns

OUTPUTS = {
    "mount -p": "rpool/ROOT/be - / zfs - no rw\n",
    "zpool list": "rpool\tONLINE\t11\n",
    "zfs list": "rpool\tyes\ton\toff\t/rpool\nrpool/ROOT\tno\toff\toff\tlegacy\n",
    "zpool import": "   pool: shop\n     id: 22\n  state: ONLINE\n",
    "zoneadm list": "-:web:installed:/shop/web::sparse:shared\n-:db:configured:/d::lx:excl\n",
    "zonecfg -z": "create -b\n",
    "svcs -H": "online - svc:/system/cron:default\ndisabled - svc:/site/app:default\n",
}


def take(failing=""):
    def run(argv, *, timeout_s):
        command = f"{argv[0].rpartition('/')[2]} {argv[1]}"
        is_failing = command == failing
        output = OUTPUTS.get(command, "")
        if command == "zfs list":
            output = repeat_columns(argv, output)
        return CommandResult(tuple(argv), int(is_failing), output, "I/O error" * is_failing, False, 0.0)

    return of_this_host(["db"], run)


def test_a_host_lists_its_pools_zones_and_services():
    found = take()
    assert [(one["name"], one["guid"], one["is_root"], one["file_systems"]) for one in found["pools"]] == [
        ("rpool", "11", True, {"rpool": "/rpool"}),
        ("shop", "22", False, {}),
    ]
    assert {one["name"]: one["config"] for one in found["zones"]} == {"web": "create -b\n", "db": ""}
    assert found["services"] == {"svc:/site/app:default": "disabled"} and found["errors"] == {}


@pytest.mark.parametrize(
    "listing, is_held",
    [
        ("  state: ONLINE\n", False),
        ("  state: UNAVAIL\n status: The pool is currently imported by another system.\n", True),
        ("  state: ONLINE\n status: The pool was last accessed by another system.\n", True),
    ],
)
def test_a_pool_that_another_host_has_not_exported_is_marked(monkeypatch, listing, is_held):
    monkeypatch.setitem(OUTPUTS, "zpool import", f"   pool: shop\n     id: 22\n{listing}")
    assert [(one["state"], one["is_held"]) for one in take()["pools"]] == [("ONLINE", False), ("ONLINE", is_held)]


@pytest.mark.parametrize(
    "answers, check",
    [({"ping", 80}, "ping"), ({80, "zlogin"}, "tcp:80"), ({"zlogin"}, "ping-inside"), (set(), "")],
)
def test_the_address_of_a_running_zone_is_probed_until_something_answers(monkeypatch, answers, check):
    def run(argv, *, timeout_s):
        return CommandResult(tuple(argv), int(argv[0].rpartition("/")[2] not in answers), "", "", False, 0.0)

    monkeypatch.setattr(_address_probes, "_is_listening", lambda address, port: port in answers)
    config = "create -b\nadd net\nset allowed-address=192.0.2.5/24\nend\n"
    zones = [{"name": state, "state": state, "brand": "sparse", "config": config} for state in ("running", "installed")]
    _address_probes.add_address_checks(run, zones)
    assert [zone.get("address_checks") for zone in zones] == [{"192.0.2.5": check}, None]


def test_a_part_that_fails_has_an_error_and_leaves_the_others():
    found = take(failing="zpool import")
    assert list(found["errors"]) == ["pools"] and found["zones"]


def test_silent_and_failing_nodes_are_told_apart():
    reply = combine_replies(
        {
            "n1": {"ok": True, "nodes": {"n1": "listed"}, "missing": {}},
            "n2": {"ok": False, "error": "timed out", "unreachable": True},
            "n3": {"ok": False, "error": "offers no encrypted connection", "unreachable": False},
            "n5": {"ok": True, "nodes": {}, "missing": {"n5": {"code": "failed", "error": "too slow"}}},
        }
    )
    assert reply["nodes"] == {"n1": "listed"}
    codes = {node: reason["code"] for node, reason in reply["missing"].items()}
    assert codes == {"n2": "unreachable", "n3": "failed", "n5": "failed"}


def test_keys_that_a_start_cannot_or_must_load_are_listed(monkeypatch):
    keys = [
        encryption_keys.EncryptionKey(f"{status} {place}", status, place)
        for status in ("available", "unavailable")
        for place in ("prompt", "file:///key", "none")
    ]
    monkeypatch.setitem(OUTPUTS, "zpool get", "active\n")
    monkeypatch.setattr(encryption_keys, "list_keys", lambda run, pool: keys)
    pool = take()["pools"][0]
    assert (pool["prompt_keys"], pool["unloaded_keys"]) == (["available prompt"], ["unavailable file:///key"])


def test_a_received_backup_is_not_taken_for_the_dataset_that_is_mounted_at_its_mount_point(monkeypatch):
    rows = "t\tyes\ton\toff\t/t\nt/copy\tno\ton\toff\t/zones/web\nt/new\tno\ton\toff\t/t/new\n"
    monkeypatch.setitem(OUTPUTS, "zpool list", "t\tONLINE\t11\n")
    monkeypatch.setitem(OUTPUTS, "zfs list", rows)
    monkeypatch.setitem(OUTPUTS, "mount -p", "t - /t zfs - no rw\nshop/web - /zones/web zfs - no rw\n")
    pool = take()["pools"][0]
    assert (pool["file_systems"], pool["unmounted"]) == ({"t": "/t", "t/new": "/t/new"}, ["t/copy", "t/new"])


def test_mounts_that_an_import_would_not_repeat_are_listed(monkeypatch):
    systems = {"t": "on\toff\t/t", "t/a": "on\toff\tlegacy", "t/b": "noauto\toff\t/t/b", "t/b/c": "on\toff\t/t/b/c"}
    monkeypatch.setitem(OUTPUTS, "zpool list", "t\tONLINE\t11\n")
    monkeypatch.setitem(OUTPUTS, "zfs list", "".join(f"{name}\tyes\t{rest}\n" for name, rest in systems.items()))
    monkeypatch.setitem(OUTPUTS, "mount -p", "".join(f"{name} - /{name} zfs - no rw\n" for name in systems))
    assert take()["pools"][0]["manual_mounts"] == {"t/a": "/t/a", "t/b": "/t/b", "t/b/c": "/t/b/c"}
