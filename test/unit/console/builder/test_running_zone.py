"""The wizard builds a group that adopts a running zone with all its pools, or says why the zone cannot move."""

import subprocess

import pytest

from sundog.console.builder.wizards.add_group import plan_group
from sundog.resource.parts._zone.zone_addresses import list_numeric
from unit.console.builder.inventories import BASE, ZONE_CONFIG, pool, shop_inventory, zone

MAIN = "cluster.yaml"
EXCLUSIVE = ZONE_CONFIG.replace("shared", "exclusive")


def resource(kind, *settings):
    return f"add {kind}\n" + "".join(f"set {setting}\n" for setting in settings) + "end\n"


SHARED = ZONE_CONFIG + resource("net", "physical=net0", "address=10.0.0.50/24")


def running(config=SHARED, **fields):
    """Zone web1 runs on n2, which has also imported shopdb. n3 does not see that pool."""
    inventory = shop_inventory(config)
    owner = inventory["nodes"]["n2"]
    checks = dict.fromkeys(list_numeric(config), "ping")
    owner["zones"][0].update({"state": "running", "address_checks": checks, **fields})
    owner["pools"][2] = pool("shopdb", "2", {"shopdb": "/shopdb"})
    return inventory


def plan(inventory, base=BASE, only_adopts=True, **answers):
    answers = {"kind": "zone", "zone": "web1", "name": "web", **answers}
    return plan_group({MAIN: base}, inventory, answers, only_adopts=only_adopts)


def codes(result, severity="error"):
    return [one.get("code") for one in result["findings"] if one["severity"] == severity]


both_users = pytest.mark.parametrize("only_adopts", [True, False], ids=["command", "console"])


@both_users
@pytest.mark.parametrize(
    "config, addresses",
    [
        (SHARED + resource("net", "physical=net1", "address=fd00::5/64"), ["10.0.0.50/24", "fd00::5/64"]),
        (ZONE_CONFIG + resource("net", "physical=net0", "address=10.0.0.50"), ["10.0.0.50"]),
        (ZONE_CONFIG + resource("net", "physical=net0", "address=www/24"), ["www/24"]),
        (EXCLUSIVE + resource("net", "physical=web0"), []),
        (EXCLUSIVE + resource("net", "physical=w0", "global-nic=net0", "allowed-address=10.0.0.5/24"), ["10.0.0.5/24"]),
        (EXCLUSIVE + resource("anet", 'allowed-address="10.0.0.5/24,fd00::5/64"'), ["10.0.0.5/24", "fd00::5/64"]),
    ],
)
def test_a_running_zone_keeps_its_own_addresses(config, addresses, only_adopts):
    result = plan(running(config), only_adopts=only_adopts)
    assert list(result["group"]["resources"]) == ["data", "zone"]
    assert (result["addresses"], result["files"]["zones/web1.cfg"]) == (addresses, config)
    assert codes(result, "warning") == (["host-name"] if addresses == ["www/24"] else [])


@both_users
@pytest.mark.parametrize(
    "use",
    [
        resource("dataset", "name=shopdb/data"),
        resource("fs", "dir=/data", "special=/shopdb/data", "type=lofs"),
        resource("fs", "dir=/data", "special=shopdb/data", "type=zfs"),
        resource("device", "match=/dev/zvol/rdsk/shopdb/*"),
        resource("device", "storage=dev:/dev/zvol/dsk/shopdb/%{zonename}"),
    ],
)
def test_a_further_pool_joins_the_group_and_limits_its_nodes(use, only_adopts):
    group = plan(running(SHARED + use), only_adopts=only_adopts)["group"]
    assert group["resources"]["data2"] == {"type": "zpool", "pool": "shopdb"}
    assert (group["resources"]["zone"]["needs"], group["nodes"]) == (["data", "data2"], ["n2", "n1"])


def test_a_pool_needs_the_pool_in_which_it_is_mounted():
    inventory = running(SHARED + resource("dataset", "name=shopdb/data"))
    inventory["nodes"]["n2"]["pools"][2]["file_systems"] = {"shopdb": "/zones/db"}
    assert plan(inventory)["group"]["resources"]["data2"]["needs"] == ["data"]


def test_a_standbys_own_mount_points_do_not_count():
    inventory = running()
    inventory["nodes"]["n1"]["pools"].append(pool("tank", "7", {"tank/old": "/zones/web1"}))
    assert plan(inventory)["group"]["resources"]["data"]["pool"] == "shopweb"


@pytest.mark.parametrize(
    "config, code",
    [
        (ZONE_CONFIG, "no-zone-address"),
        (SHARED + resource("fs", "dir=/opt", "special=/export/opt", "type=lofs"), "local-path"),
        (SHARED + resource("dataset", "name=shopdb/data"), "pool-unseen"),
    ],
)
def test_what_does_not_move_is_pointed_out(config, code):
    result = plan(running(config))
    assert codes(result, "warning") == [code] and result["files"]


