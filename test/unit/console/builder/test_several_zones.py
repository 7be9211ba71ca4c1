"""The wizard puts the zones of a pool into one group, and extends a group without restarting anything in it."""

import pytest

from sundog.config.diff import resources_to_stop
from sundog.config.load import parse
from sundog.console.builder.wizards.add_group import plan_group
from sundog.resource import parameters
from unit.console.builder.inventories import BASE, ZONE_CONFIG, pool
from unit.console.builder.test_running_zone import MAIN, both_users, codes, plan, resource, running

WEB = """\
groups:
  web:                                    # the shop
    nodes: [n2, n1]
    resources:
      data: {type: zpool, pool: shopweb}  # on the array
      zone:
        type: zone
        zone: web1
        config: zones/web1.cfg
        needs: [data]                     # ask Ann first
    # checks
    monitors:
      page: {type: tcp, port: 80}
      space: {type: pool, pool: shopweb}
# the end
"""
UUID = "3f2a9c1e-77b4-4c1d-9a55-0d6e8b1f4a20"


def site(*names, halted=()):
    """These zones are on pool shopweb of n2. Each has one address, which answers pings."""
    inventory = running()
    inventory["nodes"]["n2"]["zones"] = [
        {
            "name": name,
            "state": "installed" if name in halted else "running",
            "path": f"/zones/{name}",
            "brand": "sparse",
            "config": ZONE_CONFIG.replace("web1", name) + resource("net", "physical=net0", f"address=10.0.0.{n}/24"),
            "address_checks": {f"10.0.0.{n}": "ping"},
        }
        for n, name in enumerate((*names, *halted), 50)
    ]
    return inventory


def load(files):
    return parse(files[MAIN], name=MAIN, types=parameters(), files=files)


def extend(inventory, groups=WEB, only_adopts=True, **answers):
    base = {MAIN: BASE + groups, "zones/web1.cfg": ZONE_CONFIG}
    answers = {"kind": "zone", "zone": "wiki", **({"name": "web"} if only_adopts else {}), **answers}
    return base, plan_group(base, inventory, answers, only_adopts=only_adopts)


def test_neighbours_are_not_critical_and_each_has_its_own_check():
    files = plan(site("web1", "wiki"), zone_more="wiki")["files"]
    group = load(files).groups["web"]
    assert [(one.name, one.critical, one.needs) for one in group.resources] == [
        ("data", True, ()),
        ("web1", False, ("data",)),
        ("wiki", False, ("data",)),
    ]
    assert [(one.resource, getattr(one.params, "targets", None)) for one in group.monitors] == [
        ("data", None),
        ("web1", ("10.0.0.50",)),
        ("wiki", ("10.0.0.51",)),
    ]
    assert "critical: false\n" in files[MAIN]


def test_a_zone_that_is_alone_stays_critical():
    assert "critical" not in plan(site("web1"))["files"][MAIN]


@pytest.mark.parametrize(
    "check, keys",
    [
        ("ping", {"type": "ping", "targets": ["10.0.0.50"]}),
        ("ping-inside", {"type": "ping", "targets": ["10.0.0.50"], "zone": "web1"}),
        ("tcp:443", {"type": "tcp", "host": "10.0.0.50", "port": "443"}),
        ("", None),
    ],
)
def test_an_address_gets_the_check_that_it_has_answered_and_that_check_recovers_nothing(check, keys):
    result = plan(running(address_checks={"10.0.0.50": check}))
    reports_only = {"resource": "zone", "recovery": {"restarts": "0", "moves": "0", "final": "nothing"}}
    assert list(result["group"]["monitors"].values())[1:] == ([{**keys, **reports_only}] if keys else [])
    assert codes(result, "warning") == ([] if keys else ["unchecked-address"])


def test_every_name_that_zonecfg_accepts_gets_its_own_resource_monitor_and_file():
    long = "a" * 62
    names = ["www.example.com", "www-example-com", "WWW.example.com", "1012--vm.example.net", UUID, "101", "no"]
    names += [f"{long}1", f"{long}2", "data", "space", "zone-data", "no-ping", "a.", "a", "a.cfg"]
    for order in (names, names[::-1]):
        files = plan(site(*order), zone=order[0], zone_more=",".join(order[1:]))["files"]
        group = load(files).groups["web"]
        zones = {one.name: one.params for one in group.resources[1:]}
        assert [one.zone for one in zones.values()] == order
        assert all(f"zonepath=/zones/{one.zone}\n" in files[one.config] for one in zones.values())
        assert [one.resource for one in group.monitors[1:]] == list(zones)
        assert len({path.lower() for path in files}) == len(names) + 1


