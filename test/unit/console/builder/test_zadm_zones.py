"""The wizard protects zones as zadm configures them, and as `zonecfg export` prints them on OmniOS."""

import pytest

from sundog.config._zone_file_meaning import has_same_meaning
from sundog.resource.parts._zone.zone_addresses import list_numeric
from unit.console.builder.test_running_zone import EXCLUSIVE, codes, plan, resource, running
from unit.console.builder.test_several_zones import load


def attributes(**values):
    return "".join(
        resource("attr", f'name="{name.replace("_", "-")}"', 'type="string"', f'value="{value}"')
        for name, value in values.items()
    )


def net(number, *settings, **properties):
    lines = "".join(f'add property (name={name},value="{value}")\n' for name, value in properties.items())
    return resource("net", f'physical="web{number}"', *settings).removesuffix("end\n") + lines + "end\n"


def volumes(*names):
    return "".join(resource("device", f'match="/dev/zvol/rdsk/{name}"') for name in names)


def lofs(path):
    return f'add fs\nset dir="{path}"\nset special="{path}"\nset type="lofs"\nadd options ro\nend\n'


LIMITS = (
    resource("capped-memory", 'physical="2G"')
    + 'add rctl\nset name="zone.cpu-shares"\nadd value (priv=privileged,limit=1,action=none)\nend\n'
)
ZONES = {
    "lx with two links": (
        "lx",
        net(0, 'global-nic="net0"', gateway="10.0.0.254", ips="10.0.0.60/24,fd00::60/64", primary="true")
        + net(1, 'global-nic="net1"', 'vlan-id="20"', ips="dhcp,addrconf")
        + attributes(kernel_version="5.10", resolvers="10.0.0.53,fd00::53", ipv6="true")
        + LIMITS,
        ["10.0.0.60", "fd00::60"],
        ["data"],
    ),
    "guest with disks in two pools": (
        "bhyve",
        lofs("/zones/iso/Debian 12.iso")
        + net(0, 'allowed-address="10.0.0.61/24"', 'mac-addr="2:8:20:1:2:3"', 'global-nic="auto"', promiscphys="on")
        + volumes("shopweb/vm/root", "shopweb/vm/logs", "shopdb/vm/db")
        + attributes(
            bootdisk="shopweb/vm/root,nocache",
            disk0="shopweb/vm/logs",
            disk1="shopdb/vm/db,sectorsize=512/4096,serial=A;B",
            diskif1="nvme",
            cdrom="/zones/iso/Debian 12.iso",
            cloud_init="on",
            sshkey="ssh-ed25519 AAAA/+b= ann's laptop #2",
            password="$6$salt$a/b.c",
            vnc="on,unix=/tmp/vm.vnc,wait",
            vcpus="sockets=1,cores=4",
        ),
        ["10.0.0.61"],
        ["data", "data2"],
    ),
    "DHCP with a delegated dataset": (
        "pkgsrc",
        net(0, 'global-nic="net0"') + resource("dataset", 'name="shopdb/home"'),
        [],
        ["data", "data2"],
    ),
    "only IPv6": ("lipkg", net(0, 'allowed-address="fd00::62/64"', 'defrouter="fe80::1"'), ["fd00::62"], ["data"]),
    "one address on two links": (
        "sparse",
        net(0, 'allowed-address="10.0.0.63/24"') + net(1, 'allowed-address="10.0.0.63/24"'),
        ["10.0.0.63"],
        ["data"],
    ),
}


@pytest.mark.parametrize("brand, resources, addresses, needs", ZONES.values(), ids=ZONES)
def test_zone_gets_its_pools_and_a_check_for_each_address(brand, resources, addresses, needs):
    config = EXCLUSIVE.replace("sparse", brand) + resources
    assert list_numeric(config) == addresses
    result = plan(running(config, brand=brand))
    assert codes(result) == []
    group = load(result["files"]).groups["web"]
    assert list(group.resources[-1].needs) == needs
    assert [one.params.targets[0] for one in group.monitors if one.type == "ping"] == addresses
    assert has_same_meaning(result["files"]["zones/web1.cfg"], f"# by zadm\n{config}commit\n")
