"""A cluster that has fencing enabled, but cannot use it, has a problem."""

import pytest

from unit.pacemaker.offline_cluster import FENCE, dummy, group, location, meta

pytestmark = pytest.mark.full

DISABLED = FENCE.replace("/>", f">{meta('fence', target_role='Stopped')}</primitive>")
BANS = location("fence", "n1", "-INFINITY"), location("fence", "n2", "-INFINITY")


@pytest.mark.parametrize(
    "resources, constraints",
    [
        (DISABLED, ""),
        (f'<clone id="all">{meta("all", target_role="Stopped")}{FENCE}</clone>', ""),
        (group("web", dummy("app"), FENCE, target_role="Stopped"), ""),
        (FENCE, "".join(BANS)),
    ],
    ids=["disabled", "clone", "member", "banned"],
)
def test_an_unusable_device_is_reported_while_fencing_is_enabled(start, resources, constraints):
    cluster, agent = start(resources, constraints, fencing=True)
    assert agent.problems() == [("fence-device-failed", "fence")]
    cluster.call("crm_attribute", "--name=stonith-enabled", "--update=false")
    assert agent.problems() == []


def test_a_device_may_be_in_a_group_and_banned_from_its_target(start):
    _, agent = start(group("web", dummy("app"), FENCE), BANS[0], fencing=True)
    assert agent.problems() == []


def test_fencing_needs_a_device_or_a_watchdog(start):
    cluster, agent = start("", fencing=True)
    for name, value in (("have-watchdog", "true"), *(("stonith-watchdog-timeout", time) for time in ("0s", "10s"))):
        assert agent.problems() == [("fence-device-failed", "legacy")]
        cluster.call("crm_attribute", f"--name={name}", f"--update={value}")
    assert agent.problems() == []
