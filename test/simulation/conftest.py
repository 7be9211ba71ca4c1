"""Fixtures shared by the simulation tests."""

import pytest

from sundog.core.ledger._features import Feature


@pytest.fixture
def stops_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let an owner stop a group as soon as SMF gives up on one of its resources, and inform the leader afterwards.

    After a failed start it does that too. This fixture gets the same reports from a group that has been online.
    """
    monkeypatch.setattr(Feature, "UNHEALTHY_REPORTS", 99)
