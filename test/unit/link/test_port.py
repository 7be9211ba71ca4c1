"""A serial port that carries heartbeats is closed to other users."""

import os

from sundog.link import port


def test_the_port_loses_the_open_mode_that_its_driver_gave_it(monkeypatch):
    ends = os.openpty()
    try:
        device = os.ttyname(ends[1])
        os.chmod(device, 0o666)
        monkeypatch.setattr(port, "PORTS", (device,))
        port.closed(port.opened(device, 9600))
        assert os.stat(device).st_mode & 0o777 == 0o600
    finally:
        for end in ends:
            os.close(end)
