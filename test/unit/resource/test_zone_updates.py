"""The update of a zone by its host: the untrusted image, the download, the rollback, and older standbys."""

import itertools
import os
import time
from pathlib import Path

import pytest

from sundog.config.fields import ZoneName
from sundog.config.model import Group, Resource
from sundog.daemon.status._patch_progress import list_updatable
from sundog.errors import SundogError
from sundog.resource import zone
from sundog.resource.parts._zone import zone_next_start, zone_requirements, zone_update
from sundog.solaris.host import Host
from sundog.solaris.zone import _core_packages, _package_data, root_datasets
from sundog.system._untrusted import find_limits
from sundog.system.run import CommandResult
from unit.scripted import host

OLD = "0.5.11-151054.0:20260101T000000Z"
NEW = "0.5.11-151054.0:20260301T000000Z"
ROOT = "tank/web1/ROOT/zbe"
DATABASE = "var/pkg/state/catalog.db"
TIMES = itertools.count()
OLD_NAME = "before-pkg-update"


def install(root: Path, version: str) -> None:
    """The image has no file that anything but pkg understands, as in pkg's image format 5."""
    (root / "var/pkg/state").mkdir(parents=True, exist_ok=True)
    (root / DATABASE).write_text(version)
    (root / "var/pkg/modified").touch()
    os.utime(root / "var/pkg/modified", ns=(0, next(TIMES)))


def list_packages(root: Path) -> "tuple[int, str, str]":
    """Return what pkg5 answers for an image without the package `entire`."""
    if not (root / DATABASE).exists():
        return 1, "", f"pkg: No image rooted at '{root}'\n"
    version = (root / DATABASE).read_text()
    rows = "".join(f"{f'pkg://omnios/{name}@{version}':<76} i--\n" for name in ("SUNWcs", "system/library"))
    return 3, rows, "\npkg list: no packages matching the following patterns are installed:\n  pkg:/entire\n"


class Commands:
    """Succeeds with every command, except those that have the word `failing`."""

    def __init__(self, failing: str = "", taken_meanwhile: str = "") -> None:
        self.failing = failing
        self.taken_meanwhile = taken_meanwhile
        self.lines: list[str] = []
        self.snapshots = {f"{ROOT}@daily": 1}  # with the time of each, which is also its transaction group

    def __call__(self, argv, *, timeout_s, input=None):
        self.lines.append(" ".join(argv))
        if "pkg:/SUNWcs" in argv:
            host_root = Path(_core_packages.HOST_ROOT)
            root = {"-R": Path(argv[2]), "-S": host_root.parent / argv[2] / "root"}.get(argv[1], host_root)
            return CommandResult(tuple(argv), *list_packages(root), False, 0.0)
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
    monkeypatch.setattr(_core_packages, "HOST_ROOT", str(tmp_path / "host"))
    monkeypatch.setattr(zone_update, "DOWNLOADS_DIR", str(tmp_path / "downloads"))
    monkeypatch.setattr(root_datasets, "find_datasets", lambda run, path: ("tank/web1", "tank/web1/ROOT/zbe"))
    install(tmp_path / "host", NEW)
    install(tmp_path / "web1/root", OLD)
    (tmp_path / "web1/root/var/pkg/publisher").mkdir()
    return tmp_path / "web1"


def restart(path: Path, run: Commands) -> None:
    assert zone_update.download(Commands(), "web1", str(path))
    zone_update.apply_download(run, "web1", str(path))


def test_pkg_never_gets_the_image_of_a_running_zone(path: Path) -> None:
    run = Commands()
    assert zone_update.download(run, "web1", str(path))
    assert run.having(f"pkg:/SUNWcs@{NEW}") and not run.having(str(path))


@pytest.mark.parametrize("broken", ["host", "web1/root"])
def test_a_zone_is_not_updated_without_the_versions(path: Path, broken: str) -> None:
    run = Commands()
    assert zone_update.download(run, "web1", str(path))
    (path.parent / broken / DATABASE).unlink()
    (path.parent / broken / "var/pkg/modified").touch()
    run.lines.clear()
    zone_update.apply_download(run, "web1", str(path))
    with pytest.raises(SundogError, match="No image"):
        zone_update.finish("web1")
    with pytest.raises(SundogError, match="No image"):
        zone_update.download(run, "web1", str(path))
    assert not run.having(" update ")


def check_owner(path: Path, run: Commands) -> "list[str]":
    def run_with_zone(argv, **options):
        if argv[0].endswith("zoneadm"):
            return CommandResult(tuple(argv), 0, f"1:web1:running:{path}:u:lipkg:excl\n", "", False, 0.0)
        return run(argv, **options)

    problems = zone_next_start.find_problems(Host(run_with_zone), "web1", "create -b\n", {})
    return [one.code for one in problems if one.code != "zone-unusable"]  # that depends on who runs the test


