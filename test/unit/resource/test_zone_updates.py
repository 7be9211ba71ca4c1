"""The update of a zone by its host: the untrusted image, the download, the rollback, and older standbys."""

import json
import os
import time
from pathlib import Path

import pytest

from sundog.errors import SundogError
from sundog.resource.parts._zone import zone_requirements, zone_update
from sundog.solaris.zone import _package_data, root_datasets
from sundog.system.run import CommandResult
from unit.scripted import host

OLD = "0.5.11,5.11-151054.0:20260101T000000Z"
NEW = "0.5.11,5.11-151054.0:20260301T000000Z"
ROOT = "tank/web1/ROOT/zbe"
OLD_NAME = "before-pkg-update"


def write_catalog(root: Path, version: str, **metadata: object) -> None:
    entry = [{"metadata": {**metadata, "states": [0, 2, 7]}, "signature-sha-1": "2c02", "version": version}]
    (root / "var/pkg/state/installed").mkdir(parents=True, exist_ok=True)
    catalog = {"omnios": {"SUNWcsd": [{"version": "1"}], "SUNWcs": entry}}
    (root / "var/pkg/state/installed/catalog.base.C").write_text(json.dumps(catalog))


class Commands:
    """Succeeds with every command, except those that have the word `failing`."""

    def __init__(self, failing: str = "", taken_meanwhile: str = "") -> None:
        self.failing = failing
        self.taken_meanwhile = taken_meanwhile
        self.lines: "list[str]" = []
        self.snapshots = {f"{ROOT}@daily": 1}  # with the time of each, which is also its transaction group

    def __call__(self, argv, *, timeout_s, input=None):
        self.lines.append(" ".join(argv))
        if argv[1] == "create":
            os.mkdir(argv[2])
        if "update" in argv and self.taken_meanwhile:
            self.snapshots[self.taken_meanwhile] = 9000
        out = "" if self.failing in argv else self._run_zfs(argv[1], argv[-1])
        return CommandResult(tuple(argv), int(self.failing in argv), out, "the reason", False, 0.0)

    def _run_zfs(self, action: str, operand: str) -> str:
        if action == "snapshot":
            self.snapshots[operand] = 5000
        if action == "destroy":
            self.snapshots.pop(operand, None)
        names = [name for name in self.snapshots if name.startswith((f"{operand}@", f"{operand}#", f"{operand}/"))]
        if action == "get":
            keys = ("createtxg", "creation")
            return "".join(f"{name}\t{key}\t{self.snapshots[name]}\n" for name in names for key in keys)
        return "\n".join(names) if action == "list" else ""

    def having(self, word: str) -> "list[str]":
        return [line for line in self.lines if word in line]


@pytest.fixture
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(_package_data, "HOST_ROOT", str(tmp_path / "host"))
    monkeypatch.setattr(zone_update, "DOWNLOADS_DIR", str(tmp_path / "downloads"))
    monkeypatch.setattr(root_datasets, "find_datasets", lambda run, path: ("tank/web1", "tank/web1/ROOT/zbe"))
    write_catalog(tmp_path / "host", NEW)
    write_catalog(tmp_path / "web1/root", OLD)
    (tmp_path / "web1/root/var/pkg/publisher").mkdir()
    return tmp_path / "web1"


def restart(path: Path, run: Commands) -> None:
    assert zone_update.download(Commands(), "web1", str(path))
    zone_update.apply_download(run, "web1", str(path))


def test_pkg_never_gets_the_image_of_a_running_zone(path: Path) -> None:
    run = Commands()
    assert zone_update.download(run, "web1", str(path))
    assert run.having(f"pkg:/SUNWcs@{NEW}") and not run.having(str(path))


def test_the_versions_are_read_if_a_publisher_has_several_origins(path: Path) -> None:
    """An entry then lists the origins that have the package (pkg5, publisher.py, __rebuild_catalog)."""
    write_catalog(path / "root", OLD, sources=["https://[2001:db8::1]/core/"])
    assert _package_data.read_core_versions(str(path / "root")) == {"SUNWcs": OLD}


