"""A released format never changes: each class that nodes send or store gains fields only in a later format.

A node refuses a value with a field that it does not know, so one such field can cut it off during an upgrade.
"""

from dataclasses import MISSING, field, fields, make_dataclass
from pkgutil import resolve_name

import pytest

from sundog.core.ledger import formats
from unit.compatibility.releases import COMMITS, run_with_library

LATEST = max(COMMITS)
#: The types that are given to net/codec.py.
ENCODED_TYPES = [
    "sundog.core.messages.frames:Body",
    "sundog.core.messages.effects:VoteState",
    "sundog.core.lead.forced_quorum:Survivor",
    "sundog.quorum.zookeeper:ZnodeContents",
]
#: The classes that have moved since the latest release.
MOVED = {}
REMEDY = f"""\
Keep the order of the released fields. Put each new field last, with a default, and in format {LATEST + 1}.
See docs/developer/formats.md#open-a-format.
"""


def is_in_open_format(new_field):
    has_default = new_field.default is not MISSING or new_field.default_factory is not MISSING
    return has_default and LATEST < new_field.metadata.get("format", formats.FIRST) <= formats.NEWEST


def find_misplaced_fields(kind, released):
    """Return the released fields that have lost their position, and the new fields that are not in the open format."""
    today = fields(kind)
    names = [one.name for one in today]
    moved = [name for position, name in enumerate(released) if names[position : position + 1] != [name]]
    return moved + [one.name for one in today if one.name not in released and not is_in_open_format(one)]


def test_every_new_field_comes_last_and_belongs_to_the_open_format(library_of):
    released = run_with_library(library_of(LATEST), "encoded_fields.py", ENCODED_TYPES)
    assert "sundog.core.ledger.ledger:Failure" in released
    found = [
        f"{path}.{name}"
        for path, names in released.items()
        for name in find_misplaced_fields(resolve_name(MOVED.get(path, path)), names)
    ]
    assert not found, REMEDY + "\n".join(found)


@pytest.mark.parametrize(
    "position, options, expected",
    [
        (1, {"default": 0, "metadata": {"format": LATEST + 1}}, []),
        (0, {"default": 0, "metadata": {"format": LATEST + 1}}, ["old"]),
        (1, {"default": 0, "metadata": {"format": LATEST}}, ["new"]),
        (1, {"default": 0, "metadata": {"format": LATEST + 2}}, ["new"]),
        (1, {"default": 0}, ["new"]),
        (0, {"metadata": {"format": LATEST + 1}}, ["old", "new"]),
    ],
)
def test_a_misplaced_field_is_found(position, options, expected, monkeypatch):
    monkeypatch.setattr(formats, "NEWEST", LATEST + 1)
    members = [("old", int, field(default=0))]
    members.insert(position, ("new", int, field(**options)))
    assert find_misplaced_fields(make_dataclass("Record", members), ["old"]) == expected
