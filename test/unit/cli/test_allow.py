"""`sundog allow` delegates single zones."""

from fnmatch import fnmatch

import pytest

from sundog import platforms
from sundog.backup import user_attr_rights
from sundog.config.load import parse
from sundog.core.ledger import formats
from sundog.daemon.cluster_rights import ClusterRights
from sundog.daemon.host_rights import HostRights
from sundog.resource import parameters
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.control.test_rights import HOSTING, shop  # noqa: F401  (fixture)
from unit.coordinator import group, status

WIKI = "solaris.sundog.zone/wiki"


class Peers:
    """Node n2, whose reply a test sets."""

    def __init__(self):
        self.requests = []
        self.reply = {"ok": True, "hosts": {"n2": {"rights": None, "error": ""}}, "changed": True, "zones": ["wiki"]}

    def others(self):
        return ["n2"]

    async def ask_all(self, request, nodes, within_s):
        self.requests.append(request)
        return {"n2": self.reply}


@pytest.fixture
def allow(shop, monkeypatch, tmp_path):  # noqa: F811
    def assign(self, run, user, names, remove):
        before = shop.held[user]
        shop.held[user] = [name for name in before if name not in names] + ([] if remove else names)
        return before != shop.held[user]

    monkeypatch.setattr(type(platforms.current().accounts), "assign_authorisations", assign)
    monkeypatch.setattr(type(platforms.current().accounts), "has_account", lambda self, user: True)
    # Until all nodes are upgraded, a change goes to each of them. scenarios/test_cluster_rights.py has the records.
    shop.node.ledger.format = formats.EIGHTH
    shop.node.ledger.rights = ()
    shop.node.has_newest_ledger = True
    shop.cluster.single = False
    host = HostRights(platforms.current().accounts, str(tmp_path / "applied"))
    shop.cluster_rights = ClusterRights(shop, host, shop.control.forget_callers)
    cluster = parse(HOSTING, name="cluster.yaml", types=parameters(), files={"z.cfg": "create -b\n"})
    shop.cluster.groups["web"] = cluster.groups["web"]
    shop.name = "n1"
    shop.peers = Peers()
    shop.control.group_names = lambda: shop.cluster.groups
    return lambda by="root", **fields: shop.called_by(by).ask(op="allow", user="guest", **fields)


def test_zone_is_delegated_and_revoked_on_all_nodes(shop, allow):  # noqa: F811
    reply = allow(zones=["wiki"])
    assert reply["hosts"]["n1"]["rights"]["zones"] == {"web": ["wiki"]} and WIKI in shop.held["guest"]
    assert (reply["hosts"]["n2"]["error"], shop.peers.requests[0]["zones"]) == ("", ["wiki"])
    assert "zones" not in allow(zones=["wiki"], remove=True)["hosts"]["n1"]["rights"]


def test_delegation_outlasts_the_deletion_of_the_zones_configuration(shop, allow):  # noqa: F811
    """zonecfg takes each `solaris.zone.*/ZONE` for an `admin` of the zone, and `delete` revokes it (libzonecfg.c)."""
    allow(zones=["wiki"])
    shop.held["guest"] = [name for name in shop.held["guest"] if not fnmatch(name, "solaris.zone.*/wiki")]
    assert allow()["hosts"]["n1"]["rights"]["zones"] == {"web": ["wiki"]}


def test_right_that_zonecfg_has_granted_is_revoked_too(shop, allow):  # noqa: F811
    shop.held["guest"] = ["solaris.zone.manage/wiki"]
    assert "zones" not in allow(zones=["wiki"], remove=True)["hosts"]["n1"]["rights"]


@pytest.mark.parametrize("zone", ["payroll", "*", "wiki,solaris.*"])
def test_only_a_protected_zone_is_delegated(shop, allow, zone):  # noqa: F811
    with pytest.raises(Exception, match="there is no protected zone"):
        allow(zones=[zone])
    assert shop.held["guest"] == ["solaris.mail.mailq"]


@pytest.mark.parametrize(
    ("words", "groups", "zones"),
    [
        ("wiki", [], ["wiki"]),
        ("hosting.z1 hosting", ["hosting"], ["wiki"]),
        ("mail", ["mail"], []),
        ("--zone mail", [], ["mail"]),
        ("wiki --remove", [], ["wiki"]),
        ("gone --remove", ["gone"], ["gone"]),
    ],
)
def test_name_is_a_group_or_else_a_zone(coordinator, sundog, words, groups, zones):  # noqa: F811
    facts = {"z1": {"zone": "wiki"}, "z2": {"zone": "mail"}}
    coordinator.status = status(hosting=group(zones=facts), mail=group())
    coordinator.answers["allow"] = {"hosts": {}, "zones": zones, "changed": True}
    assert sundog("allow", "ann", *words.split())[0] == 0
    assert (coordinator.asked[-1]["groups"], coordinator.asked[-1]["zones"]) == (groups, zones)


def test_failed_query_is_not_called_a_change(coordinator, sundog):  # noqa: F811
    coordinator.answers["allow"] = {
        "hosts": {"n1": {"rights": None, "error": "there is no user ann"}},
        "changed": False,
    }
    code, _, err = sundog("allow", "ann")
    assert code == 1 and "could not be read on n1" in err
    assert "not changed on n1" in sundog("allow", "ann", "--read")[2]


def test_backup_keeps_a_delegation_but_no_other_right_to_zones(monkeypatch):
    granted = {"ann": ([WIKI, "solaris.zone.manage", "solaris.zone.manage/wiki", "solaris.sundog.zone/*"], [])}
    monkeypatch.setattr(type(platforms.current().accounts), "list_granted", lambda self: granted)
    assert [rights.authorisations for rights in user_attr_rights.read_rights()] == [(WIKI,)]
