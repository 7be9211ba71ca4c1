"""Encrypted datasets are unlocked on both platforms, and one that stays locked never passes for healthy."""

from typing import Any

import pytest

from sundog.kinds import Condition
from sundog.replication import local_pool
from sundog.replication.zfs import _queries, dialect, invocation, solaris_encryption
from sundog.replication.zfs.command import CommandZfs
from sundog.replication.zfs.interface import ZfsError, ZfsFailure
from sundog.resource import dataset, zpool
from sundog.resource.parts._pool import pool_keys, zone_keys
from sundog.solaris.host import Host
from sundog.solaris.storage import encryption_keys
from sundog.system.run import CommandFailed, run
from unit.resource.test_pool_mount_check import NOTHING, PERMIT, POOL, SHARES, pool_answers, start_pool
from unit.resource.test_pool_mount_check import folders as folders
from unit.scripted import host

KEYS = "zfs list -H -r -t filesystem,volume -o name,keystatus"
SOLARIS_KEYS = f"{KEYS},zoned,keysource"
ILLUMOS_KEYS = f"{KEYS},keylocation,zoned"
STATUS = "zfs get -H -r -o name,value keystatus"
SOLARIS = {
    "zpool get -H -o value feature@encryption": (2, "", "bad property list: invalid property 'feature@encryption'\n"),
    ILLUMOS_KEYS: (2, "", "bad property list: invalid property 'keylocation'\n"),
    "zfs key": NOTHING,
    "uname": (0, "11.4.42.111.0\n", ""),
}
FILE = "raw,file:///etc/a.key"


def keys(*rows: str) -> tuple[int, str, str]:
    """Return a listing of Solaris for rows of the form NAME STATUS ZONED KEYSOURCE."""
    return 0, "tank\tnone\toff\tnone\n" + "".join("\t".join(row.split()) + "\n" for row in rows), ""


def family(parent: str, child: str) -> tuple[int, str, str]:
    return keys(f"tank/a {parent} off {FILE}", f"tank/a/b {child} off {FILE}")


def solaris(*listings: Any, **more: Any) -> tuple[Any, Any]:
    here, script = host()
    script.answers.update({**SOLARIS, SOLARIS_KEYS: list(listings), **more})
    return here, script


def list_loaded(script: Any) -> list[str]:
    return [line.removeprefix("zfs key -l -M -S ") for line in script.asked if line.startswith("zfs key")]


@pytest.mark.parametrize(("child", "loaded"), [("available", ["tank/a"]), ("unavailable", ["tank/a", "tank/a/b"])])
def test_solaris_loads_the_keys_whether_or_not_a_parent_unlocks_its_child(child: str, loaded: list[str]) -> None:
    locked = family("unavailable", "unavailable")
    here, script = solaris(locked, locked, family("available", child), family("available", "available"))
    assert zpool.load_encryption_keys(here, POOL)
    assert list_loaded(script) == loaded


def test_solaris_loads_nothing_if_the_import_has_done_so() -> None:
    here, script = solaris(family("available", "available"))
    assert not zpool.load_encryption_keys(here, POOL)
    assert list_loaded(script) == []


@pytest.mark.parametrize(("zoned", "then", "fails"), [("off", "un", True), ("off", "", False), ("on", "un", False)])
def test_a_refused_key_fails_unless_it_is_loaded_or_belongs_to_a_zone(zoned: str, then: str, fails: bool) -> None:
    listings = keys(f"tank/a unavailable {zoned} {FILE}"), keys(f"tank/a {then}available {zoned} {FILE}")
    here, _ = solaris(*listings, **{"zfs key": (1, "", "a message that Sundog does not know\n")})
    if fails:
        with pytest.raises(CommandFailed):
            encryption_keys.load_missing_keys(here.run, "tank")
    else:
        encryption_keys.load_missing_keys(here.run, "tank")


@pytest.mark.parametrize("top", ["tank", "tank/z"])
@pytest.mark.parametrize(("place", "loaded"), [("/etc/shadow", []), ("/etc/a.key", ["tank/z", "tank/z/volume"])])
def test_a_key_of_a_zone_is_loaded_only_from_a_location_of_the_host(top: str, place: str, loaded: list[str]) -> None:
    zoned = f"tank/z\tunavailable\tfile://{place}\ton\ntank/z/volume\tunavailable\tfile://{place}\t-\n"
    _, script = host(**{"zfs_load-key": (1, "", "Key load error: Incorrect key provided\n")})
    script.answers[f"{ILLUMOS_KEYS} tank"] = (0, f"tank/a\tavailable\tfile:///etc/a.key\toff\n{zoned}", "")
    script.answers[f"{ILLUMOS_KEYS} tank/z"] = (0, zoned, "")
    _, locked = encryption_keys.load_missing_keys(script, top)
    assert [line.split()[-1] for line in script.asked if line.startswith("zfs load-key")] == loaded
    assert len(locked) == 2