def test_the_console_proposes_the_neighbours_also_of_a_further_pool():
    inventory = site("web1", "wiki", "db", halted=["old"])
    _, wiki, db, _ = inventory["nodes"]["n2"]["zones"]
    wiki["config"] += resource("dataset", "name=shopdb/wiki")
    db["path"] = "/shopdb/db"
    db["config"] = db["config"].replace("/zones/db", "/shopdb/db")
    result = plan(inventory, only_adopts=False)
    needs = {name: keys.get("needs") for name, keys in result["group"]["resources"].items() if keys["type"] == "zone"}
    assert needs == {"web1": ["data"], "wiki": ["data", "data2"], "db": ["data2"]}
    assert codes(result, "warning") == ["halted-zone", "pool-unseen"]
    assert codes(plan(inventory, zone_more="wiki")) == ["pool-shared"]


@pytest.mark.parametrize("name, code", [("old", "not-running"), ("far", "other-node"), ("nobody", "zone-gone")])
def test_a_further_zone_must_run_beside_the_first(name, code):
    inventory = site("web1", "far", halted=["old"])
    inventory["nodes"]["n1"]["zones"] = [inventory["nodes"]["n2"]["zones"].pop(1)]
    assert codes(plan(inventory, zone_more=name)) == [code]


@both_users
def test_an_extension_keeps_the_comments_the_running_resources_and_the_meaning_of_the_monitors(only_adopts):
    base, result = extend(site("web1", "wiki"), only_adopts=only_adopts)
    old, new = load(base), load(result["files"])
    group = new.groups["web"]
    assert result["extends"] == "web" and list(result["group"]["resources"]) == ["wiki"]
    assert not resources_to_stop(old, new, "web", "n2")
    assert [one.critical for one in group.resources] == [True, False, False]
    assert {one.name: one.resource for one in group.monitors} == {"page": "zone", "space": "data", "wiki-ping": "wiki"}
    assert [line.partition("#")[2] for line in result["files"][MAIN].splitlines() if "#" in line] == [
        line.partition("#")[2] for line in WEB.splitlines() if "#" in line
    ]
    assert codes(result, "warning") == ["no-longer-critical"]


def test_a_group_in_one_line_gains_zones_and_a_pool():
    inventory = site("web1", "wiki", "db")
    inventory["nodes"]["n2"]["zones"][2]["config"] += resource("dataset", "name=shopdb/db")
    groups = "groups: {web: {nodes: [n2, n1], resources: {data: {type: zpool, pool: shopweb}}}}\n"
    _, result = extend(inventory, groups, zone_more="db")
    assert {one.name: one.needs for one in load(result["files"]).groups["web"].resources} == {
        "data": (),
        "wiki": ("data",),
        "data2": (),
        "db": ("data", "data2"),
    }
    assert codes(result, "warning") == ["omitted-zone"]


def test_a_zone_joins_the_group_that_replicates_its_dataset():
    inventory = site("web1", "wiki")
    inventory["nodes"]["n2"]["pools"][1]["file_systems"] = {"shopweb/zones": "/zones"}
    inventory["nodes"]["n1"]["pools"][1] = pool("shopweb", "8", {"shopweb": "/shopweb"})
    groups = WEB.replace("zpool, pool: shopweb", "zfs-replica, dataset: shopweb/zones")
    _, result = extend(inventory, groups, only_adopts=False)
    assert result["group"]["resources"]["wiki"]["needs"] == ["data"]


def test_a_group_on_another_node_is_not_extended():
    groups = "groups: {web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: other}}}}\n"
    assert codes(extend(site("wiki"), groups)[1]) == ["group-elsewhere"]


@pytest.mark.parametrize("state, warnings", [("installed", ["halted-zone"]), ("incomplete", []), ("configured", [])])
def test_only_a_zone_that_can_be_booted_or_detached_gets_that_advice(state, warnings):
    inventory = site("web1", halted=["old"])
    inventory["nodes"]["n2"]["zones"][1]["state"] = state
    result = plan(inventory)
    assert result["files"] and codes(result, "warning") == warnings
