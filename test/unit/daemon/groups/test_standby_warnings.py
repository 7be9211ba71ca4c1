"""A standby that is not ready logs that once, but not for a group that is just leaving it."""

from sundog.daemon.groups.standby_warnings import StandbyWarnings

GROUPS = {"web": None, "db": None}


def test_problem_found_by_two_checks_is_logged_once_and_so_is_its_end() -> None:
    told: list[tuple[str, ...]] = []
    standby = StandbyWarnings(lambda *said: told.append(said))
    standby.record_check({"web": "pool tank is on no device"}, GROUPS)
    standby.record_check({}, GROUPS)
    assert told == []
    for _ in range(3):
        standby.record_check({"web": "pool tank is on no device"}, GROUPS)
    assert told == [
        ("STANDBY-UNFIT", "warning", "this node is not ready to run group web: pool tank is on no device", "web")
    ]
    standby.record_check({"db": "no"}, GROUPS)
    assert told[1:] == [("STANDBY-FIT", "notice", "this node is ready to run group web again", "web")]


def test_removed_group_is_not_logged_as_ready_again() -> None:
    told: list[tuple[str, ...]] = []
    standby = StandbyWarnings(lambda *said: told.append(said))
    for _ in range(2):
        standby.record_check({"web": "no"}, GROUPS)
    standby.record_check({}, {"db": None})
    assert len(told) == 1


def test_new_reason_is_logged_once_it_is_stable() -> None:
    told: list[tuple[str, ...]] = []
    standby = StandbyWarnings(lambda *said: told.append(said))
    for why in ("no brand", "no brand", "3 pools", "4 pools", "no pool", "no pool", "no pool"):
        standby.record_check({"web": why}, GROUPS)
    assert [text.rpartition(": ")[2] for _, _, text, _ in told] == ["no brand", "no pool"]