@pytest.mark.parametrize("place", ["prompt", "file:///etc/shadow"])
def test_a_replica_is_unlocked_without_the_keys_of_its_zone(monkeypatch: pytest.MonkeyPatch, place: str) -> None:
    rows = f"tank/a\tunavailable\ttank/a\tfile:///etc/a.key\toff\ntank/z\tunavailable\ttank/z\t{place}\ton\n"
    _, script = host(zfs_list=(0, rows, ""), **{"zfs_load-key": NOTHING})
    monkeypatch.setattr(_queries, "run", script)
    monkeypatch.setattr(invocation, "run", script)
    CommandZfs(dialect.parse_illumos_usage("\tload-key\n\tsend [-DnPpRvLecwhb]\n")).load_keys("tank")
    assert script.asked[1:] == ["zfs load-key -L file:///etc/a.key tank/a"]


def test_standbys_need_the_key_files_of_solaris_except_those_within_a_zone() -> None:
    listing = keys(f"tank/a available off {FILE}", "tank/z available on raw,file:///etc/passwd")
    here, _ = solaris(listing, mount=NOTHING, sh=(0, "no\n", ""))
    known = pool_keys.key_file_identities(here, "tank")
    assert known[pool_keys.identity_key("tank")] == "/etc/a.key"
    assert [problem.code for problem in pool_keys.key_file_problems("tank", known)] == ["key-unusable"]


def test_replica_on_solaris_does_not_start_with_a_key_that_needs_a_prompt(monkeypatch: pytest.MonkeyPatch) -> None:
    _, script = solaris(keys("tank/a unavailable off passphrase,prompt"))
    monkeypatch.setattr(solaris_encryption, "run", script)
    with pytest.raises(ZfsError) as refused:
        solaris_encryption.load_keys("tank/a")
    assert refused.value.failure is ZfsFailure.KEY and list_loaded(script) == []


def test_other_data_in_the_pool_of_a_replica_is_unlocked_and_mounted() -> None:
    statuses = [(0, "tank/a\tunavailable\n", ""), (0, "tank/a\tavailable\n", "")]
    answers = {**pool_answers("tank yes", "tank/a no"), STATUS: statuses, SHARES: NOTHING, "zfs mount": NOTHING}
    _, script = solaris(family("unavailable", "unavailable"), family("available", "available"), **answers)
    local_pool.mount_unreplicated("tank", ["tank/shop"], script)
    assert list_loaded(script) == ["tank/a"] and "zfs mount tank/a" in script.asked


def test_illumos_unlocks_only_the_ancestors_of_a_replica_because_its_boot_loads_no_keys() -> None:
    _, script = host(uname=(0, "omnios-r151054-1f2e3d\n", ""), **{"zfs_load-key": NOTHING})
    listing = (0, "tank/a\tunavailable\tfile:///etc/a.key\toff\n", "")
    script.answers.update(pool_answers("tank yes", "tank/a no"))
    script.answers.update({STATUS: (0, "tank/a\tunavailable\n", ""), ILLUMOS_KEYS: listing})
    local_pool.mount_unreplicated("tank", ["tank/shop"], script)
    assert "zfs load-key tank/a" not in script.asked
    local_pool.mount_ancestors("tank/a/shop", script)
    assert "zfs load-key tank/a" in script.asked


@pytest.mark.parametrize("later", ["tank/a yes", "tank/a no noauto"])
def test_pool_is_unavailable_while_a_dataset_stays_locked(later: str) -> None:
    here, script = start_pool("tank yes", "tank/a no", **{STATUS: (0, "tank/a\tunavailable\n", "")})
    for _ in range(2):
        state = zpool.probe(here, POOL)
        assert state.condition is Condition.ONLINE and "tank/a" in state.warning
        assert state.unavailable is not None and state.unavailable.code == "not-ready"
    script.answers.update(pool_answers("tank yes", later))
    state = zpool.probe(here, POOL)
    assert state.warning == "" and state.unavailable is None


@pytest.mark.parametrize("root", ["tank no", "tank no off"])
@pytest.mark.parametrize("checks_before", [0, 1])
def test_pool_does_not_fail_between_the_entry_of_its_key_and_the_mount(root: str, checks_before: int) -> None:
    here, script = start_pool(root, "tank/a no", **{STATUS: (0, "tank\tunavailable\ntank/a\tunavailable\n", "")})
    for _ in range(checks_before):
        zpool.probe(here, POOL)
    script.answers[STATUS] = (0, "tank\tavailable\ntank/a\tavailable\n", "")
    for _ in range(2):
        state = zpool.probe(here, POOL)
        assert state.condition is Condition.ONLINE and "tank/a" in state.warning
    script.answers.update(pool_answers("tank yes", "tank/a yes"))
    assert zpool.probe(here, POOL).warning == ""
    script.answers.update(pool_answers("tank no", "tank/a no"))
    assert zpool.probe(here, POOL).condition is Condition.FAILED


