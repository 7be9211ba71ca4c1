"""The console behind a reverse proxy."""

import re
from types import SimpleNamespace

import pytest
from starlette.requests import Request

from sundog.console import pages, settings
from sundog.console.request_context import client_address


@pytest.mark.parametrize(
    "peer, forwarded, address",
    [
        ("192.0.2.1", "10.0.0.1, 10.0.0.7", "10.0.0.7"),
        ("::ffff:192.0.2.1", "fd00::7", "fd00::7"),
        ("192.0.2.1", "unknown", "192.0.2.1"),
        ("192.0.2.2", "10.0.0.7", "192.0.2.2"),
    ],
)
def test_only_a_configured_proxy_may_report_the_client_address(tmp_path, peer, forwarded, address):
    (tmp_path / "console.yaml").write_text("proxies: [192.0.2.1]")
    (tmp_path / "cluster.yaml").write_text("cluster: shop")
    console = SimpleNamespace(settings=settings.load(str(tmp_path / "console.yaml"), str(tmp_path / "cluster.yaml")))
    assert (
        client_address(
            Request(
                {
                    "type": "http",
                    "app": SimpleNamespace(state=SimpleNamespace(console=console)),
                    "client": (peer, 1),
                    "headers": [(b"x-forwarded-for", forwarded.encode())],
                }
            )
        )
        == address
    )


def test_page_uses_no_absolute_paths():
    files = [*pages.HERE.glob("static/**/*.*"), *pages.HERE.glob("templates/*")]
    rooted = re.compile(r"""["`(]/(api|static|language|login|manual)/""")
    assert files and [path.name for path in files if rooted.search(path.read_text(encoding="utf-8"))] == []
