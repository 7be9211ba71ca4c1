"""Journal codes of placement rules between groups."""

from sundog.codes.code_definition import NOTICE, WARNING, JournalCode
from sundog.messages import msg

PLACEMENT: dict[str, JournalCode] = {
    "GROUP-WAITS": JournalCode(250, NOTICE, "leader", "the start or stop of a group waits for the listed groups"),
    "DISPLACED": JournalCode(
        251,
        WARNING,
        "leader",
        "a group is being stopped to make room for a group with a higher priority",
        msg("bring back the missing node; the group starts automatically when there is room"),
    ),
}
