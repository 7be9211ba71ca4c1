"""The history says that a lost node is off, if that is why the cluster has given it up."""

from dataclasses import replace

import pytest

from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, Ledger, Member
from sundog.daemon.cluster_history import describe_changes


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
