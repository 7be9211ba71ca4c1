"""The record of a lost host quotes an error for what it is."""

from sundog.core.lead._host_loss_records import _blame_groups
from sundog.core.ledger.ledger import STOPPING, Failure, GroupEntry, Ledger


def test_failed_start_is_not_quoted_as_the_error_of_the_stop():
    entry = GroupEntry(state=STOPPING, owner="n1", epoch=1, failures=(Failure("n1", 1, "wiki: no licence", epoch=1),))
    groups = {"web": entry}
    loss = _blame_groups(groups, Ledger(groups=groups))["web"]
    assert loss.detail == "it was being stopped after this failure: wiki: no licence"
