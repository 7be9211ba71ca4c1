"""Fixtures shared by the simulation tests."""

import pytest

from sundog.core.group.group_agent import GroupAgent


@pytest.fixture
def stops_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let an owner stop a group as soon as SMF gives up on one of its resources, and inform the leader afterwards.

    After a failed start it does that too. This fixture gets the same reports from a group that has been online.
    """
    handle_group_failed = GroupAgent.handle_group_failed

    def handle_as_failed_start(agent, now, event):
        with monkeypatch.context() as patch:
            patch.setattr(GroupAgent, "_has_resource", lambda *_: False)
            return handle_group_failed(agent, now, event)

    monkeypatch.setattr(GroupAgent, "handle_group_failed", handle_as_failed_start)