@pytest.mark.parametrize(
    "inventory, code",
    [
        (running(state="installed"), "not-running"),
        (running(name="web2"), "zone-gone"),
        (running(path="/export/web1"), "zone-on-root"),
        (running(path="/web/web1"), "zone-on-root"),
        (running(SHARED + resource("dataset", "name=rpool/data")), "local-dataset"),
        (running(SHARED + resource("device", "match=/dev/zvol/dsk/rpool/disk")), "local-dataset"),
        (running(SHARED + resource("rootzpool")), "own-pools"),
    ],
)
def test_a_zone_that_cannot_move_is_refused_for_one_reason(inventory, code):
    result = plan(inventory)
    assert codes(result) == [code] and result["files"] is None


@pytest.mark.parametrize("brand, step", [("sparse", "zfs send -R rpool/web1@move"), ("solaris", "move /POOL/web1")])
def test_the_way_out_of_the_root_pool_depends_on_the_brand(brand, step):
    inventory = running(path="/rpool/web1", brand=brand)
    inventory["nodes"]["n2"]["pools"][0]["file_systems"]["rpool/web1"] = "/rpool/web1"
    assert step in plan(inventory)["findings"][0]["fields"]["run"]


@both_users
@pytest.mark.parametrize("state, errors", [("running", ["pool-shared"]), ("installed", []), ("configured", [])])
def test_a_running_zone_on_the_pool_cannot_be_left_out(state, errors, only_adopts):
    inventory = running()
    inventory["nodes"]["n2"]["zones"].append({**zone(state=state), "name": "web2", "path": "/zones/web2"})
    assert codes(plan(inventory, only_adopts=only_adopts, zone_more="")) == errors


@pytest.mark.parametrize(
    "held",
    ["zpool, pool: shopweb", "zpool, pool: shopdb", "dataset, dataset: shopdb/x", "zfs-replica, dataset: shopdb/x"],
)
def test_a_pool_that_another_group_uses_is_refused(held):
    base = BASE + f"groups:\n  db: {{nodes: [n1, n2], resources: {{data: {{type: {held}}}}}}}\n"
    assert codes(plan(running(SHARED + resource("dataset", "name=shopdb/data")), base)) == ["in-group"]


@both_users
def test_a_mount_that_could_fail_the_start_is_left_to_the_operator(only_adopts):
    inventory = running()
    inventory["nodes"]["n2"]["pools"][1]["unmounted"] = ["shopweb/old"]
    assert codes(plan(inventory, only_adopts=only_adopts)) == ["unmounted"]


def test_a_zone_of_the_same_name_on_a_standby_is_pointed_out():
    inventory = running()
    inventory["nodes"]["n3"]["zones"] = [zone(state="configured")]
    assert codes(plan(inventory), "warning") == ["zone-elsewhere"]
    inventory["nodes"]["n3"]["zones"] = [zone(state="running")]
    assert codes(plan(inventory)) == ["runs-twice"]


def test_a_standby_that_is_down_stays_in_the_group_but_the_owner_must_list_its_pools():
    inventory = running()
    del inventory["nodes"]["n1"]
    assert plan(inventory)["group"]["nodes"] == ["n2", "n1", "n3"]
    inventory["nodes"]["n2"].update(pools=[], errors={"pools": "timed out"})
    assert codes(plan(inventory)) == ["pools-unlisted"]


def test_the_zones_node_always_comes_first():
    assert plan(running(), nodes="n3,n2")["group"]["nodes"] == ["n2", "n3"]
    assert codes(plan(running(), only_adopts=False, nodes="n1,n2")) == ["owner-not-first"]


def test_a_single_host_may_keep_its_zone_on_the_root_pool():
    inventory = {"ok": True, "nodes": {"solo": running(path="/export/web1")["nodes"]["n2"]}}
    assert list(plan(inventory, "cluster: solo\nmode: single\n")["group"]["resources"]) == ["zone"]


def run_move_commands(config, failing="none"):
    """Paste the commands for a zone on the root pool into a shell, and return those that it runs."""
    inventory = running(f"{config}set zonepath=/rpool/web1\n", path="/rpool/web1", brand="bhyve")
    inventory["nodes"]["n2"]["pools"][0]["file_systems"]["rpool/web1"] = "/rpool/web1"
    stubs = [f'{name}() {{ echo "$*"; test "$1" != {failing}; }}' for name in ("zfs", "zoneadm", "zonecfg")]
    script = "\n".join([*stubs, plan(inventory)["findings"][0]["fields"]["run"]])
    return subprocess.run(["/bin/sh"], input=script, text=True, capture_output=True, check=False).stdout.splitlines()