def test_the_owner_asks_the_zones_own_pkg_and_only_after_a_change(path: Path) -> None:
    run = Commands()
    assert check_owner(path, run) == check_owner(path, run) == ["zone-outdated"]
    assert [line.split()[0] for line in run.having("pkg list")] == ["/usr/sbin/zlogin", "/usr/bin/pkg"]
    assert _core_packages.read_record(str(path)) == f"SUNWcs@{OLD}"
    install(path / "root", NEW)
    assert check_owner(path, run) == []
    assert _core_packages.read_record(str(path)) == f"SUNWcs@{NEW}"


def test_a_zone_that_is_newer_than_its_host_does_not_make_an_equal_standby_unready(path: Path) -> None:
    install(path / "root", "0.5.11-151054.0:20990101T000000Z")
    assert check_owner(path, Commands()) == ["zone-outdated"]
    standby, _ = host(uname=(0, "omnios-r151054-1a\n", ""), pkg=list_packages(path.parent / "host"))
    known = {"zone web1": f"omnios-r151054-1a {_core_packages.read_record(str(path))}"}
    assert not list(zone_requirements.requirement_problems(standby, "web1", known, "create -b\n"))


@pytest.mark.parametrize("broken", ["host", "web1/root"])
def test_unknown_versions_are_reported_until_pkg_answers(path: Path, broken: str) -> None:
    (path.parent / broken / DATABASE).rename(path / "saved")
    assert check_owner(path, Commands()) == ["not-checked"]
    (path / "saved").rename(path.parent / broken / DATABASE)
    assert check_owner(path, Commands()) == ["zone-outdated"]


