"""The state timestamps of groups survive a restart of the daemon, and tolerate a damaged file."""

from pathlib import Path

import pytest

from sundog.core.ledger.ledger import GroupEntry
from sundog.daemon.timestamps import group_state_times
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.terminal.formatting import group_rows

ONLINE = GroupEntry("online", "n1", 4, reason="chosen")


def test_state_and_reason_have_separate_timestamps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = iter(["one", "two", "three"])
    monkeypatch.setattr(group_state_times.time, "strftime", lambda *_: next(clock))
    timestamps = GroupTimestamps(str(tmp_path / "since"))
    assert timestamps.status_fields(0, "web")["since"] is None
    timestamps.update(10, {"web": ONLINE})
    timestamps.update(20, {"web": GroupEntry("online", "n1", 4, reason="db does not answer")})
    assert timestamps.status_fields(25, "web") == {"since_s": 15, "since": "one", "why_since": "two"}
    timestamps.update(30, {"web": GroupEntry("stopping", "n1", 4, reason="db does not answer")})
    assert timestamps.status_fields(31, "web") == {"since_s": 1, "since": "three", "why_since": "three"}


def test_timestamps_survive_daemon_restart(tmp_path: Path) -> None:
    GroupTimestamps(str(tmp_path / "since")).update(10, {"web": ONLINE})
    later = GroupTimestamps(str(tmp_path / "since"))
    later.update(100, {"web": ONLINE})
    assert later.status_fields(110, "web")["since_s"] == 100


@pytest.mark.parametrize("text", ["", "[]", "{", '{"web": 5}', '{"web": ["a", "b", "c", "d", "e"]}', "\x00"])
def test_damaged_file_is_ignored(text: str, tmp_path: Path) -> None:
    (tmp_path / "since").write_text(text)
    timestamps = GroupTimestamps(str(tmp_path / "since"))
    timestamps.update(10, {"web": ONLINE})
    assert timestamps.status_fields(11, "web")["since_s"] == 1


def test_unwritable_file_is_tolerated(tmp_path: Path) -> None:
    timestamps = GroupTimestamps(str(tmp_path / "nowhere" / "since"))
    timestamps.update(10, {"web": ONLINE})
    assert timestamps.status_fields(11, "web")["since_s"] == 1


def test_state_from_before_node_joined_is_shown_as_lower_bound(tmp_path: Path) -> None:
    GroupTimestamps(str(tmp_path / "since")).update(10, {"web": ONLINE}, late=True)
    timestamps = GroupTimestamps(str(tmp_path / "since"))

    def shown() -> str:
        entry = {"state": "online", "owner": "n1", "why": "chosen", **timestamps.status_fields(94, "web")}
        return " ".join(group_rows({"groups": {"web": entry}})[0])

    assert ">84 s" in shown() and shown().endswith("chosen")
    timestamps.update(20, {"web": GroupEntry("online", "n1", 4, reason="db does not answer")})
    assert ">84 s" in shown() and "chosen (" in shown()
    timestamps.update(30, {"web": GroupEntry("online", "n2", 5)})
    assert " 64 s" in shown()
