"""The history says why a node was given up, and why a group is offline."""

from dataclasses import replace

import pytest

from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, Ledger, Member
from sundog.daemon._history.cluster_history import describe_changes


@pytest.mark.parametrize(
    ("version", "text"),
    [(8, "n1 is off: it reads off"), (9, "n1 is down, or cut off from the others")],
    ids=["proof came first", "order is unknown"],
)
def test_node_down_gives_the_proof(version: int, text: str) -> None:
    member = Member(boot_id="b1", incarnation=1, hostid="1")
    before = Ledger(version=7, members={"n1": member}, groups={"web": replace(NEW_ENTRY, owner="n1", state=ONLINE)})
    freed = replace(NEW_ENTRY, owner="n1").with_causes(codes.Cause(codes.NODE_OFF, "n1", detail="it reads off"))
    after = Ledger(version=version, members={"n1": replace(member, joined=False)}, groups={"web": freed})
    assert [line.text for line in describe_changes(before, after) if line.code == "NODE-DOWN"] == [text]


@pytest.mark.parametrize("state", ["stopping", "stop-failed", "offline"])
@pytest.mark.parametrize(
    ("cause", "recorded"),
    [
        (codes.FAILOVER, codes.OFFLINE_REQUESTED),
        (codes.NODE_SILENT, codes.OFFLINE_REQUESTED),
        (codes.FINAL_STOP, codes.FINAL_STOP),
    ],
)
def test_offline_order_is_recorded_although_the_ledger_keeps_another_cause(state, cause, recorded) -> None:
    entry = replace(NEW_ENTRY, owner="n1", state=state, wanted=ONLINE)
    stopped = replace(entry, state="offline", wanted="offline").with_causes(codes.Cause(cause, "n1"))
    (line,) = describe_changes(Ledger(groups={"web": entry}), Ledger(groups={"web": stopped}))
    assert (line.code, line.cause.code) == ("OFFLINE", recorded)
