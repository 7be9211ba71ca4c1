"""Gives /var/sundog a file system of its own, so that no boot environment clones the votes.

A boot environment is its root dataset and that dataset's descendants (libbe, be_clone_fs_callback), which on Solaris
include /var. Every other dataset is shared, such as Solaris's /var/share.

The new file system has a legacy mount point and a line in /etc/vfstab. With a mount point that ZFS manages, an earlier
boot environment would not boot: its /var/sundog is not empty, so `zfs mount -a` fails, and with it filesystem/local.

A move has two halves. `copy_ahead` copies the files while the coordinator runs. `finish_move` needs the coordinator's
lock: it copies what has changed, adds the line to vfstab, and mounts the copy over the old directory. That line commits
the move. Before it, the old directory is complete and in use. After it, the copy is complete, and a boot or the next
`finish_move` mounts it before another vote is written. The old files are never deleted.
"""

import os
import shutil
import stat
from contextlib import AbstractContextManager, suppress
from functools import partial
from pathlib import Path

from sundog.atomic_files import write_atomically
from sundog.directories import PRIVATE, RUN
from sundog.errors import SundogError
from sundog.messages import msg, text_of
from sundog.solaris.storage import zfs
from sundog.solaris.storage.mnttab import MOUNT
from sundog.system.lock import exclusive_lock
from sundog.system.run import CommandFailed, Run

VAR = "/var/sundog"
VFSTAB = "/etc/vfstab"
UMOUNT = "/usr/sbin/umount"
#: Keeps space for the votes if something else fills the pool.
RESERVATION = "64m"
#: In the old directory: the name of the new file system. The mount hides this file.
MARKER = "moving-to"
#: Identifies the file system for which the vote file is valid (daemon/_vote_file/boot_identity.py).
PLACE = "place"
#: Set when the file system is created. The marker alone may be left of an attempt that has created nothing.
PROPERTY = "sundog:state"
_COMMAND_TIMEOUT_S = 15.0
_BLOCK_BYTES = 1 << 20


def find_boot_environment(run: Run, var: str = VAR) -> str:
    """Return the dataset that holds `var` if it is part of a boot environment, or else "". Raises CommandFailed."""
    dataset = zfs.dataset_of_path(run, var if os.path.isdir(var) else os.path.dirname(var))
    if not dataset or "/ROOT/" in dataset:
        return dataset
    root = zfs.dataset_of_path(run, "/")  # /etc/default/be can put boot environments directly below the pool
    return dataset if root and f"{dataset}/".startswith(f"{root}/") else ""


def require_own_file_system(run: Run) -> None:
    """Raise SundogError if a new boot environment would get a copy of this host's votes."""
    dataset = find_boot_environment(run)
    if dataset:
        raise SundogError(
            msg("{votes_directory} is part of the boot environment {dataset}", votes_directory=VAR, dataset=dataset),
            msg("run 'sundog node separate-var' on that node"),
            code="state-in-boot-environment",
        )


