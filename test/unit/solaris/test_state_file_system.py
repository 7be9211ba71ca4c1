"""/var/sundog moves to its own file system, and no interruption or failed command loses a vote."""

import os
import shutil
from itertools import count

import pytest

from sundog.daemon._vote_file.boot_identity import set_aside_cloned_vote_file
from sundog.errors import SundogError
from sundog.solaris.storage import _state_file_system as state
from sundog.system.run import CommandResult

DATASET = "rpool/sundog"
VFSTAB = "swap - /tmp tmpfs - yes -"


class Killed(BaseException):
    pass


class Host:
    """A host whose mounts are renames. Step number `fault_at` raises `Killed`, or fails if `fails` is set."""

    def __init__(self, folder, monkeypatch):
        self.var = folder / "var"
        self.run_directory = folder / "run"
        self.dataset = folder / "dataset"
        self.hidden = folder / "hidden"
        self.vfstab = folder / "vfstab"
        self.mounted_on = None
        self.created_with = []
        self.steps = 0
        self.fault_at = 0
        self.fails = False
        self.has_faulted = False
        (self.run_directory / "private").mkdir(parents=True)
        (self.var / "answers").mkdir(parents=True, mode=0o700)
        for name, text in {"ledger": "vote 1", "place": "100", "answers/1": "old", "answers/2": "kept"}.items():
            (self.var / name).write_text(text)
        self.vfstab.write_text(VFSTAB)
        monkeypatch.setattr(state, "VFSTAB", str(self.vfstab))
        monkeypatch.setattr(os.path, "ismount", lambda path: str(path) == self.mounted_on)
        monkeypatch.setattr(state, "write_atomically", self.write)
        self.move = state.StateMove(self.run, str(self.var), str(self.run_directory))

    def is_faulty_step(self):
        self.steps += 1
        self.has_faulted |= self.steps == self.fault_at
        if self.steps == self.fault_at and not self.fails:
            raise Killed
        return self.steps == self.fault_at

    def write(self, path, *args, write=state.write_atomically, **options):
        if self.is_faulty_step():
            raise OSError(28, "No space left on device", path)
        write(path, *args, **options)

    def run(self, argv, timeout_s):
        program, *words = argv
        out = ""
        if self.is_faulty_step():
            return CommandResult(tuple(argv), 1, "", "failed", False, 0.0)
        if words[0] == "list" and words[-1] == DATASET and not (self.dataset.exists() or self.mounted_on):
            return CommandResult(tuple(argv), 1, "", "dataset does not exist", False, 0.0)
        if program == state.MOUNT:
            self.mount(words[-1])
        elif program == state.UMOUNT:
            self.unmount()
        elif words[0] == "create":
            self.dataset.mkdir()
            self.created_with = words
        elif words[0] == "get" and "local" in words:
            out = DATASET if f"{words[-2]}=on" in self.created_with else ""
        elif words[0] == "destroy":
            shutil.rmtree(self.dataset)
        else:
            out = "100" if words[0] == "get" else "rpool/ROOT/be1"
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    def mount(self, place):
        assert not self.mounted_on
        os.rename(place, self.hidden)
        self.dataset.rename(place)
        self.mounted_on = place

    def unmount(self):
        os.rename(self.mounted_on, self.dataset)
        self.hidden.rename(self.mounted_on)
        self.mounted_on = None

    def reboot(self):
        if self.mounted_on:
            self.unmount()
        shutil.rmtree(self.run_directory)
        (self.run_directory / "private").mkdir(parents=True)
        if DATASET in self.vfstab.read_text():
            self.mount(str(self.var))

    @property
    def has_moved(self):
        return self.mounted_on == str(self.var)

    def has_valid_vote(self):
        return not set_aside_cloned_vote_file(str(self.var), "200" if self.has_moved else "100")

    def vote(self, text):
        """Change neither the size nor the time of the vote file."""
        ledger = self.var / "ledger"
        before = ledger.stat()
        ledger.write_text(text)
        os.utime(ledger, ns=(before.st_atime_ns, before.st_mtime_ns))

    def run_command(self, vote):
        self.move.copy_ahead(DATASET)
        self.vote(vote)
        (self.var / "answers/1").unlink(missing_ok=True)
        self.move.request.touch()
        self.move.finish_move()


