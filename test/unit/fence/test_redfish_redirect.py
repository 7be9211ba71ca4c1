"""Redfish services that redirect a path without a trailing slash to the path with one."""

import http.client
import http.server
import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.fence.parts.device import OFF, FenceFailed
from sundog.fence.parts.https import PinnedConnection
from sundog.fence.redfish import Params as Redfish
from sundog.fence.redfish import RedfishDevice


class Controller(http.server.ThreadingHTTPServer):
    """`to` is the redirect target for a path without a trailing slash; {} stands for the requested path."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.to = "{}/"
        self.asked: list[str] = []


class Handler(http.server.BaseHTTPRequestHandler):
    server: Controller

    def do_GET(self) -> None:
        asked = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.asked.append(f"{self.command} {self.path} {asked}".strip())
        text = json.dumps({"PowerState": "Off", "Members": [{"@odata.id": "/redfish/v1/Systems/1"}]}).encode()
        if self.path.endswith("/"):
            self.send_response(200)
        else:
            self.send_response(308)
            self.send_header("Location", self.server.to.format(self.path))
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_GET

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the request log."""


@pytest.fixture
def controller(monkeypatch: pytest.MonkeyPatch) -> Iterator[Controller]:
    """Serve Redfish without TLS."""
    monkeypatch.setattr(PinnedConnection, "connect", http.client.HTTPConnection.connect)
    made = Controller()
    threading.Thread(target=made.serve_forever, args=(0.01,)).start()
    yield made
    made.shutdown()
    made.server_close()


@pytest.fixture
def device(controller: Controller, tmp_path: Path) -> RedfishDevice:
    password = tmp_path / "bmc"
    password.touch(0o600)
    password.write_text("s3cret\n")
    params = Redfish("127.0.0.1", "sundog", str(password), "unchecked", port=controller.server_port)
    made = RedfishDevice(FenceLevel("redfish", params), "n1")
    made.memory["login"] = "basic"  # as after the first contact
    return made


@pytest.mark.parametrize("to", ["{}/", "https://127.0.0.1{}/", "//127.0.0.1:443{}/"])
def test_a_redirect_to_another_path_is_followed(controller: Controller, device: RedfishDevice, to: str) -> None:
    controller.to = to
    assert device.status(5) == OFF
    device.off(5)
    order = '{"ResetType": "ForceOff"}'
    reset = "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset"
    assert controller.asked[-2:] == [f"POST {reset} {order}", f"POST {reset}/ {order}"]


@pytest.mark.parametrize("to", ["https://10.9.0.2{}/", "//10.9.0.2{}/", "//[{}"])
def test_redirect_to_another_host_is_refused(controller: Controller, device: RedfishDevice, to: str) -> None:
    controller.to = to
    with pytest.raises(FenceFailed, match="redfish 127.0.0.1 redirects GET /redfish/v1/Systems to another host"):
        device.status(5)
    assert len(controller.asked) == 1


def test_second_redirect_is_refused(controller: Controller, device: RedfishDevice) -> None:
    controller.to = "{}"
    with pytest.raises(FenceFailed, match="refused GET /redfish/v1/Systems .output: status 308"):
        device.status(5)
    assert len(controller.asked) == 2
