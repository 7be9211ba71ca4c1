"""The codec caches group entries that stay the same from one ledger to the next."""

import pytest

from sundog.core.ledger.ledger import GroupEntry
from sundog.net.codec import FrameError, pack, unpack


def test_cached_entry_is_not_returned_for_equal_values_of_other_types():
    packed = pack(GroupEntry(epoch=1))
    assert unpack(GroupEntry, packed) is unpack(GroupEntry, packed)
    for wrong in (b"true", b"1.0"):
        with pytest.raises(FrameError):
            unpack(GroupEntry, packed.replace(b"1", wrong))


def test_cache_is_not_confused_by_a_reused_object_id():
    assert all(unpack(GroupEntry, pack(GroupEntry(epoch=epoch))).epoch == epoch for epoch in range(2500))
