"""The wizard "Add group" offers what the nodes have, and builds a valid group or names the field that is wrong."""

import re

import pytest

from sundog.config import yaml_editor
from sundog.console.builder.drafts import check_draft
from sundog.console.builder.wizards.add_group import plan_group
from sundog.console.builder.wizards.finding_texts import SENTENCES
from sundog.console.pages import HERE
from sundog.errors import SundogError
from unit.console.builder.inventories import BASE, SERVICE, ZONE_CONFIG, host, pool, shop_inventory, zone

MAIN = "cluster.yaml"
ZONE = {"kind": "zone", "zone": "web1", "address": "10.0.0.100"}
DATABASE = {"kind": "database", "data": "/shopdb/15", "address": "10.0.0.101"}
FILES = {"kind": "files", "path": "/shopdb/files", "address": "10.0.0.102"}
SCRIPT = {"kind": "script", "start": "/opt/app/start", "network": "none"}


def plan(answers, inventory=None, base=None):
    return plan_group(base or {MAIN: BASE}, inventory or shop_inventory(), answers)


def found(result, severity="error"):
    return [(one["field"], one.get("code")) for one in result["findings"] if one["severity"] == severity]


def test_a_zone_brings_its_exported_configuration_its_pool_and_its_node():
    result = plan(ZONE)
    assert result["group"] == {
        "nodes": ["n2", "n1", "n3"],
        "resources": {
            "data": {"type": "zpool", "pool": "shopweb"},
            "zone": {"type": "zone", "zone": "web1", "config": "zones/web1.cfg", "needs": ["data"]},
            "ip": {"type": "floating-ip", "address": "10.0.0.100/24", "zone": "web1", "needs": ["zone"]},
        },
        "monitors": {"space": {"type": "pool", "pool": "shopweb"}},
    }
    assert result["files"]["zones/web1.cfg"] == ZONE_CONFIG and result["files"][MAIN].startswith(BASE)
    assert found(result, "warning") == found(result, "risk") == []


def test_no_network_is_preselected_because_the_first_may_be_private():
    head, public, private = BASE.rstrip().rsplit("\n", 2)
    base = {MAIN: f"{head}\n{private}\n{public}\n"}
    unanswered = plan({**ZONE, "address": ""}, base=base)
    assert unanswered["values"]["network"] == "" and found(unanswered) == [("address", "required")]
    assert plan(ZONE, base=base)["values"]["network"] == "10.0.0.0/24"


def test_a_full_width_address_is_read_and_a_path_stays_as_typed():
    group = plan({**DATABASE, "data": "/shopdb/データ１", "address": "１０．０．０．１０１"})["group"]
    assert "'/shopdb/データ１'" in str(group) and "'10.0.0.101/24'" in str(group)


@pytest.mark.parametrize(
    "answers, resources, monitors",
    [
        ({**ZONE, "check": "http"}, "zpool zone floating-ip", "http pool"),
        ({**ZONE, "check": "tcp", "port": "80"}, "zpool zone floating-ip", "tcp pool"),
        ({**DATABASE, "check": "sql"}, "zpool postgresql floating-ip", "postgresql pool"),
        ({**DATABASE, "engine": "mysql", "check": "sql"}, "zpool mysql floating-ip", "mysql pool"),
        (
            {**DATABASE, "engine": "oracle", "home": "/u01/19c", "sid": "SHOP", "pool": "shopdb", "check": "sql"},
            "zpool oracle floating-ip",
            "oracle pool",
        ),
        (FILES, "zpool nfs-share floating-ip", "nfs pool"),
        ({**FILES, "protocol": "both"}, "zpool nfs-share smb-share floating-ip", "nfs smb pool"),
        ({**SCRIPT, "check": "probe", "probe": "/opt/app/status", "background": "true"}, "exec", ""),
        ({"kind": "service", "service": SERVICE, "address": "10.0.0.9"}, "service floating-ip", ""),
    ],
)
def test_each_purpose_gives_a_valid_group_whose_resources_start_in_order(answers, resources, monitors):
    result = plan(answers)
    assert found(result) == [] and found(result, "warning") == []
    group = result["group"]
    assert [one["type"] for one in group["resources"].values()] == resources.split()
    assert [one["type"] for one in group.get("monitors", {}).values()] == monitors.split()
    names = list(group["resources"])
    assert all(before in group["resources"][name]["needs"] for before, name in zip(names, names[1:]))


