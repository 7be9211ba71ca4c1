"""Installs the files of a restore: writes them all as temporary files first, and then renames them into place."""

import contextlib
import grp
import os
import pwd
import tempfile
from collections.abc import Sequence

from sundog.atomic_files import rename, sync_directory
from sundog.backup.contents import HostFile
from sundog.config.install import write_failure_hint
from sundog.errors import SundogError
from sundog.messages import msg, strerror

#: A replaced file is kept with this suffix.
REPLACED_SUFFIX = ".before-restore"


def current_data(path: str) -> bytes | None:
    """Return the file's contents, or None if it does not exist.

    Raises SundogError if it is not a readable regular file.
    """
    try:
        if os.path.exists(path) and not os.path.isfile(path):
            raise SundogError(msg("{path} exists and is not a regular file", path=path), msg("move it away"))
        with open(path, "rb") as file:
            return file.read()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=path, error=strerror(error)), write_failure_hint(os.path.dirname(path))
        ) from None


def owner_ids(file: HostFile) -> tuple[int, int] | None:
    """Return the file's user and group IDs, or None if this host lacks the user or the group."""
    try:
        return (
            int(file.owner) if file.owner.isdecimal() else pwd.getpwnam(file.owner).pw_uid,
            int(file.group) if file.group.isdecimal() else grp.getgrnam(file.group).gr_gid,
        )
    except (KeyError, ValueError):
        return None


def is_in_place(file: HostFile) -> bool:
    """Return whether the file already exists with the same contents and mode. Raises SundogError."""
    return current_data(file.path) == file.data and os.stat(file.path).st_mode & 0o777 == file.mode


class Staging:
    """A set of staged files. Leaving the `with` block removes those not committed. Every method raises SundogError."""

    def __init__(self) -> None:
        self._temporary: dict[HostFile, str] = {}
        self._folders: list[str] = []

    def __enter__(self) -> "Staging":
        return self

    def __exit__(self, *_: object) -> None:
        for path in self._temporary.values():
            with contextlib.suppress(OSError):
                os.unlink(path)
        for folder in reversed(self._folders):
            with contextlib.suppress(OSError):
                os.rmdir(folder)  # only if it is empty

    def add(self, files: Sequence[HostFile]) -> None:
        for file in files:
            try:
                self._stage(file)
            except OSError as error:
                raise SundogError(
                    msg("{path}: {error}", path=file.path, error=strerror(error)),
                    write_failure_hint(os.path.dirname(file.path)),
                ) from None

    def _stage(self, file: HostFile) -> None:
        self._make_directory(os.path.dirname(file.path))
        # All files are written before the first is replaced, which write_atomically cannot do.
        descriptor, self._temporary[file] = tempfile.mkstemp(  # noqa: TID251
            prefix=".sundog-restore.", dir=os.path.dirname(file.path)
        )
        with open(descriptor, "wb") as stream:
            stream.write(file.data)
            stream.flush()
            ids = owner_ids(file)
            if ids is not None:
                os.fchown(descriptor, *ids)
            os.fchmod(descriptor, file.mode)
            os.fsync(descriptor)

    def _make_directory(self, folder: str) -> None:
        if not os.path.isdir(folder):
            self._make_directory(os.path.dirname(folder))
            os.mkdir(folder)
            self._folders.append(folder)
            os.chmod(folder, 0o755)

    def commit(self) -> None:
        """Rename the staged files into place, in the order in which they were added."""
        for file, temporary in list(self._temporary.items()):
            try:
                if current_data(file.path) not in (None, file.data):
                    rename(file.path, file.path + REPLACED_SUFFIX, sync=False)
                rename(temporary, file.path, sync=False)
                del self._temporary[file]
                sync_directory(os.path.dirname(file.path))
            except OSError as error:
                raise SundogError(
                    msg("{path}: {error}", path=file.path, error=strerror(error)),
                    msg("correct that, then repeat the restore"),
                ) from None
