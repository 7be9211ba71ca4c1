"""Fixtures shared by the simulation tests."""

import pytest

from sundog.core.ledger import formats


@pytest.fixture
def first_release(monkeypatch: pytest.MonkeyPatch) -> None:
    """Behave like the first release: an owner stops a group as soon as SMF gives up on one of its resources, and
    informs the leader afterwards.
    """
    monkeypatch.setattr(formats, "SHOWN", {})