def test_a_damaged_catalog_does_not_hold_up_the_coordinator(path: Path) -> None:
    """No other thread runs during the search of a regular expression."""
    (path / "root/var/pkg/state/installed/catalog.base.C").write_text('"SUNWcs":[{' * 100_000)
    began = time.process_time()
    assert _package_data.read_core_versions(str(path / "root")) == {}
    assert time.process_time() - began < 0.2


def test_the_copy_of_the_package_data_has_no_link_and_no_fifo(path: Path) -> None:
    data = path / "root/var/pkg"
    (data / "directory").symlink_to(path.parent / "host")
    (data / "secret").symlink_to(path.parent / "host/var/pkg/state/installed/catalog.base.C")
    os.mkfifo(data / "fifo")
    (data / "publisher/omnios/pkg/file").mkdir(parents=True)
    _package_data.copy_package_data(str(path / "root"), str(path / "copy"))
    assert sorted(os.listdir(path / "copy/var/pkg")) == ["publisher", "state"]
    assert (path / "copy/var/pkg/publisher/omnios/pkg/file").is_dir()


def test_only_the_zones_own_files_and_directories_are_opened(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Opening a device may already have an effect. A FIFO stands for one."""
    catalog = path / "root/var/pkg/state/installed/catalog.base.C"
    catalog.unlink()
    os.mkfifo(catalog)
    (path / "root/var/pkg/directory").symlink_to(path.parent / "host")
    opened = set()
    real_open = os.open

    def record(*args, **options):
        fd = real_open(*args, **options)
        opened.add(os.fstat(fd).st_ino)
        return fd

    monkeypatch.setattr(os, "open", record)
    monkeypatch.setattr(os, "fwalk", None)  # it opens the target of a link before it rejects it
    assert _package_data.read_core_versions(str(path / "root")) == {}
    assert opened and catalog.stat().st_ino not in opened
    _package_data.copy_package_data(str(path / "root"), str(path / "copy"))
    assert not opened & {catalog.stat().st_ino, (path.parent / "host").stat().st_ino}


def test_a_link_in_place_of_the_package_data_is_not_followed(path: Path) -> None:
    (path / "root/var").rename(path / "root/moved")
    (path / "root/var").symlink_to(path.parent / "host/var")
    assert _package_data.read_core_versions(str(path / "root")) == {}
    with pytest.raises(SundogError):
        zone_update.download(Commands(), "web1", str(path))


def test_the_copy_is_limited(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_package_data, "MAX_COPY_BYTES", 10)
    with pytest.raises(SundogError):
        zone_update.download(Commands(), "web1", str(path))
    assert not os.listdir(zone_update.DOWNLOADS_DIR)


@pytest.mark.parametrize("link", ["etc", "var/pkg/publisher/omnios"])
def test_a_zone_with_a_link_to_the_host_is_not_updated(path: Path, link: str) -> None:
    (path / "root" / link).symlink_to(path.parent / "host")
    run = Commands()
    restart(path, run)
    assert not run.lines
    with pytest.raises(SundogError, match=link):
        zone_update.finish("web1")


def test_a_start_runs_no_command_without_a_recent_download(path: Path) -> None:
    with pytest.raises(SundogError):
        zone_update.download(Commands("refresh"), "web1", str(path))
    run = Commands()
    zone_update.undo_unfinished(run, str(path))
    zone_update.apply_download(run, "web1", str(path))
    zone_update.download(Commands(), "web1", str(path))
    os.utime(f"{zone_update.DOWNLOADS_DIR}/web1/ready", (0, 0))
    zone_update.apply_download(run, "web1", str(path))
    assert not run.lines
    with pytest.raises(SundogError):
        zone_update.finish("web1")


def test_a_failed_update_is_rolled_back_and_not_repeated(path: Path) -> None:
    run = Commands("update")
    restart(path, run)
    zone_update.undo_unfinished(run, str(path))
    zone_update.apply_download(run, "web1", str(path))
    assert len(run.having(" update ")) == 1
    snapshot = run.having("zfs snapshot")[0].split()[-1]
    assert run.having("zfs rollback") == [f"/usr/sbin/zfs rollback {snapshot}"]
    with pytest.raises(SundogError, match="the reason"):
        zone_update.finish("web1")


@pytest.mark.parametrize("failing", ["", "snapshot", "destroy"])
def test_no_later_start_returns_to_a_snapshot_that_remains(path: Path, failing: str) -> None:
    run = Commands(failing)
    restart(path, run)
    zone_update.undo_unfinished(run, str(path))
    assert not run.having("rollback")
    assert bool(run.having(" update ")) == (failing != "snapshot")


@pytest.mark.parametrize("failing", ["", "update"])
def test_the_operators_snapshots_are_left_alone(path: Path, failing: str) -> None:
    run = Commands(failing)
    kept = {f"{ROOT}@{OLD_NAME}": 2, f"{ROOT}-1@{OLD_NAME}": 2}
    run.snapshots = dict(kept)
    restart(path, run)
    assert run.snapshots == kept and not run.having(OLD_NAME)


@pytest.mark.parametrize("later", [f"{ROOT}@hourly", f"{ROOT}#backup"])
def test_a_later_snapshot_of_the_operator_is_kept_and_named(path: Path, later: str) -> None:
    run = Commands("update", later)
    restart(path, run)
    assert not run.having("zfs rollback") and not run.having("zfs destroy")
    with pytest.raises(SundogError, match=later):
        zone_update.finish("web1")


def test_a_later_round_of_a_replica_gives_way(path: Path) -> None:
    run = Commands("update", f"{ROOT}@sundog-0123456789abcdef")
    restart(path, run)
    assert run.having("zfs rollback") and list(run.snapshots) == [f"{ROOT}@daily"]


def interrupt_update_of_050(path: Path, snapshot_time: int) -> Commands:
    (path / "sundog-update").touch()
    os.utime(path / "sundog-update", (5001, 5001))
    run = Commands()
    run.snapshots = {f"{root}@{OLD_NAME}": snapshot_time for root in (ROOT, f"{ROOT}-1")}
    return run


@pytest.mark.parametrize("snapshot_time, actions", [(5000, ["rollback", "destroy"]), (2, []), (5002, [])])
def test_a_marker_of_050_stands_only_for_the_snapshot_just_before_it(path: Path, snapshot_time, actions) -> None:
    run = interrupt_update_of_050(path, snapshot_time)
    zone_update.undo_unfinished(run, str(path))
    assert run.having("@") == [f"/usr/sbin/zfs {action} {ROOT}@{OLD_NAME}" for action in actions]
    assert os.listdir(path) == ["root"]


def test_a_zone_that_has_booted_since_an_interrupted_update_is_not_rolled_back(path: Path) -> None:
    run = interrupt_update_of_050(path, 5000)
    (path / "root/var/adm").mkdir()
    (path / "root/var/adm/utmpx").touch()
    zone_update.undo_unfinished(run, str(path))
    assert run.having("destroy") and not run.having("rollback")


@pytest.mark.parametrize(
    "release, on_host, expected",
    [
        ("r151054", NEW, []),
        ("r151054", OLD, ["last resort"]),
        ("r151052", "0.5.11,5.11-151052.0:20260401T000000Z", ["not ready"]),
        ("r151056", "0.5.11,5.11-151056.0:20260201T000000Z", ["warning"]),
    ],
)
def test_a_standby_compares_its_packages_with_the_zones(path: Path, release: str, on_host: str, expected) -> None:
    write_catalog(path.parent / "host", on_host)
    standby, _ = host(uname=(0, f"omnios-{release}-1a\n", ""))
    known = {"zone web1": f"omnios-r151054-2b SUNWcs@{NEW}"}
    kinds = {(False, False): "not ready", (True, False): "last resort", (False, True): "warning"}
    problems = zone_requirements.requirement_problems(standby, "web1", known, "create -b\n")
    assert [(one.code, kinds[one.is_doubtful, one.is_latent]) for one in problems] == [
        ("installation-differs", kind) for kind in expected
    ]
