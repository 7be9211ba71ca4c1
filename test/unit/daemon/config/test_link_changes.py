"""A change of heartbeat links or timing is refused if nodes might lose contact during it."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import parse
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.config.heartbeat_change_checks import check_heartbeat_change
from sundog.errors import ConfigProblem
from virtual.resources import Task
from virtual.three_nodes import SOURCE

TEXT = SOURCE.format(key="/etc/sundog/key", net=1, more=2, port=3121, start="/bin/true")
NEW = Ledger()


def check(before, after, ledger=NEW, **states):
    old, new = (
        parse(text, name="cluster.yaml", types={"task": Task}, files={}) for text in (TEXT, TEXT.replace(before, after))
    )
    check_heartbeat_change(old, new, diff(old, new), ledger, lambda peer: states if peer == "n3" else {})


def test_remaining_link_must_be_up_unless_its_node_is_down():
    check("127.0.2.3", "127.0.2.9", private="up", public="lost")
    check("127.0.2.3", "127.0.2.9", private="down", public="down")
    with pytest.raises(ConfigProblem, match="only private would stay between n1 and n3"):
        check("127.0.2.3", "127.0.2.9", private="lost", public="up")


@pytest.mark.parametrize(
    "before, after, ledger, said",
    [
        ("3121", "3122", NEW, "no heartbeat link between n1 and n2 stays"),
        ("2s", "3s", Ledger(chosen_alone_by="n1"), "n1 runs without the other node"),
    ],
)
def test_refusal_gives_reason(before, after, ledger, said):
    with pytest.raises(ConfigProblem, match=said):
        check(before, after, ledger)
