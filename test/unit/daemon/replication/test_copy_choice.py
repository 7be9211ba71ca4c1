"""`--accept-loss` and the status order copies by their history, whatever the times of their rounds."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from sundog.cli.parts import accept_loss_option
from sundog.cli.replica import format_list
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.messages.replicas import ReplicaStatus
from sundog.core.replica.local_replica import LocalReplica
from sundog.daemon.replication.accept_replica_loss import choose_copy, find_loss
from sundog.daemon.replication.translation import copies_for_core
from sundog.errors import NotPermitted
from sundog.replication.duties import CopyReport, CopyState, TimelineEnd
from unit.config.test_replicas import SHOP, config, read
from unit.daemon.replication.test_duties_and_status import message, status_of

NO_SOURCE = ReplicaRecord("tank/shop", 5.0)


def standby(*history, created=100):
    ends = tuple(TimelineEnd(*end) for end in history)
    return CopyReport(CopyState.COMPLETE, hash(history), created=created, history=ends)


def source(*history, created=100, started_txg=0):
    return replace(standby(*history, created=created), was_source=True, started_txg=started_txg)


AFTER_FAILOVER = {"n1": source((1, 52), created=102), "n2": source((2, 0), (1, 50))}


@pytest.mark.parametrize(
    "older, newer",
    [
        pytest.param(*AFTER_FAILOVER.values(), id="the last round did not arrive"),
        pytest.param(source((1, 50), started_txg=40), source((2, 0), (1, 50)), id="restart before the failover"),
        pytest.param(source((1, 50)), standby((3, 4), (2, 9), (1, 50)), id="two failovers"),
        pytest.param(standby((1, 50), created=900), standby((1, 60)), id="the clock was set back"),
        pytest.param(standby((1, 50)), source((1, 50)), id="the source of the same round"),
        pytest.param(standby((1, 50)), source((2, 0), (1, 50)), id="a takeover of the same round"),
    ],
)
def test_consent_goes_to_the_later_copy(older, newer):
    assert choose_copy("shop", NO_SOURCE, {"n1": older, "n2": newer}, False) == "n2"
    assert choose_copy("shop", NO_SOURCE, {"n1": newer, "n2": older}, False) == "n1"


def test_of_equal_copies_the_preferred_node_is_chosen():
    assert choose_copy("shop", NO_SOURCE, dict.fromkeys(("n2", "n1"), standby((1, 50))), False) == "n2"


@pytest.mark.parametrize(
    "first, second",
    [
        pytest.param(source((2, 0), (1, 50)), source((3, 0), (1, 50)), id="both took over"),
        pytest.param(source((1, 50), started_txg=50), source((2, 0), (1, 50)), id="restart after the failover"),
        pytest.param(standby((1, 90)), source((2, 0), (1, 50)), id="the old timeline went on"),
        pytest.param(source((1, 50)), standby((1, 60)), id="the source's pool was restored"),
        pytest.param(source((1, 50)), source((2, 50)), id="unrelated"),
    ],
)
def test_copies_that_cannot_be_ordered_need_a_named_node(first, second):
    with pytest.raises(NotPermitted, match=r"on n1 .*on n2 "):
        choose_copy("shop", NO_SOURCE, {"n1": first, "n2": second}, False)
    assert choose_copy("shop", NO_SOURCE, {"n1": first}, True) == "n1"


def test_the_list_and_the_dry_runs_show_which_copy_is_newer():
    group = read(config(SHOP)).cluster.groups["shop"]
    replication = SimpleNamespace(
        exchange=SimpleNamespace(fetch=AsyncMock(return_value={})),
        knowledge=lambda _, node: SimpleNamespace(copy=AFTER_FAILOVER[node]),
    )
    newest, older = (
        asyncio.run(find_loss(replication, group, GroupEntry(replica=NO_SOURCE), node)) for node in ("", "n1")
    )
    assert (newest[0], older[0]) == ("n2", "n1") and older[1]["at_most_s"] >= newest[1]["at_most_s"]
    status = status_of(NO_SOURCE, **{node: (message(copy=copy), 0.0) for node, copy in AFTER_FAILOVER.items()})
    dry_run = accept_loss_option.describe("shop", accept_loss_option.DataLoss("n1", [], older[1]), True)
    for text in (format_list([status], {}), *dry_run[-1:]):
        words = " ".join(text.split())
        assert "n1 older source" in words and "n2 newest source" in words


def test_heartbeats_carry_the_history():
    replica = LocalReplica("n1", "run", "shop", read(config(SHOP)).cluster.groups["shop"].replica)
    copy = copies_for_core({"n1": source((1, 50), started_txg=40)})["n1"]
    replica.record_status(0.0, ReplicaStatus("shop", "tank/shop", "", 0, copy))
    ledger = Ledger(format=formats.OLDEST, groups={"shop": GroupEntry(replica=NO_SOURCE)})
    replica.follow(0.0, ledger, ("n1", "n2"), "stopped", False, 2.0)
    reported = replica.build_beat(0.0).copy
    assert (reported.history, reported.started_txg) == (((1, 50),), 40)


def test_a_source_that_has_dropped_its_record_is_not_passed_over_for_a_standby():
    copies = {"n1": CopyReport(CopyState.FOREIGN), "n2": standby((1, 50))}
    with pytest.raises(NotPermitted, match=r"cannot be ordered.* on n2 .* on n1 "):
        choose_copy("shop", NO_SOURCE, copies, False)
    assert [choose_copy("shop", NO_SOURCE, {node: copies[node]}, True) for node in copies] == ["n1", "n2"]
    assert choose_copy("shop", replace(NO_SOURCE, source="n3"), copies, False) == "n2"