@pytest.mark.parametrize("checks_before", [0, 1])
def test_pool_stays_unavailable_from_the_entry_of_its_key_until_the_last_mount(checks_before: int) -> None:
    """The export of a restart would unload the key."""
    here, script = start_pool("tank no", "tank/a no", **{STATUS: (0, "tank\tunavailable\n", "")})
    for _ in range(checks_before):
        zpool.probe(here, POOL)
    script.answers[STATUS] = (0, "tank\tavailable\n", "")
    for top in ("tank no", "tank no", "tank yes"):
        script.answers.update(pool_answers(top, "tank/a no"))
        state = zpool.probe(here, POOL)
        assert state.condition is Condition.ONLINE and state.unavailable is not None
    script.answers.update(pool_answers("tank yes", "tank/a yes"))
    assert zpool.probe(here, POOL).unavailable is None
    script.answers.update(pool_answers("tank no", "tank/a no"))
    assert zpool.probe(here, POOL).condition is Condition.FAILED


@pytest.mark.parametrize("copy", ["tank/shop", "tank/shop.sundog/kept-1"])
def test_shared_pool_starts_without_the_keys_of_a_replica(copy: str) -> None:
    """Kept data still has the key that it had before a change of the key."""
    answers = {**pool_answers("tank yes"), SHARES: NOTHING, "zfs key": (1, "", "incorrect key\n")}
    here, script = solaris(keys(f"{copy} unavailable off {FILE}"), **answers)
    zpool.verify_and_mount(here, POOL, PERMIT._replace(shared_replicas=("tank/shop",)))
    assert list_loaded(script) == []


def test_dataset_is_unavailable_until_a_locked_descendant_is_mounted(tmp_path: Any) -> None:
    top = f"tank/a yes noauto off {tmp_path}"
    params = dataset.Params(dataset.DatasetName("tank/a"))
    here, script = host(zfs_get=(0, f"canmount\tnoauto\nmountpoint\t{tmp_path}\n", ""), df=NOTHING)
    script.answers.update(
        {**pool_answers(top, "tank/a/b no"), SHARES: NOTHING, STATUS: (0, "tank/a/b\tunavailable\n", "")}
    )
    dataset.start(here, params, PERMIT)
    for status in ("unavailable", "available"):
        script.answers[STATUS] = (0, f"tank/a/b\t{status}\n", "")
        state = dataset.probe(here, params)
        assert "tank/a/b" in state.warning and state.unavailable is not None
    script.answers.update(pool_answers(top, "tank/a/b yes"))
    state = dataset.probe(here, params)
    assert state.warning == "" and state.unavailable is None


@pytest.mark.parametrize(("failure", "loaded"), [(ZfsFailure.OTHER, ["tank/a"]), (ZfsFailure.NO_SPACE, [])])
def test_a_receive_or_rollback_that_may_lack_its_key_gets_it_for_the_next_attempt(
    monkeypatch: pytest.MonkeyPatch, failure: ZfsFailure, loaded: list[str]
) -> None:
    locked = family("unavailable", "unavailable")
    _, script = solaris(locked, locked, family("available", "available"))
    monkeypatch.setattr(solaris_encryption, "run", script)
    assert solaris_encryption.unlock_after(ZfsError(failure, "receive", "tank/a/b@1"), "tank/a/b") is bool(loaded)
    assert list_loaded(script) == loaded


@pytest.mark.parametrize("exists", [True, False])
def test_a_wrong_key_file_is_not_reported_as_missing(tmp_path: Any, exists: bool) -> None:
    path = tmp_path / "a.key"
    if exists:
        path.write_bytes(bytes(16))
    here, _ = solaris(keys(f"tank/a unavailable off raw,file://{path}"), **{"zfs key": (1, "", "refused\n")})
    with pytest.raises(CommandFailed) as failed:
        encryption_keys.load_missing_keys(here.run, "tank")
    assert failed.value.remedy.startswith(f"check that {path} on this host" if exists else "this host needs the key")


@pytest.mark.parametrize(("source", "advice"), [("passphrase,prompt", "keep it in a file"), (FILE, "the same key")])
def test_advice_for_a_failed_receive_depends_on_the_keysource(source: str, advice: str) -> None:
    error = ZfsError(ZfsFailure.OTHER, "receive", "tank/a@1")
    assert advice in solaris_encryption.find_remedy(error, {"keysource": source})


@pytest.mark.parametrize("top", ["tank", "tank/z"])
@pytest.mark.parametrize(("file", "is_warned"), [("only-zone", True), ("shared", False), ("in-zone", False)])
def test_owner_warns_of_a_key_file_that_the_next_start_leaves_to_a_zone(
    tmp_path: Any, top: str, file: str, is_warned: bool
) -> None:
    for name in ("only-zone", "shared"):
        (tmp_path / name).touch()
    zoned = f"tank/z\tavailable\tfile://{tmp_path}/{file}\ton\n"
    _, script = host(mount=NOTHING, zpool=(0, "active\n", ""))
    script.answers[f"{ILLUMOS_KEYS} tank"] = (0, f"tank/a\tavailable\tfile://{tmp_path}/shared\toff\n{zoned}", "")
    script.answers[f"{ILLUMOS_KEYS} tank/z"] = (0, zoned, "")
    here = Host(lambda argv, **options: (run if argv[0] == "/bin/sh" else script)(argv, **options))
    problems = zone_keys.find_problems(here.run, top, encryption_keys.list_keys(here.run, top))
    assert ["tank/z" in one.what for one in problems] == [True] * is_warned
