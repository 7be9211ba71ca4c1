"""The ZFS adapter that uses libzfs_core, through either binding. interface.py describes each method.

The library cannot list datasets, set properties, mount, or resume from a token, so those stay with the command. So does
a recursive snapshot, for which a command would have to list the descendants anyway.
"""

import contextlib
import dataclasses
import errno
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Protocol

from sundog.messages import msg, strerror
from sundog.replication.zfs import mount_guard
from sundog.replication.zfs.command import CommandZfs
from sundog.replication.zfs.dialect import ZfsDialect
from sundog.replication.zfs.interface import (
    IsCancelled,
    Properties,
    SendRequest,
    ZfsCapabilities,
    ZfsError,
    ZfsFailure,
)
from sundog.replication.zfs.invocation import check_name
from sundog.system.run import never_cancelled

#: ZFS reports a checksum error with this number (sys/zio.h).
ECKSUM = errno.EBADE
#: Only OpenZFS has this error. The numbers from 1029 on have other meanings on illumos, which ends at 1036.
ZFS_ERR_STREAM_TRUNCATED = 1040

_FAILURES = {
    errno.ENOENT: ZfsFailure.NOT_FOUND,
    errno.ESRCH: ZfsFailure.NOT_FOUND,  # a bookmark, or the target of a rollback
    errno.EEXIST: ZfsFailure.EXISTS,
    errno.EBUSY: ZfsFailure.BUSY,
    errno.ENOSPC: ZfsFailure.NO_SPACE,
    errno.EDQUOT: ZfsFailure.NO_SPACE,
    errno.EACCES: ZfsFailure.KEY,
    errno.ENOTSUP: ZfsFailure.UNSUPPORTED,
    errno.EAGAIN: ZfsFailure.SUSPENDED,
}
_DEPENDENT_FAILURES = {errno.EEXIST: ZfsFailure.HAS_DEPENDENTS}
#: pyzfs turns EXDEV into ENODEV. The kernel reports a failed write of the stream as EINTR or EPIPE.
_SEND_FAILURES = {
    **dict.fromkeys((errno.EXDEV, errno.ENODEV), ZfsFailure.WRONG_BASE),
    **dict.fromkeys((errno.EPIPE, errno.EINTR), ZfsFailure.BROKEN_STREAM),
}
#: The library reports a stream that ends within its first record as EIO.
_RECEIVE_FAILURES = {
    errno.ETXTBSY: ZfsFailure.MODIFIED,
    errno.ENODEV: ZfsFailure.WRONG_BASE,
    **dict.fromkeys((ECKSUM, ZFS_ERR_STREAM_TRUNCATED, errno.EINVAL, errno.EIO, errno.EINTR), ZfsFailure.BROKEN_STREAM),
}


class CoreBinding(Protocol):
    """The functions of libzfs_core that Sundog uses, without their prefix lzc_. Each raises OSError.

    Send flags have the names that pyzfs gives them.
    """

    name: str

    def snapshot(self, snapshot: str, properties: Properties) -> None: ...

    def destroy_snaps(self, snapshots: Sequence[str]) -> None: ...

    def get_holds(self, snapshot: str) -> list[str]: ...

    def hold(self, tag: str, snapshots: Sequence[str]) -> None: ...

    def release(self, tag: str, snapshots: Sequence[str]) -> None: ...

    def bookmark(self, snapshot: str, bookmark: str) -> None: ...

    def destroy_bookmark(self, bookmark: str) -> None: ...

    def clone(self, snapshot: str, dataset: str) -> None: ...

    def promote(self, dataset: str) -> None: ...

    def rename(self, name: str, new_name: str) -> None: ...

    def rollback_to(self, dataset: str, snapshot: str) -> None: ...

    def send_space(self, snapshot: str, base: str | None, flags: Sequence[str]) -> int: ...

    def send(self, snapshot: str, base: str | None, fd: int, flags: Sequence[str]) -> None: ...

    def receive_resumable(self, snapshot: str, origin: str | None, fd: int) -> None:
        """Receive without force.

        lzc_receive must never be used: illumos has its arguments `force` and `raw` in the opposite order.
        """


