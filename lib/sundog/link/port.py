"""A serial port, opened raw by termio(4I): 8N1 without flow control or carrier, this process's alone."""

import contextlib
import errno
import fcntl
import os
import termios

PORTS = ("/dev/term/", "/dev/cua/")


def opened(device: str, speed: int) -> int:
    """A descriptor that never blocks. `speed`: bits a second. Raises OSError, termios.error, ValueError."""
    baud = getattr(termios, f"B{speed}", None)
    if baud is None:
        raise ValueError(f"this host's ports know no speed of {speed}")
    fd = os.open(device, os.O_RDWR | os.O_NOCTTY | os.O_NONBLOCK)
    try:
        if device.startswith(PORTS):
            _close_to_users(fd)
        _take(fd)
        modes = termios.tcgetattr(fd)
        special = modes[6]
        # With 0 a reader without data would be told what one is told whose line was hung up.
        special[termios.VMIN] = 1
        special[termios.VTIME] = 0
        control = termios.CS8 | termios.CREAD | termios.CLOCAL
        termios.tcsetattr(fd, termios.TCSANOW, [0, 0, control, 0, baud, baud, special])
        termios.tcflush(fd, termios.TCIOFLUSH)
    except BaseException:
        os.close(fd)
        raise
    return fd


def closed(fd: int) -> None:
    """Without what a pulled cable has not taken: close(2) may wait for that."""
    try:
        termios.tcflush(fd, termios.TCIOFLUSH)
    except termios.error:
        pass  # the device is gone
    os.close(fd)


def _close_to_users(fd: int) -> None:
    """The driver creates /dev/term/* with mode 0666, so that any user could take the heartbeats or lock the port."""
    with contextlib.suppress(OSError):
        mode = os.fstat(fd).st_mode
        if mode & 0o077:
            os.fchmod(fd, mode & 0o700)


def _take(fd: int) -> None:
    """Raises OSError when another process has it."""
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        if error.errno in (errno.EAGAIN, errno.EACCES):
            raise OSError(errno.EBUSY, os.strerror(errno.EBUSY)) from None
        # Not every driver has locks.
