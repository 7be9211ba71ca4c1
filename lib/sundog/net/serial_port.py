"""Opens a serial port with pyserial: raw 8N1, without flow control or carrier detection, locked for this process.

Only the descriptor is kept. pyserial's own read and write use select(), which blocks and fails on large descriptors.
"""

import contextlib
import errno
import fcntl
import os
import termios
from typing import Any

from sundog.messages import msg

PORTS = ("/dev/term/", "/dev/cua/")


def open_port(device: str, speed: int) -> int:
    """Return a non-blocking descriptor. `speed` is in bits per second.

    Raises OSError, termios.error, ValueError, or ImportError if pyserial is missing.
    """
    # On Solaris, pyserial would set the port to 38400 before it refuses an unknown speed.
    baud = getattr(termios, f"B{speed}", None)
    if baud is None:
        raise ValueError(msg("this host's serial ports do not support the speed {speed}", speed=speed))
    with _open_with_pyserial(device, speed) as line:
        fd = os.dup(line.fileno())
    try:
        # Where flock() is emulated with fcntl(), closing pyserial's descriptor has released the lock.
        _lock(fd)
        _clear_inherited_modes(fd, baud)
        termios.tcflush(fd, termios.TCIOFLUSH)
    except BaseException:
        os.close(fd)
        raise
    return fd


def _open_with_pyserial(device: str, speed: int) -> Any:
    import serial

    class HeartbeatPort(serial.Serial):  # type: ignore[misc]
        def _reconfigure_port(self, force_update: bool = False) -> None:
            """Lock the port before its settings change. pyserial's `exclusive` refuses a driver that has no locks."""
            if device.startswith(PORTS):
                _restrict_permissions(self.fd)
            _lock(self.fd)
            super()._reconfigure_port(force_update)

        def _update_dtr_state(self) -> None:
            """Leave DTR to the driver, which raises it on open. A USB adapter may fail the request with EIO."""

        def _update_rts_state(self) -> None:
            """Leave RTS to the driver as well."""

    try:
        # This timeout sets VMIN to 1 and VTIME to 0. With VMIN 0, a read without data would look like a hangup.
        return HeartbeatPort(device, speed, inter_byte_timeout=0)
    except serial.SerialException as error:
        # The system's own error has the short text that the journal shows.
        raise (error.__context__ or error) from None


def _clear_inherited_modes(fd: int, baud: int) -> None:
    """Clear the modes that pyserial leaves as it finds them, such as BRKINT, IMAXBEL, HUPCL and Solaris's CRTSXOFF."""
    *_, special = termios.tcgetattr(fd)
    control = termios.CS8 | termios.CREAD | termios.CLOCAL
    termios.tcsetattr(fd, termios.TCSANOW, [0, 0, control, 0, baud, baud, special])


def close_port(fd: int) -> None:
    """Close the port. Pending output is discarded first, because close(2) may wait for it if the cable is pulled."""
    try:
        termios.tcflush(fd, termios.TCIOFLUSH)
    except termios.error:
        pass  # the device is gone
    os.close(fd)


def _restrict_permissions(fd: int) -> None:
    """The driver creates /dev/term/* with mode 0666, so that any user could take the heartbeats or lock the port."""
    with contextlib.suppress(OSError):
        mode = os.fstat(fd).st_mode
        if mode & 0o077:
            os.fchmod(fd, mode & 0o700)


def _lock(fd: int) -> None:
    """Lock the port. Raises OSError if another process holds the lock."""
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        if error.errno in (errno.EAGAIN, errno.EACCES):
            raise OSError(errno.EBUSY, os.strerror(errno.EBUSY)) from None
        # Not every driver has locks.
