"""Asking shared disks about their keys: all at once, within a time, and failing as a fence device does."""

import threading
import time
from typing import Callable, Optional, Sequence, TypeVar, Union

from sundog.config.sections import scsi
from sundog.errors import NoThread, SundogError
from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.solaris import unended
from sundog.solaris.sgpersist import REGISTRANTS_ONLY, Disk, DiskSilent, Reservation, ReservationFailed

T = TypeVar("T")


def refuse_strangers(disk: Disk, cluster: str, keys: frozenset[int], held: Optional[Reservation]) -> None:
    """Raises FenceFailed when somebody else uses the disk: a key that no node of the cluster has, or a reservation of
    another type. Where all may write a reservation has no key, 0."""
    foreign = next((one for one in (*keys, held.key if held else 0) if one and not scsi.is_of(cluster, one)), 0)
    if foreign:
        what = f"key {foreign:#x}, which is no key of this cluster"
    elif held and held.type != REGISTRANTS_ONLY:
        what = f"a reservation of another type: {held.type}"
    else:
        return
    raise FenceFailed(
        f"disk {disk.path} has {what}",
        f"if nobody else uses the disk, take all keys off it: sg_persist --out --register-ignore "
        f"--param-sark=0x1 {disk.path}, then sg_persist --out --clear --param-rk=0x1 {disk.path}",
    )


def left(until: float) -> float:
    """Seconds until an instant of time.monotonic(). Raises NoAnswer when it has passed."""
    left_s = until - time.monotonic()
    if left_s <= 0:
        raise NoAnswer("the disks did not answer in time", "sundog fence test")
    return left_s


def each(disks: Sequence[Disk], call: Callable[[Disk], T], until: float) -> list[Union[T, FenceFailed]]:
    """What `call` gives for each disk, or what went wrong, for all at once and by the instant `until`.

    A disk that hangs in the kernel keeps its thread, and nobody else; it is asked again when what was asked has ended.
    """
    outcomes: dict[str, Union[T, FenceFailed]] = {
        disk.path: NoAnswer(f"disk {disk.path} did not answer in time", "check the path to it on this node: format")
        for disk in disks
    }

    def one(disk: Disk) -> None:
        try:
            _refuse_hanging(disk)
            outcomes[disk.path] = translated(lambda: call(disk))
        except FenceFailed as error:
            outcomes[disk.path] = error
        except Exception as error:  # noqa: BLE001 (a defect is no silence of the disk)
            outcomes[disk.path] = _not_asked(disk, error)

    threads = []
    for disk in disks:
        thread = threading.Thread(target=one, args=(disk,), daemon=True, name="scsi")
        try:
            thread.start()
            threads.append(thread)
        except RuntimeError as error:
            lack = NoThread(error)
            outcomes[disk.path] = FenceFailed(lack.what, lack.remedy, lack.said)
    for thread in threads:
        thread.join(max(0.0, until - time.monotonic()) + 0.1)
    return [outcomes[disk.path] for disk in disks]


def _refuse_hanging(disk: Disk) -> None:
    """Each process that waits for a disk stays until the disk answers: one of them is enough. Raises NoAnswer."""
    pids = unended.about(disk.path)
    if pids:
        raise NoAnswer(
            f"disk {disk.path} does not answer: what it was asked before was killed, and waits for it still",
            f"check the path to it on this node: format, ps -fp {','.join(map(str, pids))}",
        )


def _not_asked(disk: Disk, error: Exception) -> FenceFailed:
    if isinstance(error, SundogError):
        return FenceFailed(f"disk {disk.path} could not be asked: {error.what}", error.remedy, error.said)
    return FenceFailed(f"disk {disk.path} could not be asked: {type(error).__name__}: {error}", "sundog fence test")


def all_of(disks: Sequence[Disk], call: Callable[[Disk], T], until: float) -> list[T]:
    """As `each`. Raises FenceFailed, which names every disk that failed."""
    outcomes = each(disks, call, until)
    errors = [one for one in outcomes if isinstance(one, FenceFailed)]
    if errors:
        raise type(errors[0])("; ".join(one.what for one in errors), errors[0].remedy, errors[0].said)
    return [one for one in outcomes if not isinstance(one, FenceFailed)]


def translated(call: Callable[[], T]) -> T:
    """What goes wrong with a disk is what goes wrong with the device."""
    try:
        return call()
    except DiskSilent as error:
        raise NoAnswer(error.what, error.remedy, error.said) from None
    except ReservationFailed as error:
        raise FenceFailed(error.what, error.remedy, error.said) from None
