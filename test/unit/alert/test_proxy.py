"""Webhooks through Tinyproxy."""

import socket
import subprocess
import time

import pytest

from sundog.errors import SundogError
from sundog.net.tcp.certificate import create_certificate
from unit.alert.test_types import Hook, secret, tell
from unit.fake_servers import fake_server
from unit.ports import free_port

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def proxy(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tinyproxy")
    port = free_port()
    (folder / "config").write_text(
        f"Listen 127.0.0.1\nPort {port}\nBasicAuth ann s3cret\nLogLevel Connect\n"
        f'MaxClients 10\nTimeout 120\nLogFile "{folder}/log"\n'
    )
    with subprocess.Popen(["/usr/bin/tinyproxy", "-d", "-c", folder / "config"]) as process:
        try:
            deadline = time.monotonic() + 60
            while not is_listening(port):
                assert process.poll() is None and time.monotonic() < deadline
                time.sleep(0.02)
            yield {"proxy": f"http://127.0.0.1:{port}", "proxy_user": "ann"}, folder / "log"
        finally:
            process.kill()


def is_listening(port):
    with socket.socket() as line:
        return line.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.parametrize(
    ("scheme", "logged"), [("http", "POST http://127.0.0.1:{}/hooks/x9?a=b "), ("https", "CONNECT 127.0.0.1:{} ")]
)
@pytest.mark.full
def test_a_webhook_arrives_through_a_proxy_without_the_proxys_password(proxy, tmp_path, scheme, logged):
    (keys, log) = proxy
    hook = Hook()
    with fake_server(hook, create_certificate().context if scheme == "https" else None) as port:
        keys = {**keys, "url": f"{scheme}://127.0.0.1:{port}/hooks/x9?a=b", "certificate": "any"}
        tell("webhook", proxy_password_file=secret(tmp_path), **keys)
        with pytest.raises(SundogError, match="proxy 127.0.0.1 .*answers status 40[17]"):
            tell("webhook", proxy_password_file=secret(tmp_path, "wrong"), **keys)
    [head] = hook.heads
    assert head[0].startswith("POST /hooks/x9?a=b ") and "Authorization" not in str(head)
    assert logged.format(port) in log.read_text()


@pytest.mark.full
def test_the_receivers_certificate_is_checked_behind_a_proxy(proxy, tmp_path):
    with (
        fake_server(Hook(), create_certificate().context) as port,
        pytest.raises(SundogError, match="set 'certificate' to its file"),
    ):
        tell("webhook", url=f"https://127.0.0.1:{port}/", proxy_password_file=secret(tmp_path), **proxy[0])


def test_a_proxy_that_is_down_is_named():
    with pytest.raises(SundogError, match="^cannot send to proxy 127.0.0.1: Connection refused"):
        tell("webhook", url="https://127.0.0.1:1/", proxy=f"http://127.0.0.1:{free_port()}")
