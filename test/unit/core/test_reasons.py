"""The reason in the ledger always describes the group's present state, never an earlier one."""

import pytest

from sundog.core.cause import codes
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import GroupEntry, truncate_reason
from sundog.core.messages.events import Activated, Deactivated, PreflightChecked, Requested
from sundog.core.messages.request_codec import parse_command
from unit.core.instant_cluster import NODES, InstantCluster


class Site(InstantCluster):
    """A cluster with web online on n1. `asks` carries out several requests in turn."""

    def asks(self, *ops: str) -> "Site":
        for op in ops:
            name, _, node = op.partition(" ")
            self.request(name, node)
            self.run(0.5).complete_transitions()
        return self

    def request(self, op: str, node: str) -> None:
        sender = self.web.owner if op.startswith("leave") else "n3"  # only an owner hands a group over
        self.submit(sender, Requested(f"{sender}:{self.now}", parse_command(op, "web", node)))

    def complete_transitions(self) -> None:
        for _ in range(2):
            for name in NODES:
                entry = self.web
                if entry.owner == name and entry.state == "stopping":
                    self.submit(name, Deactivated("web", entry.epoch, True))
                    self.run(0.3)
                if self.web.owner == name and self.web.state == "starting":
                    self.submit(name, Activated("web", self.web.epoch, True))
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


def test_reason_for_not_starting_is_dropped_when_the_group_starts() -> None:
    site = Site().run(0.1)
    for name in NODES:
        site.submit(name, PreflightChecked({"web": "the pool's disks are not there"}))
    assert site.run(4.0).web.reason == "no node can run it: n1, n2, n3 (the pool's disks are not there)"
    site.submit("n2", PreflightChecked({}))
    site.run(0.5).complete_transitions()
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
def test_move_whose_target_becomes_not_ready_during_the_stop_keeps_the_cause(op, unfit, owner, why) -> None:
    site = Site().settled()
    site.request(op, "n2")
    assert (site.run(0.5).web.state, site.web.target) == ("stopping", "n2")
    for name in unfit:
        site.submit(name, PreflightChecked({"web": "/tank is not empty"}))
    site.run(0.5).complete_transitions()
    assert (site.web.state, site.web.owner, site.web.reason) == ("online", owner, why)
    assert site.web.cause.code not in codes.OPERATOR_PLACED


def test_withdrawn_switchover_is_not_reported_as_one() -> None:
    site = Site().settled()
    site.submit("n3", Requested("n3:1", parse_command("move", "web", "n2")))
    site.run(0.5).asks("online n1")
    assert (site.web.state, site.web.owner, site.web.reason) == ("online", "n1", "started on n1 by an operator")


def test_stop_that_finally_succeeds_is_not_reported_as_failed() -> None:
    cause = codes.Cause(codes.STOP_FAILED_RESET, "n1", detail="the pool is busy")
    entry = GroupEntry("stop-failed", "n1").with_causes(cause)
    assert entry.reason == "stop failed on n1, which resets itself: the pool is busy"
    assert (
        entry.with_causes(*state_change_causes.causes_after_stop(entry)).reason == "stopped on n1 after a failed stop"
    )


def test_truncated_reason_keeps_the_error_at_its_end() -> None:
    text = "db: the command /opt/db/bin/start --with " + "x" * 400 + " ended with status 1: no space left on /var"
    assert len(truncate_reason(text)) <= 300
    assert truncate_reason(text).startswith("db: the command") and truncate_reason(text).endswith(
        "no space left on /var"
    )
