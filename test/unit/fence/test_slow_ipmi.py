"""The real ipmitool against ipmi_sim, behind a relay that delays one step of the login."""

import contextlib
import select
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

from sundog.config.model import FenceLevel
from sundog.fence.ipmi import IpmiDevice, Params
from sundog.fence.parts.device import ON, LoginRefused, NoAnswer
from sundog.system.run import CommandResult, run
from sunlab.bmc.simulator import CONTROLLER

pytestmark = [pytest.mark.full, pytest.mark.skipif(not shutil.which("ipmi_sim"), reason="needs ipmi_sim")]

#: The authentication type RMCP+ and a payload type, which follow the four bytes of the RMCP header.
REPLIES = {"open session": b"\x06\x11", "RAKP 2": b"\x06\x13", "RAKP 4": b"\x06\x15"}


class Relay(threading.Thread):
    """Passes datagrams between ipmitool and the controller, and holds back replies of the type `delayed`."""

    def __init__(self, folder: Path, controller: tuple[str, int]) -> None:
        super().__init__()
        self.password = folder / "password"
        self.controller = controller
        self.front = socket.socket(type=socket.SOCK_DGRAM)
        self.front.bind(("127.0.0.1", 0))
        self.delayed = b""
        self.delay_s = 1.3
        self.is_ending = False
        self.calls: list[CommandResult] = []

    def run(self) -> None:
        backs: dict[tuple[str, int], socket.socket] = {}
        with self.front, contextlib.ExitStack() as stack:
            while not self.is_ending:
                ready = select.select([self.front, *backs.values()], [], [], 0.1)[0]
                for client, back in backs.items():
                    if back in ready:
                        reply = back.recv(4096)
                        time.sleep(self.delay_s if reply[4:6] == self.delayed else 0)
                        self.front.sendto(reply, client)
                if self.front in ready:
                    request, client = self.front.recvfrom(4096)
                    if client not in backs:
                        backs[client] = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                    backs[client].sendto(request, self.controller)

    def run_ipmitool(self, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        self.calls.append(run([argv[0], "-p", str(self.front.getsockname()[1]), *argv[1:]], timeout_s=timeout_s))
        return self.calls[-1]

    def device(self, cipher: int | None = 3, password: str = "s3cret") -> IpmiDevice:
        self.password.touch(0o600)
        self.password.write_text(password + "\n")
        params = Params("127.0.0.1", "sundog", str(self.password), cipher)
        return IpmiDevice(FenceLevel("ipmi", params), "n1", self.run_ipmitool)


@pytest.fixture
def relay(tmp_path: Path) -> Iterator[Relay]:
    with socket.socket(type=socket.SOCK_DGRAM) as free:
        free.bind(("127.0.0.1", 0))
        made = Relay(tmp_path, free.getsockname())
    (tmp_path / "chassis").write_text("#!/bin/sh\necho power:1\n")
    (tmp_path / "chassis").chmod(0o755)
    (tmp_path / "controller.emu").write_text(CONTROLLER)
    (tmp_path / "lan.conf").write_text(
        f'name "n1"\nset_working_mc 0x20\nstartlan 1\n addr 127.0.0.1 {made.controller[1]}\n priv_limit admin\n'
        f' allowed_auths_operator md5\n guid {1:032x}\nendlan\nchassis_control "./chassis"\n'
        'user 2 true "sundog" "s3cret" admin 10 md5\n'
    )
    argv = ["ipmi_sim", "-c", "lan.conf", "-f", "controller.emu", "-s", ".", "-n"]
    with subprocess.Popen(argv, cwd=tmp_path, stdin=subprocess.DEVNULL) as controller:
        made.start()
        yield made  # ipmitool repeats its first request until the controller listens
        made.is_ending = True
        made.join()
        controller.kill()


@pytest.mark.parametrize("step", REPLIES)
def test_a_slow_login_succeeds(relay: Relay, step: str) -> None:
    relay.delayed = REPLIES[step]
    assert relay.device().status(20) == ON


def test_a_login_that_is_too_slow_is_not_called_refused(relay: Relay) -> None:
    relay.delayed = REPLIES["RAKP 2"]
    relay.delay_s = 3.5
    with pytest.raises(NoAnswer, match="the login in time"):
        relay.device().status(10)


def test_a_wrong_password_is_tried_once(relay: Relay) -> None:
    relay.delayed = REPLIES["RAKP 2"]
    device = relay.device(cipher=None, password="wrong")
    device.memory["cipher"] = "3"
    with pytest.raises(LoginRefused):
        device.status(20)
    assert len(relay.calls) == 1


def test_the_cipher_is_found_again_only_if_it_stops_working(relay: Relay) -> None:
    """ipmi_sim ignores the request for its cipher suites, and does not have suite 17."""
    device = relay.device(cipher=None)
    device.memory["cipher"] = "17"
    assert device.status(20) == ON and device.status(20) == ON
    assert [("-C" in call.argv, call.ok) for call in relay.calls] == [(True, False), (False, True), (True, True)]
