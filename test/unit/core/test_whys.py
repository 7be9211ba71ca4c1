"""The reason in the ledger always describes the group's present state, never an earlier one."""

import pytest

from sundog.core.cause import codes
from sundog.core.ledger import whys
from sundog.core.ledger.events import Activated, Deactivated, PreflightChecked, Requested
from sundog.core.ledger.ledger import GroupEntry, truncate_reason
from sundog.core.ledger.request_codec import parse_command
from unit.core.core_cell import NODES, Cell


class Site(Cell):
    """A cluster with web online on n1. `asks` carries out several requests in turn."""

    def asks(self, *ops: str) -> "Site":
        for op in ops:
            name, _, node = op.partition(" ")
            self.happen("n3", Requested(f"n3:{self.now}", parse_command(name, "web", node)))
            self.run(0.5).through()
        return self

    def through(self) -> None:
        for _ in range(2):
            for name in NODES:
                entry = self.web
                if entry.owner == name and entry.state == "stopping":
                    self.happen(name, Deactivated("web", entry.epoch, True))
                    self.run(0.3)
                if self.web.owner == name and self.web.state == "starting":
                    self.happen(name, Activated("web", self.web.epoch, True))
                    self.run(0.3)

    @property
    def web(self) -> GroupEntry:
        return self.nodes["n3"].ledger.groups["web"]


@pytest.mark.parametrize(
    "ops, state, why",
    [
        ((), "online", "first start"),
        (("offline",), "offline", "an operator took it offline"),
        (("offline", "online"), "online", "started by an operator"),
        (("move n2",), "online", "switchover from n1 by an operator"),
        (("leave",), "online", "coordinator shutdown on n1"),
        (("leave-gently",), "online", "coordinator shutdown on n1"),
    ],
)
def test_every_state_has_its_own_reason(ops: tuple[str, ...], state: str, why: str) -> None:
    site = Site().settled()
    site.asks(*ops)
    assert (site.web.state, site.web.reason) == (state, why)


def test_what_kept_a_group_from_starting_is_forgotten_when_it_starts() -> None:
    site = Site().run(0.1)
    for name in NODES:
        site.happen(name, PreflightChecked({"web": "the pool's disks are not there"}))
    assert site.run(4.0).web.reason == "no node can run it: n1, n2, n3: the pool's disks are not there"
    site.happen("n2", PreflightChecked({}))
    site.run(0.5).through()
    assert (site.web.state, site.web.reason) == ("online", "n2 can run it now")


@pytest.mark.parametrize(
    "op, unfit, owner, why",
    [
        ("move", ("n2",), "n1", "it cannot start on n2: /tank is not empty"),
        ("move", ("n1", "n2"), "n3", "it cannot start on n2: /tank is not empty"),
        ("online", ("n2",), "n1", "it cannot start on n2: /tank is not empty"),
        ("leave", ("n1", "n2"), "n3", "coordinator shutdown on n1; it cannot start on n2: /tank is not empty"),
    ],
)
def test_a_move_whose_target_becomes_unfit_during_the_stop_keeps_the_cause(op, unfit, owner, why) -> None:
    site = Site().settled()
    site.happen("n3", Requested("n3:1", parse_command(op, "web", "n2")))
    assert (site.run(0.5).web.state, site.web.target) == ("stopping", "n2")
    for name in unfit:
        site.happen(name, PreflightChecked({"web": "/tank is not empty"}))
    site.run(0.5).through()
    assert (site.web.state, site.web.owner, site.web.reason) == ("online", owner, why)
    assert site.web.cause.code not in codes.OPERATOR_PLACED


def test_a_move_that_the_operator_takes_back_is_not_called_a_move() -> None:
    site = Site().settled()
    site.happen("n3", Requested("n3:1", parse_command("move", "web", "n2")))
    site.run(0.5).asks("online n1")
    assert (site.web.state, site.web.owner, site.web.reason) == ("online", "n1", "started on n1 by an operator")


def test_a_stop_that_has_worked_at_last_is_not_said_to_fail() -> None:
    cause = codes.Cause(codes.STOP_FAILED_RESET, "n1", detail="the pool is busy")
    entry = GroupEntry("stop-failed", "n1").with_causes(cause)
    assert entry.reason == "stop failed on n1, which resets itself: the pool is busy"
    assert entry.with_causes(*whys.causes_after_stop(entry)).reason == "stopped on n1 after a failed stop"


def test_a_long_reason_keeps_its_end_where_commands_say_what_is_wrong() -> None:
    text = "db: the command /opt/db/bin/start --with " + "x" * 400 + " ended with status 1: no space left on /var"
    assert len(truncate_reason(text)) <= 300
    assert truncate_reason(text).startswith("db: the command") and truncate_reason(text).endswith(
        "no space left on /var"
    )
