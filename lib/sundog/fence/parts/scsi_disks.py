"""Runs reservation commands on shared disks in parallel and with a deadline, and reports errors as a fence
device does.
"""

from collections.abc import Callable, Sequence
from functools import partial

from sundog import runtime
from sundog.config.sections import scsi_fencing
from sundog.errors import NoThread, SundogError
from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.messages import join, msg
from sundog.solaris.sg_persist import REGISTRANTS_ONLY, DiskNotResponding, Reservation, ReservationFailed, ScsiDisk
from sundog.system import stuck_processes


def check_no_foreign_keys(disk: ScsiDisk, cluster: str, keys: frozenset[int], reservation: Reservation | None) -> None:
    """Raise FenceFailed if the disk has a key from outside the cluster, or a reservation of another type.

    An all-registrants reservation has the key 0.
    """
    foreign = next(
        (
            key
            for key in (*keys, reservation.key if reservation else 0)
            if key and not scsi_fencing.is_cluster_key(cluster, key)
        ),
        0,
    )
    if foreign:
        problem = msg(
            "disk {path} has key {key:#x}, which does not belong to this cluster", path=disk.path, key=foreign
        )
    elif reservation and reservation.type != REGISTRANTS_ONLY:
        problem = msg("disk {path} has a reservation of another type: {type}", path=disk.path, type=reservation.type)
    else:
        return
    raise FenceFailed(
        problem,
        msg(
            "if no other host uses the disk, remove all its keys: sg_persist --out --register-ignore "
            "--param-sark=0x1 {path}, then sg_persist --out --clear --param-rk=0x1 {path}",
            path=disk.path,
        ),
    )


def seconds_until(deadline: float) -> float:
    """Return the seconds until a time of the monotonic clock. Raises NoAnswer if that time has passed."""
    remaining_s = deadline - runtime.current().monotonic()
    if remaining_s <= 0:
        raise NoAnswer(msg("the disks did not answer in time"), "sundog fence test")
    return remaining_s


def call_on_each_disk[T](
    disks: Sequence[ScsiDisk], call: Callable[[ScsiDisk], T], deadline: float
) -> list[T | FenceFailed]:
    """Run `call` on all disks in parallel, at most until `deadline`. Return each disk's result or error.

    A disk that hangs in the kernel blocks only its own thread. It gets no new command until the previous one has
    exited.
    """
    outcomes: dict[str, T | FenceFailed] = {
        disk.path: NoAnswer(
            msg("disk {path} did not answer in time", path=disk.path),
            msg("check the path to the disk on this node with 'format'"),
        )
        for disk in disks
    }

    def call_on_disk(disk: ScsiDisk) -> None:
        try:
            _check_not_stuck(disk)
            outcomes[disk.path] = with_fence_errors(lambda: call(disk))
        except FenceFailed as error:
            outcomes[disk.path] = error
        except Exception as error:  # noqa: BLE001  # a defect must not be reported as a disk timeout
            outcomes[disk.path] = _unexpected_error(disk, error)

    threads = []
    for disk in disks:
        try:
            threads.append(runtime.current().start_thread(partial(call_on_disk, disk), "scsi"))
        except RuntimeError as error:
            no_thread = NoThread(error)
            outcomes[disk.path] = FenceFailed(no_thread.what, no_thread.remedy, no_thread.said)
    for thread in threads:
        thread.join(max(0.0, deadline - runtime.current().monotonic()) + 0.1)
    return [outcomes[disk.path] for disk in disks]


def _check_not_stuck(disk: ScsiDisk) -> None:
    """Raise NoAnswer if an earlier command still hangs on the disk. Each further command would hang as well."""
    pids = stuck_processes.pids_using_path(disk.path)
    if pids:
        raise NoAnswer(
            msg(
                "disk {path} does not answer: an earlier command was killed and is still blocked on it", path=disk.path
            ),
            msg("check the path to the disk on this node: format, ps -fp {pids}", pids=",".join(map(str, pids))),
        )


def _unexpected_error(disk: ScsiDisk, error: Exception) -> FenceFailed:
    if isinstance(error, SundogError):
        return FenceFailed(
            msg("disk {path} could not be queried: {error}", path=disk.path, error=error.what), error.remedy, error.said
        )
    return FenceFailed(
        msg(
            "disk {path} could not be queried: {error_type}: {error}",
            path=disk.path,
            error_type=type(error).__name__,
            error=error,
        ),
        "sundog fence test",
    )


def call_on_all_disks[T](disks: Sequence[ScsiDisk], call: Callable[[ScsiDisk], T], deadline: float) -> list[T]:
    """Like `call_on_each_disk`, but return only results. Raises FenceFailed, which names every disk that failed."""
    outcomes = call_on_each_disk(disks, call, deadline)
    errors = [outcome for outcome in outcomes if isinstance(outcome, FenceFailed)]
    if errors:
        raise type(errors[0])(join("; ", (outcome.what for outcome in errors)), errors[0].remedy, errors[0].said)
    return [outcome for outcome in outcomes if not isinstance(outcome, FenceFailed)]


def with_fence_errors[T](call: Callable[[], T]) -> T:
    """Return the result of `call`, and convert a disk's errors into those of a fence device."""
    try:
        return call()
    except DiskNotResponding as error:
        raise NoAnswer(error.what, error.remedy, error.said) from None
    except ReservationFailed as error:
        raise FenceFailed(error.what, error.remedy, error.said) from None
