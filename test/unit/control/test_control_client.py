"""The client's errors for a socket that does not reply like a coordinator."""

import socket
import threading
from pathlib import Path

import pytest

from sundog.control.client import Control, NoDaemon


@pytest.mark.parametrize(
    ("said", "what", "remedy"),
    [
        (b"", "closed the connection", ""),
        (b'{"ok": tr', "closed the connection", ""),
        (b"220 mail.example.com\n", "malformed reply", "Sundog's control socket"),
        (b"[1]\n", "malformed reply", "Sundog's control socket"),
    ],
)
def test_closed_connection_is_distinguished_from_another_protocol(
    tmp_path: Path, said: bytes, what: str, remedy: str
) -> None:
    path = str(tmp_path / "control")
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as listener:
        listener.bind(path)
        listener.listen()

        def answer() -> None:
            client, _ = listener.accept()
            with client:
                client.recv(4096)
                client.sendall(said)

        server = threading.Thread(target=answer)
        server.start()
        with pytest.raises(NoDaemon, match=what) as error:
            Control(path, 5.0).status()
        server.join()
    assert remedy in error.value.remedy and not error.value.absent