class LibraryZfs(CommandZfs):
    def __init__(self, dialect: ZfsDialect, core: CoreBinding) -> None:
        super().__init__(dialect)
        self._core = core

    @property
    def capabilities(self) -> ZfsCapabilities:
        return dataclasses.replace(self._dialect.capabilities, implementation=self._core.name)

    def snapshot(self, snapshot: str, *, recursive: bool = False, properties: Properties | None = None) -> None:
        if recursive:
            super().snapshot(snapshot, recursive=True, properties=properties)
            return
        with _translate_errors("create the snapshot", snapshot):
            self._core.snapshot(check_name(snapshot, "@"), properties or {})

    def destroy_snapshots(self, snapshots: Sequence[str]) -> None:
        if snapshots:
            with _translate_errors("destroy", _describe(snapshots), _DEPENDENT_FAILURES):
                self._core.destroy_snaps([check_name(snapshot, "@") for snapshot in snapshots])

    def hold(self, tag: str, snapshots: Sequence[str]) -> None:
        with _translate_errors("hold", _describe(snapshots)):
            # One hold that exists would fail all of them.
            missing = [name for name in snapshots if tag not in self._core.get_holds(check_name(name, "@"))]
            if missing:
                self._core.hold(tag, missing)

    def release(self, tag: str, snapshots: Sequence[str]) -> None:
        with _translate_errors("release", _describe(snapshots)):
            held = []
            for snapshot in snapshots:
                with contextlib.suppress(FileNotFoundError):
                    held += [snapshot] if tag in self._core.get_holds(check_name(snapshot, "@")) else []
            if held:
                self._core.release(tag, held)

    def bookmark(self, snapshot: str, bookmark: str) -> None:
        with _translate_errors("create the bookmark", bookmark):
            self._core.bookmark(check_name(snapshot, "@"), check_name(bookmark, "#"))

    def destroy_bookmark(self, bookmark: str) -> None:
        with _translate_errors("destroy", bookmark):
            self._core.destroy_bookmark(check_name(bookmark, "#"))

    def clone(self, snapshot: str, dataset: str) -> None:
        with _translate_errors("create the clone", dataset):
            self._core.clone(check_name(snapshot, "@"), check_name(dataset))

    def promote(self, dataset: str) -> None:
        with _translate_errors("promote", dataset):
            self._core.promote(check_name(dataset))

    def rename(self, dataset: str, new_name: str) -> None:
        separator = "@" if "@" in dataset else ""
        names = (check_name(dataset, separator), check_name(new_name, separator))
        if not separator and any(state.mounted == "yes" for state in mount_guard.read_mount_states(dataset)):
            super().rename(dataset, new_name)  # the library would leave the mounts at their old places
            return
        with _translate_errors("rename", dataset):
            self._core.rename(*names)

    def begin_renames(self) -> Callable[[str, str], None]:
        return self.rename

    def rollback(self, snapshot: str) -> None:
        with _translate_errors("roll back to", snapshot, _DEPENDENT_FAILURES):
            self._core.rollback_to(check_name(snapshot, "@").partition("@")[0], snapshot)

    def send_size(self, request: SendRequest) -> int | None:
        if request.resume_token:
            return super().send_size(request)
        with _translate_errors("estimate the size of", request.snapshot, _SEND_FAILURES):
            return self._core.send_space(request.snapshot, request.base, self._send_flags(request))

    def send(self, request: SendRequest, fd: int, is_cancelled: IsCancelled = never_cancelled) -> None:
        if request.resume_token:
            super().send(request, fd, is_cancelled)
            return
        with _translate_errors("send", request.snapshot, _SEND_FAILURES, is_cancelled):
            self._core.send(request.snapshot, request.base, fd, self._send_flags(request))

    def _send_flags(self, request: SendRequest) -> list[str]:
        """Return the flags that the command sets for the same request, so that the streams are the same."""
        self._check_request(request)
        if request.is_encrypted:
            return ["raw", "large_blocks", "compress", "embedded_data"]
        return [{"-L": "large_blocks", "-c": "compress"}[option] for option in self._dialect.send_options]

    def receive(
        self,
        snapshot: str,
        fd: int,
        is_cancelled: IsCancelled = never_cancelled,
        *,
        origin: str | None = None,
        guid: int = 0,
        raw_properties: Properties | None = None,
    ) -> None:
        if not self._can_save_partial_state(check_name(snapshot, "@")):
            super().receive(snapshot, fd, is_cancelled, origin=origin, guid=guid, raw_properties=raw_properties)
            return
        with _translate_errors("receive", snapshot, _RECEIVE_FAILURES, is_cancelled):
            self._core.receive_resumable(snapshot, origin and check_name(origin, "@"), fd)


@contextlib.contextmanager
def _translate_errors(
    action: str,
    name: str,
    special: Mapping[int, ZfsFailure] | None = None,
    is_cancelled: IsCancelled = never_cancelled,
) -> Iterator[None]:
    if is_cancelled():
        raise ZfsError(ZfsFailure.CANCELLED, action, name)
    try:
        yield
    except OSError as error:
        failure = {**_FAILURES, **(special or {})}.get(error.errno or 0, ZfsFailure.OTHER)
        if is_cancelled():
            failure = ZfsFailure.CANCELLED
        # The system's text misleads where ZFS has given a number its own meaning.
        said = (
            strerror(error)
            if failure is ZfsFailure.OTHER
            else msg("{failure}, error {errno}", failure=failure.value, errno=error.errno)
        )
        raise ZfsError(failure, action, name, said) from error


def _describe(snapshots: Sequence[str]) -> str:
    return (
        msg("{snapshot} and {count} more", snapshot=snapshots[0], count=len(snapshots) - 1)
        if len(snapshots) > 1
        else "".join(snapshots)
    )