class StateMove:
    """The move of the directory `var`. Its methods raise SundogError or OSError."""

    def __init__(self, run: Run, var: str = VAR, run_directory: str = RUN) -> None:
        self._run = run
        self._var = Path(var)
        self._marker = self._var / MARKER
        self._copy = Path(run_directory, PRIVATE, "state")
        #: While this file exists, the coordinator's next start finishes the move.
        self.request = Path(run_directory, PRIVATE, "state.requested")
        #: The reason why the last `finish_move` has kept the old directory.
        self.failure = Path(run_directory, PRIVATE, "state.failure")

    def copy_ahead(self, dataset: str) -> None:
        """Create the file system, or continue with that of an interrupted move, and copy the files into it."""
        with self._lock() as is_locked:
            if not is_locked:
                raise SundogError(msg("{directory} is being moved already", directory=self._var))
            self.failure.unlink(missing_ok=True)
            if self._is_committed():
                return
            is_new = not zfs.has_dataset(self._run, dataset)
            if not is_new and not self._is_own(dataset):
                raise SundogError(
                    msg("the file system {dataset} exists already", dataset=dataset),
                    msg("if it is not in use, rename it; correct /etc/vfstab in each boot environment that mounts it"),
                )
            write_atomically(str(self._marker), dataset.encode())
            if is_new:
                options = ("-o", "mountpoint=legacy", "-o", f"reservation={RESERVATION}", "-o", f"{PROPERTY}=on")
                self._call(zfs.ZFS, "create", *options, dataset)
            try:
                self._update_copy(dataset)
            except OSError:
                if is_new:  # the copy may have filled the pool
                    self._call(UMOUNT, str(self._copy))
                    self._call(zfs.ZFS, "destroy", dataset)
                raise

    def _is_own(self, dataset: str) -> bool:
        """Return whether an interrupted move has created the file system. The copy deletes all other files in it."""
        query = ("get", "-H", "-s", "local", "-o", "name", PROPERTY, dataset)
        return self._marker.exists() and self._call(zfs.ZFS, *query) == dataset

    def finish_move(self) -> None:
        """Finish a move that is requested or committed. The caller holds the coordinator's lock.

        After an exception, the old directory must not be used. After any other failure it remains valid.
        """
        if not self._marker.exists():
            return
        dataset = self._marker.read_text()
        with self._lock() as is_locked:
            try:
                if is_locked and self.request.exists() and not self._is_committed():
                    self.request.unlink()
                    self._commit(dataset)
            except (SundogError, OSError) as error:
                self.failure.write_text(text_of(error) if isinstance(error, OSError) else str(error))
            if self._is_committed():
                self._mount(dataset)

    def _commit(self, dataset: str) -> None:
        self._update_copy(dataset)
        place = self._copy / PLACE
        old = zfs.dataset_of_path(self._run, str(self._var))
        created = self._call(zfs.ZFS, "get", "-H", "-p", "-o", "value", "creation", old)
        # The coordinator records the new place at the next boot. A vote file that is a clone must still look like one.
        if place.exists() and place.read_text() == created:
            place.unlink()
        self._call(UMOUNT, str(self._copy))  # this also writes the copy to the disk
        self._write_vfstab([*self._read_vfstab(), f"{dataset}\t-\t{self._var}\tzfs\t-\tyes\t-".encode()])

    def _mount(self, dataset: str) -> None:
        # Should the old directory ever be uncovered, its vote file is outdated, and must count as a clone.
        place = self._var / PLACE
        recorded = place.read_bytes() if place.exists() else None
        with suppress(OSError):
            write_atomically(str(place), b"moved")
        result = self._run([MOUNT, "-F", "zfs", "-O", dataset, str(self._var)], timeout_s=_COMMAND_TIMEOUT_S)
        if not self._marker.exists():
            return
        if result.timed_out or recorded == b"moved":  # the copy may still get mounted, or may have newer votes
            raise CommandFailed(result)
        self._write_vfstab([line for line in self._read_vfstab() if not self._is_own_line(line)])
        if recorded is None:
            place.unlink(missing_ok=True)
        else:
            write_atomically(str(place), recorded)
        self.failure.write_text(str(CommandFailed(result)))

    def _update_copy(self, dataset: str) -> None:
        if not os.path.ismount(self._copy):
            self._copy.mkdir(exist_ok=True)
            self._call(MOUNT, "-F", "zfs", dataset, str(self._copy))
        _mirror(self._var, self._copy, is_top=True)

    def _is_committed(self) -> bool:
        return self._marker.exists() and any(map(self._is_own_line, self._read_vfstab()))

    def _is_own_line(self, line: bytes) -> bool:
        return line.split()[:3] == [self._marker.read_bytes(), b"-", bytes(self._var)]

    def _read_vfstab(self) -> list[bytes]:
        return Path(VFSTAB).read_bytes().splitlines() if os.path.exists(VFSTAB) else []

    def _write_vfstab(self, lines: list[bytes]) -> None:
        old = os.stat(VFSTAB)
        text = b"".join(line + b"\n" for line in lines)
        write_atomically(VFSTAB, text, stat.S_IMODE(old.st_mode), owner=(old.st_uid, old.st_gid))

    def _lock(self) -> AbstractContextManager[bool]:
        return exclusive_lock(f"{self._copy}.lock", wait=False)

    def _call(self, *argv: str) -> str:
        result = self._run(argv, timeout_s=_COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        return result.out.strip()


def _mirror(source: Path, target: Path, is_top: bool = False) -> None:
    """Make the directory `target` equal to `source`, whose files may change or vanish meanwhile. Raises OSError.

    The files at the top are always copied, because a vote changes neither the size of its file nor always its time.
    """
    directory = source.stat()
    names = set(os.listdir(source)) - {MARKER}
    target.mkdir(exist_ok=True)
    os.chown(target, directory.st_uid, directory.st_gid)
    target.chmod(stat.S_IMODE(directory.st_mode))
    for copy in target.iterdir():
        if copy.is_symlink() or (copy.name not in names and not copy.is_dir()):
            copy.unlink()
        elif copy.name not in names:
            shutil.rmtree(copy)
    for name in names:
        original = source / name
        with suppress(FileNotFoundError):
            if original.is_symlink():
                (target / name).symlink_to(os.readlink(original))
            elif original.is_dir():
                _mirror(original, target / name)
            elif original.is_file() and (is_top or not _is_current(original, target / name)):
                _copy_file(original, target / name)


def _is_current(original: Path, copy: Path) -> bool:
    return (
        copy.exists() and len({(status.st_size, status.st_mtime_ns) for status in (original.stat(), copy.stat())}) == 1
    )


def _copy_file(original: Path, copy: Path) -> None:
    with open(original, "rb") as file:
        status = os.fstat(file.fileno())
        write_atomically(
            str(copy),
            iter(partial(file.read, _BLOCK_BYTES), b""),
            stat.S_IMODE(status.st_mode),
            sync=False,
            owner=(status.st_uid, status.st_gid),
            times_ns=(status.st_atime_ns, status.st_mtime_ns),
        )
