"""The catalog refresh in the attach of ipkg, lipkg and sparse (omniosorg/pkg5: `pkg copy-publishers-from`).

The zone gets the host's publishers, and pkg asks each of their servers. The attach goes on whether or not they answer,
but only after pkg has used up its tries and timeouts, which the environment can change (pkg(1)).
"""

from __future__ import annotations

import os

STATE = "/var/pkg/state/lab.json"  # as in sunlab.ips.installation, which is too slow to import for each attach
DEFAULTS = {"PKG_CLIENT_MAX_TIMEOUT": 4, "PKG_CLIENT_CONNECT_TIMEOUT": 60, "PKG_CLIENT_LOWSPEED_TIMEOUT": 30}


def setting(name: str) -> int:
    text = os.environ.get(name, "")
    return int(text) if text.isdigit() else DEFAULTS[name]


def origins() -> list[str]:
    """Return the HTTP and HTTPS origins of the host's publishers."""
    import json

    try:
        with open(STATE) as file:
            publishers = json.load(file).get("publishers", {})
    except FileNotFoundError:
        return []
    return [
        url
        for publisher in publishers.values()
        for url in publisher["origins"]
        if url.startswith(("http://", "https://"))
    ]


def is_responding(origin: str) -> bool:
    """Return whether the server responds to a single attempt: connect, send a request and wait for the first byte."""
    import socket
    from urllib.parse import urlsplit

    url = urlsplit(origin)
    server = (url.hostname, url.port or (443 if url.scheme == "https" else 80))
    try:
        with socket.create_connection(server, setting("PKG_CLIENT_CONNECT_TIMEOUT") or None) as connection:
            connection.settimeout(setting("PKG_CLIENT_LOWSPEED_TIMEOUT") or None)
            connection.sendall(f"GET {url.path.rstrip('/')}/versions/0/ HTTP/1.0\r\n\r\n".encode())
            return bool(connection.recv(1))
    except OSError:
        return False


def refresh() -> None:
    for origin in origins():
        for _ in range(setting("PKG_CLIENT_MAX_TIMEOUT")):
            if is_responding(origin):
                break