@pytest.mark.parametrize(
    "answers, errors",
    [
        ({}, [("kind", "required")]),
        ({**ZONE, "zone": "web2", "pool": "shopweb"}, [("zone", "zone-gone")]),
        ({**ZONE, "pool": "gone"}, [("pool", "pool-gone")]),
        ({**ZONE, "pool": "rpool"}, [("pool", "root-pool")]),
        ({**ZONE, "address": ""}, [("address", "required")]),
        ({**ZONE, "address": "10.0.0.300"}, [("address", None)]),
        ({**ZONE, "address": "10.9.9.9"}, [("address", "outside-networks")]),
        ({**ZONE, "address": "10.0.0.2"}, [("address", "node-address")]),
        ({**ZONE, "check": "tcp", "port": "http"}, [("port", None)]),
        ({**ZONE, "name": "a: {b}\n#"}, [("name", None)]),
        ({**ZONE, "nodes": ""}, [("nodes", "required")]),
        ({**ZONE, "nodes": "n1,n9"}, [("nodes", None)]),
        ({**DATABASE, "data": "relative", "pool": "shopdb"}, [("data", None)]),
        ({**FILES, "protocol": "smb", "share_name": "IPC$"}, [("share_name", None)]),
        ({**SCRIPT, "start": ""}, [("start", "required")]),
        ({"kind": "service", "service": "svc:/site/gone:default", "network": "none"}, [("service", "service-gone")]),
    ],
)
def test_a_wrong_answer_is_refused_at_its_own_field_and_gives_no_files(answers, errors):
    result = plan(answers)
    assert found(result) == errors and result["files"] is None


def test_a_command_stays_one_value():
    command = "/opt/app/start --name 'a: b' # {x}"
    result = plan({**SCRIPT, "start": command})
    assert plan({}, base=result["files"])["offers"]["groups"] == ["app"]
    assert result["group"]["resources"]["server"]["start"] == command


@pytest.mark.parametrize("text", ["no", "010", "1:30", "null", "~", "1e3", "2026-01-01", "*a", "- a"])
def test_a_value_that_yaml_could_take_for_something_else_stays_as_typed(text):
    source = plan({**SCRIPT, "name": "no", "stop": "/bin/true"})["files"][MAIN]
    edited = yaml_editor.with_value(source, ["groups", "no", "resources", "server", "user"], text)
    assert check_draft({MAIN: edited})["values"]["groups"]["no"]["resources"]["server"]["user"] == text


def test_a_pool_that_a_host_outside_the_cluster_holds_is_pointed_out():
    inventory = shop_inventory()
    for node in inventory["nodes"].values():
        for seen in node["pools"]:
            seen["is_held"] = not seen["imported"]
    assert found(plan(DATABASE, inventory), "warning") == [("pool", "held-elsewhere")]
    assert found(plan(ZONE, inventory), "warning") == []  # its holder is n2


def test_what_a_group_has_is_not_offered_again():
    base = plan(ZONE)["files"]
    again = plan({**ZONE, "pool": "shopweb", "name": "web1"}, base=base)
    assert found(again) == [("zone", "in-group"), ("pool", "in-group"), ("name", "group-exists"), ("address", None)]
    assert plan({**DATABASE, "after": "web1"}, base=base)["group"]["after"] == ["web1"]


def test_only_nodes_that_are_known_to_see_the_pool_are_proposed():
    inventory = shop_inventory()
    assert plan(DATABASE, inventory)["group"]["nodes"] == ["n1", "n2"]
    assert found(plan({**DATABASE, "nodes": "n1,n3"}), "warning") == [("nodes", "pool-unseen")]
    del inventory["nodes"]["n1"]
    inventory["missing"]["n1"] = {"code": "unreachable", "error": "it is not up"}
    result = plan(DATABASE, inventory)
    assert result["group"]["nodes"] == ["n2"] and found(result, "warning") == [("nodes", None)]
    assert [(gap["node"], gap["code"]) for gap in result["offers"]["gaps"]] == [("n1", "unreachable")]
    assert found(plan({**DATABASE, "nodes": "n1,n2"}, inventory), "warning") == [("nodes", "pool-unknown")]
    assert plan({**DATABASE, "pool": "(other)", "pool_name": "elsewhere"}, inventory)["files"]


def test_a_cluster_without_an_inventory_takes_typed_names_but_no_pick_on_trust():
    refused = {"ok": False, "code": "denied", "error": "ann may not list the inventory"}
    typed = {"kind": "zone", "zone_name": "web1", "zone_path": "/shop/web1", "pool_name": "shop", "address": "10.0.0.9"}
    result = plan(typed, refused)
    assert result["offers"]["gaps"][0]["code"] == "no-inventory"
    assert "set zonepath=/shop/web1\n" in result["files"]["zones/web1.cfg"]
    assert found(plan({**typed, "zone_path": "/a; set autoboot=true"}, refused)) == [("zone_path", "not-a-path")]
    assert found(plan({**typed, "zone_source": "pasted", "zone_config": "hello"}, refused)) == [("zone_config", None)]
    assert found(plan({**typed, "pool": "shop"}, refused)) == [("pool", "pool-gone")]