@pytest.mark.parametrize("failing", ["snapshot", "receive"])
def test_the_zone_does_not_boot_from_the_copy_of_an_earlier_attempt(failing):
    assert run_move_commands(SHARED, failing)[-1].startswith(failing)


def test_the_moved_zone_uses_the_copies_of_its_volumes_and_datasets():
    uses = [
        resource("device", 'match="/dev/zvol/rdsk/rpool/web1/disk"'),
        resource("attr", "name=bootdisk", "type=string", "value=rpool/web1/disk"),
        resource("dataset", "name=rpool/web1/data"),
        resource("fs", "dir=/logs", "special=/rpool/web1/logs", "type=lofs"),
        resource("dataset", "name=rpool/web10"),
    ]
    assert [line.partition("select ")[2] for line in run_move_commands(SHARED + "".join(uses)) if "select" in line] == [
        'device match="/dev/zvol/rdsk/rpool/web1/disk"; set match="/dev/zvol/rdsk/POOL/web1/disk"; end',
        'attr name="bootdisk"; set value="POOL/web1/disk"; end',
        'dataset name="rpool/web1/data"; set name="POOL/web1/data"; end',
        'fs dir="/logs"; set special="/POOL/web1/logs"; end',
        'dataset name="rpool/web10"; set name="POOL/web10"; end',
    ]


ZADM_DISKS = "".join(
    resource("device", f"match=/dev/zvol/rdsk/{volume}")
    + resource("attr", f"name={name}", f'value="{volume}{options}"')
    for name, volume, options in (("bootdisk", "rpool/web1/root", ""), ("disk0", "rpool/vm/data", ",nocache"))
)


@pytest.mark.parametrize("path, code", [("/rpool/zones/web1", "zone-on-root"), ("/zones/web1", "local-dataset")])
def test_one_refusal_moves_all_disks_of_a_guest_that_zadm_has_put_on_the_root_pool(path, code):
    inventory = running(SHARED.replace("/zones/web1", path) + ZADM_DISKS, path=path, brand="bhyve")
    inventory["nodes"]["n2"]["pools"][0]["file_systems"]["rpool/zones/web1"] = "/rpool/zones/web1"
    (finding,) = plan(inventory)["findings"]
    assert finding["code"] == code and "rpool/web1/root, rpool/vm/data" in finding["text"]
    commands = finding["fields"]["run"].replace("shopweb", "POOL").split(" &&\n")
    assert commands[0].endswith("shutdown") and commands[-1].endswith("boot")
    assert commands.index("zfs create -p POOL/vm") < commands.index(
        "zfs send -R rpool/vm/data@move | zfs receive -u POOL/vm/data"
    )
    assert "zfs send -R rpool/web1/root@move | zfs receive -u POOL/web1/root" in commands
    assert [line.partition("; set ")[2] for line in commands if "select" in line] == [
        """match="/dev/zvol/rdsk/POOL/web1/root"; end'""",
        """value="POOL/web1/root"; end'""",
        """match="/dev/zvol/rdsk/POOL/vm/data"; end'""",
        """value="POOL/vm/data,nocache"; end'""",
    ]


@pytest.mark.parametrize(
    "field, dataset, errors",
    [
        ("prompt_keys", "shopdb", ["prompt-key"]),
        ("prompt_keys", "shopdb/data/cards", ["prompt-key"]),
        ("prompt_keys", "shopdb/data2", []),
        ("unloaded_keys", "shopdb/data2", ["unloaded-key"]),
    ],
)
def test_a_key_that_a_start_might_not_load_is_refused(field, dataset, errors):
    inventory = running(SHARED + resource("dataset", "name=shopdb/data"))
    inventory["nodes"]["n2"]["pools"][2][field] = [dataset]
    assert codes(plan(inventory)) == errors


def test_a_pool_named_rpool_cannot_move_even_if_the_host_boots_from_another():
    inventory = running(path="/rpool/web1")
    for node, found in inventory["nodes"].items():
        found["pools"][0].update(is_root=False, name="rpool" if node == "n2" else "boot")
    assert codes(plan(inventory)) == ["zone-on-root"]


def test_a_group_without_a_standby_is_refused_with_the_cause():
    assert codes(plan(running(), nodes="n2")) == ["owner-as-standby"]
    inventory = running()
    for node in ("n1", "n3"):
        inventory["nodes"][node]["pools"] = []
    assert codes(plan(inventory)) == ["pool-unshared"]


def test_a_wrong_zone_name_gets_the_right_ones():
    assert plan(running(), zone="global")["findings"][0]["fields"]["zones"] == "web1"