def test_the_standbys_learn_of_an_update_at_once(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    params = zone.Params(ZoneName("web1"), zone.ZoneFile("web1.cfg"))
    (path.parent / "web1.cfg").write_text(f"create -b\nset zonepath={path}\n")
    monkeypatch.setattr(zone, "config_path", lambda params: str(path.parent / "web1.cfg"))
    monkeypatch.setattr(zone, "_last_inputs", {})
    assert not zone.has_outdated_identities(Host(Commands()), params)
    restart(path, Commands())
    assert zone.has_outdated_identities(Host(Commands()), params)
    assert _core_packages.read_record(str(path)) == f"SUNWcs@{NEW}"


@pytest.mark.parametrize("row", ["pkg://", "pkg://omnios/SUNWcs@1", "pkg://omnios/SUNWcs@\u0661 \n"])
def test_a_damaged_answer_does_not_hold_up_the_coordinator(path: Path, row: str) -> None:
    """No other thread runs during the search of a regular expression."""

    def run(argv, **options):
        return CommandResult(tuple(argv), 0, (row * 100_000)[: find_limits(argv).MAX_BYTES], "", False, 0.0)

    began = time.process_time()
    with pytest.raises(SundogError):
        _core_packages.list_in_zone(run, "web1", str(path))
    assert time.process_time() - began < 0.2


def test_the_copy_of_the_package_data_has_no_link_and_no_fifo(path: Path) -> None:
    data = path / "root/var/pkg"
    (data / "directory").symlink_to(path.parent / "host")
    (data / "secret").symlink_to(path.parent / "host" / DATABASE)
    os.mkfifo(data / "fifo")
    (data / "publisher/omnios/pkg/file").mkdir(parents=True)
    _package_data.copy_package_data(str(path / "root"), str(path / "copy"))
    assert sorted(os.listdir(path / "copy/var/pkg")) == ["modified", "publisher", "state"]
    assert (path / "copy/var/pkg/publisher/omnios/pkg/file").is_dir()


def test_only_the_zones_own_files_and_directories_are_opened(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Opening a device may already have an effect. A FIFO stands for one."""
    fifo = path / "root/var/pkg/modified"
    fifo.unlink()
    os.mkfifo(fifo)
    (path / "root/var/pkg/directory").symlink_to(path.parent / "host")
    opened = set()
    real_open = os.open

    def record(*args, **options):
        fd = real_open(*args, **options)
        opened.add(os.fstat(fd).st_ino)
        return fd

    monkeypatch.setattr(os, "open", record)
    monkeypatch.setattr(os, "fwalk", None)  # it opens the target of a link before it rejects it
    _core_packages.list_in_zone(Commands(), "web1", str(path))
    assert opened and fifo.stat().st_ino not in opened
    _package_data.copy_package_data(str(path / "root"), str(path / "copy"))
    assert not opened & {fifo.stat().st_ino, (path.parent / "host").stat().st_ino}


def test_a_link_in_place_of_the_package_data_is_not_followed(path: Path) -> None:
    (path / "root/var").rename(path / "root/moved")
    (path / "root/var").symlink_to(path.parent / "host/var")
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


class ReplicatedCommands(Commands):
    """A round is being sent for the first `busy` attempts to destroy it, and the next one follows at once."""

    def __init__(self, busy: int) -> None:
        super().__init__("update", f"{ROOT}@sundog-{1:016x}")
        self.busy = busy
        self.next_rounds = [f"{ROOT}@sundog-{2:016x}"]
        self.is_rolled_back = False

    def __call__(self, argv, *, timeout_s, input=None):
        if argv[1] == "destroy" and "@sundog-" in argv[-1] and self.busy:
            self.busy -= 1
            return CommandResult(tuple(argv), 1, "", "dataset is busy", False, 0.0)
        if argv[1] == "rollback":
            if self.next_rounds:
                self.snapshots[self.next_rounds.pop()] = 9001
            if max(self.snapshots, key=self.snapshots.get) != argv[-1]:
                return CommandResult(tuple(argv), 1, "", "more recent snapshots exist", False, 0.0)
            self.is_rolled_back = True
        return super().__call__(argv, timeout_s=timeout_s)


@pytest.mark.parametrize("busy", [0, 2])
def test_the_rollback_waits_for_the_rounds_of_a_replica(path: Path, busy: int) -> None:
    run = ReplicatedCommands(busy)
    restart(path, run)
    assert run.is_rolled_back and list(run.snapshots) == [f"{ROOT}@daily"]


def test_the_rollback_gives_up_on_a_round_that_stays_busy(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sundog.resource.parts._zone.root_snapshot.MOUNT_TIMEOUT_S", 0)
    restart(path, ReplicatedCommands(1000))
    with pytest.raises(SundogError, match="may be partly updated"):
        zone_update.finish("web1")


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


@pytest.mark.parametrize("hosts_time", [1, 9999])
def test_a_link_in_the_zone_is_not_followed_to_find_its_last_boot(path: Path, hosts_time: int) -> None:
    run = interrupt_update_of_050(path, 5000)
    (path.parent / "host/utmpx").touch()
    os.utime(path.parent / "host/utmpx", (hosts_time, hosts_time))
    (path / "root/var/adm").symlink_to(path.parent / "host")
    problem = zone_update.undo_unfinished(run, str(path))
    assert "may be partly updated" in problem and f"{path}/root/var/adm" in problem
    assert not run.having("destroy") and not run.having("rollback")


@pytest.mark.parametrize(
    "release, on_host, expected",
    [
        ("r151054", NEW, []),
        ("r151054", OLD, ["last resort"]),
        ("r151052", "0.5.11-151052.0:20260401T000000Z", ["not ready"]),
        ("r151056", "0.5.11-151056.0:20260201T000000Z", ["warning"]),
    ],
)
@pytest.mark.parametrize("build", ["", ",5.11"], ids=["from-pkg-list", "from-0.5.0"])
def test_a_standby_compares_its_packages_with_the_zones(path: Path, release: str, on_host: str, expected, build):
    install(path.parent / "host", on_host)
    standby, _ = host(uname=(0, f"omnios-{release}-1a\n", ""), pkg=list_packages(path.parent / "host"))
    known = {"zone web1": f"omnios-r151054-2b SUNWcs@{NEW.replace('-', build + '-')}"}
    kinds = {(False, False): "not ready", (True, False): "last resort", (False, True): "warning"}
    problems = zone_requirements.requirement_problems(standby, "web1", known, "create -b\n")
    assert [(one.code, kinds[one.is_doubtful, one.is_latent]) for one in problems] == [
        ("installation-differs", kind) for kind in expected
    ]


def test_a_standby_whose_pkg_fails_is_only_the_last_resort(path: Path) -> None:
    standby, _ = host(uname=(0, "omnios-r151054-1a\n", ""), pkg=list_packages(path))
    known = {"zone web1": f"omnios-r151054-2b SUNWcs@{NEW}"}
    problems = zone_requirements.requirement_problems(standby, "web1", known, "create -b\n")
    assert [(one.code, one.is_doubtful) for one in problems] == [("not-checked", True)]


@pytest.mark.parametrize(
    ("text", "is_listed"),
    [
        *((f"create -b\nset brand={brand}", True) for brand in ("sparse", "lipkg")),
        *((f"create -b\nset brand={brand}", False) for brand in ("lx", "bhyve", "solaris", "labeled")),
        ("create -t lx", False),
        ("create -t lx\nset brand=ipkg", True),
        ("create", True),
    ],
)
def test_a_patch_run_plans_only_with_the_zones_that_it_updates(text: str, is_listed: bool) -> None:
    params = zone.Params(ZoneName("web1"), zone.ZoneFile("web1.cfg"))
    group = Group("web", ("n1",), (Resource("zone", "zone", (), params),))
    assert bool(list_updatable(group, {"web1.cfg": text})) == is_listed
