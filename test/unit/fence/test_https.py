"""HTTPS requests to hypervisors: which certificates are trusted, and that nothing outlasts the deadline."""

import contextlib
import http.server
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.fence.parts import https
from sundog.fence.parts.device import FenceFailed, NoAnswer
from sundog.fence.parts.https import HttpsServer, Response, find_fastest

REPLIES = {
    "/": b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
    "/redirect": b"HTTP/1.1 302 Found\r\nLocation: /\r\n\r\n",
    "/truncated": b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhello",
    "/garbage": b"hello\r\n",
    "/endless-header": b"HTTP/1.1 200 OK\r\nServer: ",
    "/endless-body": b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n",
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """An issuer, its certificates for this address and for another name, and an unrelated certificate."""
    folder = tmp_path_factory.mktemp("certificates")
    new_key = "req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN={0} -keyout {0}.key"
    sign = "x509 -req -in request -CA issuer.pem -CAkey issuer.key -CAcreateserial -extfile {0}.ext -out {0}.pem"
    commands = [f"{new_key.format(name)} -x509 -out {name}.pem" for name in ("issuer", "unrelated")]
    for name, subject in (("named", "IP:127.0.0.1"), ("misnamed", "DNS:other.example")):
        (folder / f"{name}.ext").write_text(f"subjectAltName={subject}\n")
        commands += [f"{new_key.format(name)} -out request", sign.format(name)]
    for command in commands:
        subprocess.run(["openssl", *command.split()], cwd=folder, check=True, capture_output=True)
    return folder


@contextlib.contextmanager
def serve(folder: Path, presented: str = "named", trusted: str = "issuer") -> Iterator[tuple[HttpsServer, list[str]]]:
    """Yield a client of a new server, and the paths that have been requested."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / f"{presented}.pem", folder / f"{presented}.key")
    requests: list[str] = []
    ended = threading.Event()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requests.append(self.path)
            self.wfile.write(REPLIES[self.path])
            while self.path.startswith("/endless") and not ended.wait(0.05):
                self.wfile.write(b"x")

    def handle(request: socket.socket, *args: Any) -> None:
        with contextlib.suppress(OSError), tls.wrap_socket(request, server_side=True) as secure:
            Handler(secure, *args)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handle) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield HttpsServer("device", "127.0.0.1", server.server_port, str(folder / f"{trusted}.pem")), requests
        finally:
            ended.set()
            server.shutdown()


def get(server: HttpsServer, path: str = "/", timeout_s: float = 60) -> Response:
    return server.request("GET", path, {}, None, time.monotonic() + timeout_s)


@pytest.mark.parametrize(("presented", "trusted"), [("named", "issuer"), ("named", "named"), ("misnamed", "misnamed")])
def test_certificate_is_trusted_if_pinned_or_issued_for_the_host(folder: Path, presented: str, trusted: str) -> None:
    with serve(folder, presented, trusted) as (server, _):
        assert get(server).body == b"hello"


@pytest.mark.parametrize("trusted", ["issuer", "named", "unrelated", "missing"])
def test_untrusted_server_gets_no_request(folder: Path, trusted: str) -> None:
    with serve(folder, "misnamed", trusted) as (server, requests), pytest.raises(FenceFailed) as caught:
        get(server)
    assert not isinstance(caught.value, NoAnswer) and not requests


def test_redirect_is_not_followed(folder: Path) -> None:
    with serve(folder) as (server, requests):
        assert get(server, "/redirect").status == 302 and requests == ["/redirect"]


@pytest.mark.parametrize("path", ["/truncated", "/garbage", "/endless-header", "/endless-body"])
def test_incomplete_reply_is_no_answer(folder: Path, path: str) -> None:
    with serve(folder) as (server, _), pytest.raises(NoAnswer):
        get(server, path, timeout_s=0.5)


def test_oversized_reply_is_refused(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(https, "MAX_RESPONSE_BYTES", 2)
    with serve(folder) as (server, _), pytest.raises(FenceFailed) as caught:
        get(server)
    assert not isinstance(caught.value, NoAnswer)


def test_hanging_name_lookup_ends_at_the_deadline(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    released = threading.Event()
    with serve(folder) as (server, _), pytest.raises(NoAnswer):
        monkeypatch.setattr(socket, "getaddrinfo", lambda *args: released.wait() and [])
        get(server, timeout_s=0.2)
    released.set()


def test_fastest_server_is_found_without_a_request(folder: Path) -> None:
    with serve(folder) as (server, requests), socket.create_server(("127.0.0.1", 0)) as listener:
        silent = server._replace(port=listener.getsockname()[1])
        assert find_fastest([silent, server], time.monotonic() + 600) == server
        assert find_fastest([silent], time.monotonic() + 0.1) is None
        assert not requests
