"""A suspended resource or monitor starts no recovery.

A single-node cluster has no deadline, except for its own reset.
"""

from dataclasses import replace

import pytest

from sundog.config.model import Group, Monitor, NodeSpec, Resource, Steps
from sundog.core.messages import effects, events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance
from unit.core.instant_cluster import CLUSTER, NODES, effects_of
from unit.core.test_maintenance import PATCHING, Site


class Shop(Site):
    cluster = replace(
        CLUSTER,
        groups={
            "web": Group(
                "web",
                NODES,
                (Resource("db", "exec", (), ()), Resource("log", "exec", (), ())),
                monitors=(Monitor("sql", "tcp", (), "db"),),
            )
        },
    )


class Single(Site):
    cluster = replace(
        CLUSTER,
        single=True,
        nodes={"n1": NodeSpec("n1", ())},
        groups={
            "web": Group("web", ("n1",), (Resource("db", "exec", (), (), steps=Steps(restarts=0, final="reset-host")),))
        },
    )

    def boot(self, name):
        if name == "n1":
            super().boot(name)


@pytest.mark.parametrize("part", ["web.db", "web.sql"])
def test_recovery_waits_only_for_the_suspended_resource_or_monitor(part):
    cell = Shop().run(4.0)
    assert cell.ask(BeginMaintenance(PATCHING, part))[0] and not cell.ask(BeginMaintenance(PATCHING, "web.absent"))[0]
    cell.submit("n1", events.ResourceUnhealthy("web", "db", failed_check("refused", "move"), "sql"))
    cell.submit("n1", events.ResourceUnhealthy("web", "log", failed_check("gone", "restart")))
    cell.submit("n1", events.Restarted("web", cell.entry().epoch, "log", True))
    assert cell.run(3.0).owners == ["web online n1"]
    assert [one.resource for one in effects_of(effects.Restart, cell.done["n1"])] == ["log"]
    cell.ask(EndMaintenance(part))
    assert cell.run(3.0).owners == ["web online n2"]


def test_a_group_with_a_suspended_resource_still_fails_over():
    cell = Shop().run(4.0)
    cell.ask(BeginMaintenance(PATCHING, "web.db"))
    assert cell.dies("n1").owners == ["web online n2"]


def test_a_single_host_outlives_a_long_stall_and_resets_only_as_its_final_action():
    cell = Single().run(4.0)
    cell.now += 600
    cell.submit("n1", events.ClockJumped(600))
    cell.run(4.0)
    assert {one.at for one in effects_of(effects.SetDeadline, cell.done["n1"])} == {
        None,
        float("inf"),
    } and not cell.stopped
    cell.submit("n1", events.ResourceUnhealthy("web", "db", failed_check("hung", "restart")))
    assert effects_of(effects.SetDeadline, cell.run(1.0).done["n1"])[-1].at <= cell.now


def test_a_single_host_keeps_its_leadership_and_lease_however_slow_it_is():
    cell = Single().run(4.0)
    before = len(cell.done["n1"])
    for event in (events.Tick(), events.ClockJumped(600), events.PermitRequested(1, "web", "db")):
        cell.now += 600
        cell.submit("n1", event)
    done = cell.done["n1"][before:]
    assert [entry.code for entry in effects_of(effects.JournalMessage, done)] == ["CLOCK-JUMPED"]
    assert effects_of(effects.AnswerPermit, done)[0].permit is not None
