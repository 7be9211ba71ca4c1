"""What worlds may have in common."""

import pytest

from sundog.core.ledger import formats


@pytest.fixture
def first_release(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its owners stop a group by themselves as soon as SMF gives one of its resources up, and tell the leader later."""
    monkeypatch.setattr(formats, "SHOWN", {})
