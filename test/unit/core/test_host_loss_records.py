"""The record of a lost host quotes an error for what it is."""

from sundog.core.lead._host_loss_records import _blame_groups
from sundog.core.ledger.ledger import STOPPING, Failure, GroupEntry


def test_failed_start_is_not_quoted_as_the_error_of_the_stop():
    entry = GroupEntry(state=STOPPING, owner="n1", epoch=1, failures=(Failure("n1", 1, "wiki: no licence", epoch=1),))
    assert _blame_groups({"web": entry})["web"].detail == "it was being stopped after this failure: wiki: no licence"
