"""Codes of the rules between groups."""

from sundog.codes.code import NOTICE, WARNING, Code

PLACEMENT: dict[str, Code] = {
    "GROUP-WAITS": Code(250, NOTICE, "leader", "the start or the stop of a group waits for the groups that are named"),
    "DISPLACED": Code(
        251,
        WARNING,
        "leader",
        "a group is stopped to make room for one of a higher priority",
        "bring back the host that is missing; the group starts by itself when there is room",
    ),
}
