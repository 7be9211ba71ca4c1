"""No TLS context accepts TLS 1.0 or 1.1 by accident."""

import re
import ssl
from pathlib import Path

import pytest

import sundog
from sundog.net import tls_contexts


@pytest.mark.parametrize("name", [name for name in vars(tls_contexts) if name.startswith("create_")])
def test_old_versions_are_refused(name: str) -> None:
    assert getattr(tls_contexts, name)().minimum_version == ssl.TLSVersion.TLSv1_2


def test_contexts_are_created_in_two_places_only() -> None:
    top = Path(sundog.__file__).parent
    creation = re.compile(r"SSLContext\(|create_default_context\(|minimum_version")
    found = {str(path.relative_to(top)) for path in top.rglob("*.py") if creation.search(path.read_text("utf-8"))}
    assert found == {"net/tls_contexts.py", "net/pinned_tls.py"}
