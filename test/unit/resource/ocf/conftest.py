"""Gives each test its own directories for what agents and the type ocf write."""

import pytest

from sundog.resource.parts.ocf import agent


@pytest.fixture(autouse=True)
def own_directories(tmp_path, monkeypatch):
    monkeypatch.setattr(agent, "VOLATILE_DIRECTORY", str(tmp_path / "run"))
    monkeypatch.setattr(agent, "LOG_DIRECTORY", str(tmp_path))
    monkeypatch.delenv("SMF_FMRI", raising=False)
