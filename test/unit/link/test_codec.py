"""The codec caches group entries that stay the same from one ledger to the next."""

import pytest

from sundog.core.ledger.ledger import GroupEntry
from sundog.link.codec import FrameError, pack, unpack


def test_an_entry_that_is_remembered_does_not_pass_for_one_of_other_types():
    packed = pack(GroupEntry(epoch=1))
    assert unpack(GroupEntry, packed) is unpack(GroupEntry, packed)
    for wrong in (b"true", b"1.0"):
        with pytest.raises(FrameError):
            unpack(GroupEntry, packed.replace(b"1", wrong))


def test_an_entry_is_not_taken_for_one_that_had_its_address():
    assert all(unpack(GroupEntry, pack(GroupEntry(epoch=epoch))).epoch == epoch for epoch in range(2500))