def test_a_halted_zone_that_boots_with_its_host_is_refused():
    result = plan(ZONE, shop_inventory(ZONE_CONFIG.replace("autoboot=false", "autoboot=true")))
    assert found(result) == [("zone", "autoboot")] and result["findings"][0]["fields"]["nodes"] == "n2"


def test_the_address_in_a_zones_configuration_is_used():
    shared = ZONE_CONFIG + "add net\nset address=10.0.0.50/24\nset physical=net0\nend\n"
    group = plan({"kind": "zone", "zone": "web1", "check": "http"}, shop_inventory(shared))["group"]
    assert "ip" not in group["resources"] and group["monitors"]["page"]["url"] == "http://10.0.0.50/"
    exclusive = shared.replace("shared", "exclusive").replace("set address", "set allowed-address")
    group = plan({"kind": "zone", "zone": "web1"}, shop_inventory(exclusive))["group"]
    assert group["resources"]["ip"]["address"] == "10.0.0.50/24"


def test_a_network_that_only_the_nodes_know_is_added_with_their_addresses():
    result = plan({**ZONE, "address": "172.16.0.100"})
    assert found(result) == []
    assert "clients: 172.16.0.0/24" in result["files"][MAIN] and "192.168.7.3, 172.16.0.3]" in result["files"][MAIN]


def test_a_node_outside_the_network_is_refused_among_the_nodes():
    inventory = shop_inventory()
    del inventory["nodes"]["n3"]["addresses"][2]
    assert plan({**ZONE, "address": "172.16.0.100"}, inventory)["group"]["nodes"] == ["n2", "n1"]
    assert found(plan({**ZONE, "address": "172.16.0.100", "nodes": "n2,n3"}, inventory)) == [
        ("nodes", "not-in-network")
    ]


def test_a_zone_on_local_pools_is_replicated():
    def tank(guid, **file_systems):
        return pool("tank", guid, {"tank": "/zones", **file_systems})

    nodes = {"n1": host(1, [tank("1")]), "n2": host(2, [tank("2", **{"tank/web1": "/zones/web1"})], [zone()])}
    inventory = {"ok": True, "nodes": {**nodes, "n3": host(3)}, "missing": {}}
    group = plan(ZONE, inventory)["group"]
    assert group["resources"]["data"] == {"type": "zfs-replica", "dataset": "tank/web1"}
    assert group["nodes"] == ["n2", "n1"]
    assert found(plan({**ZONE, "storage": "pool"}, inventory)) == [("pool", "local-pools")]


def test_data_outside_the_pool_is_pointed_out():
    assert found(plan({**ZONE, "pool": "shopdb"}), "warning") == [("pool", "outside-pool")]


def test_a_single_host_gets_a_group_without_nodes():
    inventory = {"ok": True, "nodes": {"solo": shop_inventory()["nodes"]["n2"]}, "missing": {}}
    result = plan(ZONE, inventory, {MAIN: "cluster: solo\nmode: single\n"})
    assert found(result) == [] and "nodes" not in result["group"]


@pytest.mark.parametrize("base, inventory", [("cluster: [", None), (BASE, {"ok": True, "nodes": {"n1": 5}}), (BASE, 7)])
def test_an_unusable_draft_or_inventory_is_refused(base, inventory):
    with pytest.raises(SundogError):
        plan_group({MAIN: base}, inventory, ZONE)


def test_there_is_a_sentence_for_every_code_of_both_wizards():
    source = "".join(path.read_text() for path in HERE.glob("builder/wizards/*.py"))
    codes = set(re.findall(r'findings\.(?:refuse|warn)\([^,]+, "([a-z-]+)"', source))
    codes |= {"required", "root-pool", "local-pools", "ambiguous", "not-working"}
    codes |= {"pool-unknown", "pool-unseen", "service-missing"}
    assert codes == set(SENTENCES)


@pytest.mark.parametrize("answer", ["", "0s", "60s"])
def test_replica_gets_max_loss_only_from_an_answer(answer):
    result = plan({**SCRIPT, "storage": "replica", "dataset": "shopdb/app", "nodes": "n1,n2", "max_loss": answer})
    assert result["choices"]["max_loss"] == ["0s", "60s"]
    assert result["group"]["resources"]["data"].get("max_loss", "") == answer
    assert (f"max_loss: {answer}" in result["files"][MAIN]) == bool(answer)
    assert found(result, "risk") == ([] if answer else [("review", None)])
