"""The wizard finds everything that a zone of any brand needs of its host, and names what would not move."""

import pytest

from unit.console.builder.inventories import pool, zone
from unit.console.builder.test_running_zone import EXCLUSIVE, codes, plan, resource, running

NET = resource("net", 'physical="web0"', 'global-nic="auto"', 'mac-addr="2:8:20:1:2:3"')
VOLUME = resource("device", 'match="/dev/zvol/rdsk/shopweb/web1/root"')


def branded(brand, more=""):
    return running(EXCLUSIVE.replace("sparse", brand) + NET + more, brand=brand)


def kernel_zone(*uris):
    disks = "".join(resource("device", f"storage={uri}", f"id={number}") for number, uri in enumerate(uris))
    config = "create -b\nset brand=solaris-kz\n" + resource("anet", "id=0") + resource("keysource", "raw=x") + disks
    return running(config, brand="solaris-kz", path="")


def lofs(path):
    return resource("fs", 'dir="/mnt"', f'special="{path}"', 'type="lofs"')


def pools(result):
    return [one["pool"] for one in result["group"]["resources"].values() if "pool" in one]


def fields(result, code):
    (finding,) = (one for one in result["findings"] if one.get("code") == code)
    return finding["fields"]


@pytest.mark.parametrize("brand", ["sparse", "lipkg", "ipkg", "pkgsrc", "lx", "bhyve", "kvm", "solaris", "solaris10"])
def test_an_ordinary_zone_of_each_brand_is_accepted(brand):
    inventory = branded(brand, VOLUME + resource("attr", "name=vcpus", "type=string", 'value="sockets=2,cores=4"'))
    inventory["nodes"]["n2"]["pools"][1]["manual_mounts"] = {"shopweb/web1/ROOT/zbe": "/zones/web1/root"}
    assert pools(plan(inventory)) == ["shopweb"]


@pytest.mark.parametrize("place", ["/zones/data", "/zones/data/below", "/zones/web1"])
def test_a_file_system_that_no_import_would_mount_is_refused(place):
    inventory = branded("solaris", lofs("/zones/data"))
    owned = inventory["nodes"]["n2"]["pools"][1]
    owned.update(file_systems={"shopweb": "/shopweb"}, manual_mounts={"shopweb/legacy": place})
    if place != "/zones/web1":
        owned["file_systems"]["shopweb"] = "/zones"
    assert codes(plan(inventory)) == ["manual-mount"]


def test_a_pool_that_is_mounted_below_a_lofs_source_joins_the_group():
    inventory = branded("sparse", lofs("/zones/data"))
    inventory["nodes"]["n2"]["pools"][2]["file_systems"] = {"shopdb": "/zones/data/db"}
    assert pools(plan(inventory)) == ["shopweb", "shopdb"]


@pytest.mark.parametrize("use", [lofs("/shopdb/TV Shows"), resource("device", "match=/dev/zvol/*dsk/shopdb/v")])
def test_a_space_or_a_wildcard_hides_no_pool(use):
    assert pools(plan(branded("lx", use))) == ["shopweb", "shopdb"]


@pytest.mark.parametrize("name", ["local", "shopdb"])
def test_the_mount_that_brings_in_a_pool_is_named(name):
    inventory = branded("bhyve", lofs(f"/{name}/debian.iso"))
    inventory["nodes"]["n2"]["pools"].append(pool("local", "7", {"local": "/local"}))
    inventory["nodes"]["n2"]["zones"].append({**zone(state="running"), "name": "db", "path": "/shopdb/db"})
    assert fields(plan(inventory), "mounted-pool") == {"pool": name, "path": f"/{name}/debian.iso"}


@pytest.mark.parametrize("uri", ["dev:did/dsk/d5", "file:///export/disk", "lu:luname.naa.600144f0"])
@pytest.mark.parametrize("others", [(), ("dev:/dev/zvol/dsk/shopweb/d0",)])
def test_a_disk_outside_the_pools_is_pointed_out(uri, others):
    result = plan(kernel_zone(*others, uri))
    assert fields(result, "unchecked-device")["device"] == uri
    assert result["files"] and "no-storage" not in codes(result, "warning")


@pytest.mark.parametrize("match", ["/dev/did/rdsk/d5s*", "/dev/vx/rdsk/oradg/*", "/dev/rdsk/c1t1d0*"])
def test_a_device_with_a_wildcard_is_pointed_out(match):
    assert fields(plan(branded("solaris", resource("device", f"match={match}"))), "unchecked-device")["device"] == match


def test_the_default_disk_of_a_kernel_zone_is_named():
    result = plan(kernel_zone("dev:/dev/zvol/dsk/%{global-rootzpool}/VARSHARE/zones/%{zonename}/disk%{id}"))
    assert codes(result) == ["local-dataset"]
    assert fields(result, "local-dataset")["dataset"] == "rpool/VARSHARE/zones/web1/disk0"


@pytest.mark.parametrize("name, value", [("bootdisk", "rpool/old"), ("disk1", "/dev/zvol/rdsk/rpool/old,ro")])
def test_a_guests_disk_that_still_names_the_original_is_refused(name, value):
    result = plan(branded("bhyve", VOLUME + resource("attr", f"name={name}", "type=string", f"value={value}")))
    assert fields(result, "local-dataset")["dataset"] == "rpool/old"


def test_the_addresses_of_an_lx_zone_are_shown():
    net = 'add net\nset physical=lx0\nadd property (name=ips,value="10.0.0.69/24,addrconf")\nend\n'
    result = plan(branded("lx", net))
    assert result["addresses"] == ["10.0.0.69/24"] and "host-name" not in codes(result, "warning")


def test_a_resource_pool_is_pointed_out():
    assert fields(plan(running(EXCLUSIVE + "set pool=cpus\n" + NET)), "resource-pool")["name"] == "cpus"


def test_a_datalink_without_an_address_means_exclusive_ip():
    config = "create -b\nset brand=solaris\nset zonepath=/zones/%{zonename}\n" + resource("net", "physical=net3")
    result = plan(running(config, brand="solaris"))
    assert result["files"] and not codes(result, "warning")


def test_an_identical_configuration_on_a_standby_is_pointed_out():
    inventory = running()
    inventory["nodes"]["n1"]["zones"] = [{**inventory["nodes"]["n2"]["zones"][0], "state": "configured"}]
    assert fields(plan(inventory), "zone-elsewhere")["nodes"] == "n1"
