"""Unit tests leave their host alone: notes go into a folder of theirs, and no daemon in them ends the host."""

from typing import Iterator

import pytest

from sundog.daemon import main
from sundog.resource import zone
from sundog.resource.parts import smbserver
from sundog.solaris.net import neighbours
from sundog.solaris.storage import pooldisks
from unit.replies import checked_replies


@pytest.fixture(autouse=True)
def notes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Not by the test's own monkeypatch, which would then be undone last."""
    folder = tmp_path_factory.getbasetemp() / "notes"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pooldisks, "FOLDER", str(folder / "pools"))
        patch.setattr(smbserver, "FOLDER", str(folder / "smb"))
        patch.setattr(neighbours, "ASKED", str(folder / "addresses"))
        patch.setattr(zone, "LOCKS", str(folder.parent))
        patch.setattr(main, "reset", lambda how: None)
        yield


@pytest.fixture(autouse=True)
def typed_replies() -> Iterator[None]:
    """Every reply of a real coordinator must match its type."""
    with checked_replies():
        yield