@pytest.mark.parametrize("fault", ["killed", "power cut", "failed"])
def test_no_step_at_which_the_move_ends_loses_a_vote(tmp_path, monkeypatch, fault):
    for step in count(1):
        host = Host(tmp_path / str(step), monkeypatch)
        host.fault_at = step
        host.fails = fault == "failed"
        with pytest.raises((Killed, SundogError, OSError)):
            host.run_command("vote 2")
            assert host.has_moved or host.move.failure.exists()
            raise Killed
        if not host.has_faulted:
            break
        last_vote = (host.var / "ledger").read_text()
        if fault == "power cut":
            host.reboot()
        host.move.finish_move()  # the coordinator starts
        assert (host.var / "ledger").read_text() == last_vote
        host.vote("vote 3")
        host.reboot()
        host.move.finish_move()
        assert host.has_valid_vote() and (host.var / "ledger").read_text() == "vote 3"
        if not host.has_moved:
            host.run_command("vote 3")
        host.reboot()
        assert host.has_moved and host.has_valid_vote() and (host.var / "ledger").read_text() == "vote 3"
        assert [one.name for one in (host.var / "answers").iterdir()] == ["2"]
        assert host.vfstab.read_text().split() == f"{VFSTAB} {DATASET} - {host.var} zfs - yes -".split()
    assert step > 15


def test_uncovered_old_directory_does_not_vote(tmp_path, monkeypatch):
    host = Host(tmp_path, monkeypatch)
    host.run_command("vote 2")
    host.vfstab.write_text(VFSTAB)
    host.reboot()
    host.move.finish_move()
    assert not host.has_moved and not host.has_valid_vote()


def test_move_does_not_make_a_cloned_vote_valid(tmp_path, monkeypatch):
    host = Host(tmp_path, monkeypatch)
    (host.var / "place").write_text("99")
    host.run_command("vote 2")
    assert host.has_moved and not host.has_valid_vote()


def test_existing_file_system_is_left_alone(tmp_path, monkeypatch):
    host = Host(tmp_path, monkeypatch)
    host.dataset.mkdir()
    (host.dataset / "ledger").write_text("other")
    for _ in range(2):
        with pytest.raises(SundogError):
            host.run_command("vote 2")
    assert (host.dataset / "ledger").read_text() == "other"


@pytest.mark.parametrize(
    ("root", "var", "is_cloned"),
    [
        ("rpool/ROOT/omnios", "rpool/ROOT/omnios", True),
        ("rpool/ROOT/solaris", "rpool/ROOT/solaris/var", True),
        ("rpool/ROOT/solaris", "rpool/VARSHARE", False),
        ("rpool/ROOT/omnios", "rpool/sundog", False),
        ("syspool/rootfs-1", "syspool/rootfs-1/var", True),
        ("syspool/rootfs-1", "syspool/rootfs-1-sundog", False),
        ("", "tank/sundog", False),
        ("", "", False),
    ],
)
def test_boot_environment_is_the_root_dataset_and_its_descendants(root, var, is_cloned):
    def run(argv, timeout_s):
        name = root if argv[-1] == "/" else var
        return CommandResult(tuple(argv), int(not name), name, "" if name else "not a ZFS filesystem", False, 0.0)

    if is_cloned:
        with pytest.raises(SundogError) as raised:
            state.require_own_file_system(run)
        assert raised.value.code == "state-in-boot-environment"
    else:
        state.require_own_file_system(run)


def test_file_system_that_the_operator_has_created_after_a_failed_attempt_keeps_its_files(tmp_path, monkeypatch):
    host = Host(tmp_path, monkeypatch)
    (host.var / state.MARKER).write_text(DATASET)
    host.dataset.mkdir()
    (host.dataset / "notes").touch()
    with pytest.raises(SundogError, match="exists already"):
        host.move.copy_ahead(DATASET)
    assert os.listdir(host.dataset) == ["notes"]
