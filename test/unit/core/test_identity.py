"""A pool is identified by its GUID from its first start on, on every node, until an operator accepts another."""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.fields import PoolName, ZoneName
from sundog.config.model import Group, Resource
from sundog.core.group import exclusive_resources, readiness
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages.effects import Activate, AnswerRequest, Deactivate, JournalMessage
from sundog.core.messages.events import Activated, Deactivated, IdentitiesFound, Requested
from sundog.core.messages.request_codec import parse_command
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of

TANK = {"pool tank": "1111"}
WEB = Group("web", NODES, (Resource("data", "zpool", (), (PoolName("tank"),)),))


class Site(InstantCluster):
    cluster = replace(CLUSTER, groups={"web": WEB})

    def known(self) -> Mapping[str, str]:
        return self.nodes["n2"].resource_identities("web")

    def asks(self, op: str) -> str:
        self.done["n3"].clear()
        self.submit("n3", Requested(f"n3:{self.now}", parse_command(op, "web")))
        self.run(0.5)
        return effects_of(AnswerRequest, self.done["n3"])[0].text


def test_identities_reach_the_ledger_after_the_first_start_and_every_later_permit() -> None:
    site = Site().run(3.0)
    assert effects_of(Activate, site.done["n1"])[0].permit.identities == {}
    site.submit("n1", IdentitiesFound("web", {**TANK, "pool of others": "2"}))
    site.submit("n1", Activated("web", 1, True))
    assert site.run(0.5).known() == TANK
    assert not any(one.identities for one in site.nodes["n1"]._agent.reports_to_send(site.nodes["n1"].ledger))
    site.asks("move")
    site.submit("n1", Deactivated("web", 1, True))
    assert effects_of(Activate, site.run(0.5).done["n2"])[0].permit.identities == TANK


def test_new_guid_of_an_online_pool_is_recorded() -> None:
    site = Site().settled()
    site.submit("n1", IdentitiesFound("web", TANK))
    site.run(0.5).submit("n1", IdentitiesFound("web", {"pool tank": "2222"}))
    assert site.run(0.5).known() == {"pool tank": "2222"}
    told = next(one.text for one in effects_of(JournalMessage, site.done["n1"]) if one.code == "POOL-REGUID")
    assert told.startswith("pool tank of group web has a new GUID, 2222 instead of 1111")


def test_another_pool_of_that_name_counts_once_an_operator_accepts_it() -> None:
    site = Site().settled()
    site.submit("n1", IdentitiesFound("web", TANK))
    assert site.run(0.5).asks("accept") == "group web now accepts the resource identities found on n1"
    assert site.known() == TANK
    site.asks("offline")
    assert effects_of(Deactivate, site.done["n1"])
    site.submit("n1", Deactivated("web", 1, True))
    assert site.run(0.5).asks("accept") == "group web will accept a new identity for pool tank at its next start"
    assert site.known() == {}


def test_zone_requirements_follow_the_latest_report() -> None:
    zone = Group("web", NODES, (Resource("zone", "zone", (), (ZoneName("web1"),)),))
    site = type("Zoned", (Site,), {"cluster": replace(CLUSTER, groups={"web": zone})})().settled()
    for release in ("11.4.42", "11.4.57 /export/x"):
        site.submit("n1", IdentitiesFound("web", {"zone web1": release}))
        assert site.run(0.5).known() == {"zone web1": release}


def test_program_location_follows_the_latest_report() -> None:
    site = Site().settled()
    site.submit("n1", IdentitiesFound("web", TANK))
    for place in ("host", "pool"):
        site.submit("n1", IdentitiesFound("web", {"program /opt/shop/run": place}))
        assert site.run(0.5).known() == {**TANK, "program /opt/shop/run": place}
    site.asks("offline")
    site.submit("n1", Deactivated("web", 1, True))
    assert site.run(0.5).asks("accept") == "group web will accept a new identity for pool tank at its next start"


def test_identity_follows_a_pool_to_another_group() -> None:
    groups: dict[str, Group] = {"old": replace(WEB, name="old", resources=()), "web": WEB}
    cluster = replace(CLUSTER, groups=groups)
    before = Ledger(
        config_digest=cluster.digest,
        groups={
            "old": GroupEntry(epoch=3, exclusive_resources=("pool tank",), identities=TANK, changed=True),
            "web": GroupEntry(changed=True),
        },
    )
    after = exclusive_resources.follow_configuration(cluster, before, True).groups
    assert (after["old"].identities, after["web"].identities) == ({}, TANK)


def test_hints_reach_the_standbys_only_while_the_ledger_has_room(monkeypatch) -> None:
    hint = {readiness.hint_key("mounts tank"): "/shop"}
    site = Site().settled()
    for limit, expected in ((0, TANK), (1, {**TANK, **hint})):
        monkeypatch.setattr(readiness, "MAX_GROUPS_WITH_HINTS", limit)
        site.submit("n1", IdentitiesFound("web", {**TANK, **hint}))
        assert site.run(0.5).known() == expected
