"""A serial port that carries heartbeats is closed to other users, and behaves the same with every driver."""

import errno
import fcntl
import os
import termios

import pytest

from sundog.net import serial_port


def test_the_port_loses_the_open_mode_that_its_driver_gave_it(monkeypatch):
    ends = os.openpty()
    try:
        device = os.ttyname(ends[1])
        os.chmod(device, 0o666)
        monkeypatch.setattr(serial_port, "PORTS", (device,))
        serial_port.close_port(serial_port.open_port(device, 9600))
        assert os.stat(device).st_mode & 0o777 == 0o600
    finally:
        for end in ends:
            os.close(end)


@pytest.fixture
def device():
    ends = os.openpty()
    yield os.ttyname(ends[1])
    for end in ends:
        os.close(end)


def test_a_read_without_data_is_not_a_hangup_and_children_do_not_inherit_the_port(device):
    fd = serial_port.open_port(device, 9600)
    try:
        assert not os.get_inheritable(fd)
        with pytest.raises(BlockingIOError):
            os.read(fd, 1)
    finally:
        serial_port.close_port(fd)


def test_a_second_open_is_refused_before_it_changes_the_speed(device):
    fd = serial_port.open_port(device, 9600)
    try:
        with pytest.raises(OSError) as refused:
            serial_port.open_port(device, 19200)
        assert refused.value.errno == errno.EBUSY and termios.tcgetattr(fd)[5] == termios.B9600
    finally:
        serial_port.close_port(fd)


@pytest.mark.parametrize("call, code", [("flock", errno.ENOSYS), ("ioctl", errno.EIO)])
def test_a_driver_needs_neither_locks_nor_modem_lines(device, monkeypatch, call, code):
    def refuse(*_):
        raise OSError(code, os.strerror(code))

    monkeypatch.setattr(fcntl, call, refuse)
    serial_port.close_port(serial_port.open_port(device, 9600))


def test_a_file_that_is_not_a_terminal_gives_the_error_of_the_system(tmp_path):
    (tmp_path / "file").touch()
    with pytest.raises(termios.error) as refused:
        serial_port.open_port(str(tmp_path / "file"), 9600)
    assert refused.value.args == (errno.ENOTTY, os.strerror(errno.ENOTTY))
