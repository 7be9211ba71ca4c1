"""Group states are plain strings on the wire, whether this version knows them or not."""

import pytest

from sundog.core.ledger.ledger import GroupEntry
from sundog.core.messages.frames import GroupReport
from sundog.net.codec import FrameError, pack, unpack


@pytest.mark.parametrize("value", [GroupEntry("standby", wanted="promoted"), GroupReport("web", 1, "standby")])
def test_a_state_of_a_later_version_passes_through(value):
    assert unpack(type(value), pack(value)) == value


def test_a_state_that_is_no_string_is_refused():
    with pytest.raises(FrameError, match="str expected"):
        unpack(GroupReport, b'j["web",1,7,""]')
