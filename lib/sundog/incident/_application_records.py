"""The history record in which an owner passes on the meters' records for the applications of one group.

One record serves many applications, so that the move of a group costs a few records, however many zones it has.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

APPLICATION_RECORD = "APPLICATION-RECORD"


class MeterRecord(NamedTuple):
    """One row of the field `meters`. It stands for a SERVICE record about one application."""

    application: str
    code: str
    age_s: float  # for how long it has waited for the history record
    silent_s: float
    meter: Sequence[Any]  # a ServiceRecord
    fields: Mapping[str, Any]


def list_meter_records(entry: Mapping[str, Any]) -> Iterator[MeterRecord]:
    return (MeterRecord(*row) for row in entry.get("meters", ()))


def name_subject(group: str, application: str) -> str:
    """Return the name under which outages and totals are kept. No group's name has a slash, even under Pacemaker."""
    return f"{group}/{application}"


def split_subject(subject: str) -> tuple[str, str]:
    """Return the group and the application, which is "" for the group as a whole."""
    group, _, application = subject.partition("/")
    return group, application
