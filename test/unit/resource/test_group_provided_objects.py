"""Objects that a group's own resources create neither fail a standby's preflight nor block a switchover."""

from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import Command, PoolName
from sundog.config.load import validate
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.resource import exec as exec_
from sundog.resource import parameters, zone, zpool
from sundog.resource.parts._zone import host_config, zone_requirements
from sundog.solaris.storage import comstar
from sundog.support.host import system_checks
from sundog.system.run import CommandFailed
from unit.readiness_checks import find_groups_without_network, find_unready_groups, run_preflight
from unit.scripted import host

NOTHING = (0, "", "")
OURS = "svc:/system/sundog/resource/"
NO_PROPERTY = (1, "", f"svcprop: Couldn't find property `sundog/mountpoint' for instance `{OURS}exec:web,app'.\n")
CLUSTER = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups: {web: {nodes: [n1, n2], resources: {zone: {type: zone, zone: web1, config: web1.cfg}, %s}}}
"""


def host_with_mounts(root: str, kind: str, answer: Any) -> Any:
    here, script = host(
        mount=(0, f"disk - / {root} - no rw\nother - /shop~1 {kind} - no rw\nthird - /local ufs - no rw\n", "")
    )
    script.answers["svcprop -f -p sundog/mountpoint"] = answer
    return here


@pytest.mark.parametrize("root", ["zfs", "ufs"])
@pytest.mark.parametrize("kind", ["ufs", "nfs"])
def test_path_that_a_resource_mounts_is_not_local(root: str, kind: str) -> None:
    here = host_with_mounts(
        root, kind, (0, f"{OURS}filesystem:web,disk/:properties/sundog/mountpoint astring /shop%7E1\n", "")
    )
    assert zone_requirements.local_paths(here, ["/shop~1/www", "/local/www", "/opt/www"]) == ["/local/www", "/opt/www"]
    shop = exec_.Params(Command("/shop~1/start"))
    assert exec_.preflight(here, shop, exec_.read_identities(here, shop)) == []


def test_local_paths_fail_if_smf_does_not_respond() -> None:
    assert zone_requirements.local_paths(host_with_mounts("zfs", "ufs", NO_PROPERTY), ["/shop~1/www"]) == [
        "/shop~1/www"
    ]
    with pytest.raises(CommandFailed):
        zone_requirements.local_paths(host_with_mounts("zfs", "ufs", (-9, "", "")), ["/shop~1/www"])


def test_volume_of_the_groups_own_target_does_not_block_a_switchover(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(comstar, "STMFADM", "/bin/sh")
    here, script = host(mount=NOTHING, zpool_list=(0, "tank\tONLINE\t1\n", ""))
    script.answers.update(
        {
            "sh list-lu": (
                0,
                "".join(f"LU Name: 6{one}\n Data File : /dev/zvol/rdsk/tank/{one}\n" for one in "abc"),
                "",
            ),
            "svcprop -f -p sundog/pool": (0, f"{OURS}zpool:web,data/:properties/sundog/pool astring tank\n", ""),
            "zoneadm list": (0, "", ""),
            "svcprop -f -p sundog/volumes_below": (1, "", "svcprop: Couldn't find property\n"),
            "svcprop -f -p sundog/volumes": (
                0,
                f"{OURS}iscsi-target:web,disks/:properties/sundog/volumes astring tank/a,tank/b,\n",
                "",
            ),
        }
    )
    pool = zpool.Params(PoolName("tank"))
    by_hand = "tank/c is served as logical unit 6c (to disconnect its initiators: stmfadm delete-lu -k 6c)"
    assert zpool.list_holders(here, pool) == [by_hand] and system_checks.check_exported_volumes(here) == by_hand
    assert len(zpool.list_holders(here, pool, everybody=True)) == 3


NIC = "nic: {type: vnic, vnic: shop0, over: net0}"
IP = "ip: {type: floating-ip, address: 10.7.0.100/24, zone: web1, needs: [zone]}"


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    monkeypatch.setattr(host_config, "CONFIG_COPIES_DIR", str(tmp_path / "configured"))
    return tmp_path / "web1.cfg"


def examine_config(resources: str, text: str, in_force: bool = False) -> Any:
    whole = text if text.startswith("create") else f"create -b\n{text}"
    return validate(
        CLUSTER % resources, name="cluster.yaml", types=parameters(), fetch=lambda _: whole, in_force=in_force
    )


def standby(release: str = "omnios-r151050-1a", zones: str = "") -> Any:
    here, script = host(
        zoneadm_list=(0, zones, ""),
        zonecfg=NOTHING,
        uname=(0, f"{release}\n", ""),
        dladm=(0, "net0:phys:up:\nnet1:phys:up:\n", ""),
    )
    script.answers.update(
        {"ipadm show-if": (0, "net0:ok\n", ""), "ipadm show-addr": (0, "net0/v4:static:ok:10.0.0.1/24\n", "")}
    )
    return here


@pytest.mark.parametrize(("link", "unfit"), [("shop0", []), ("shop1", ["zone"])])
def test_standby_needs_no_link_that_the_group_creates(file: Path, link: str, unfit: list[str]) -> None:
    file.write_text(f"create -b; set ip-type=exclusive; add net; set physical={link}; end")
    assert [
        found.resource for found in run_preflight(standby(), examine_config(NIC, "").cluster.groups["web"])
    ] == unfit


@pytest.mark.parametrize(
    ("text", "release", "zones", "fits"),
    [
        ("create -b; set ip-type=exclusive", "omnios-r151050-1a", "", True),
        (
            "create -b; add net; set physical=net1; set allowed-address=10.7.0.100/24; end",
            "omnios-r151050-1a",
            "",
            True,
        ),
        ("create -b", "omnios-r151050-1a", "", False),
        ("create", "11.4.42.111.0", "", True),
        ("create; set ip-type=shared", "11.4.42.111.0", "", False),
        ("create -b", "omnios-r151050-1a", "-:web1:configured:/tank/web1::ipkg:excl\n", True),
    ],
)
def test_exclusive_ip_zone_needs_no_address_on_the_standby(
    file: Path, text: str, release: str, zones: str, fits: bool
) -> None:
    file.write_text(text)
    cluster = examine_config(IP, "set ip-type=exclusive").cluster
    this = LocalHostOperations()
    this._check_host = standby(release, zones)
    assert (not run_preflight(this._check_host, cluster.groups["web"])) is fits
    assert (not find_groups_without_network(this, cluster, "n2", ())) is fits


def test_address_of_shared_ip_zone_must_be_in_a_host_network() -> None:
    assert "outside every network" in str(examine_config(IP, "set ip-type=shared").problems)


@pytest.mark.parametrize(
    ("text", "warned"),
    [
        ("set brand=lx", True),
        ("set brand=bhyve", True),
        ("set brand=kvm", True),
        ("create -t SYSsolaris-kz", True),
        ("set brand=solaris10", True),
        ("set brand=solaris10; set ip-type=shared", False),
        ("set brand=sparse", False),
    ],
)
def test_a_check_refuses_an_address_for_a_zone_without_ipadm(text: str, warned: bool) -> None:
    address = IP.replace("10.7.", "10.0.")
    assert (examine_config(address, text).cluster is None) is warned
    found = examine_config(address, text, in_force=True)
    said = [str(one) for one in found.problems if "web.ip cannot start" in str(one)]
    assert found.cluster is not None and len(said) == warned and all("tcp" in one for one in said)
    assert ("write zone: web1" not in str(examine_config(address.replace("zone: web1, ", ""), text).problems)) is warned


ADMINS = "create -b\nadd admin; set user=ann; set auths=manage; end\nadd admin; set user=bob; set auths=manage; end\n"
WITHOUT_BOB = ADMINS.rpartition("add")[0]


@pytest.mark.parametrize(
    ("before", "now", "state", "anew"),
    [
        (ADMINS, WITHOUT_BOB, "configured", True),
        (ADMINS, ADMINS.replace("manage", "login"), "configured", True),
        (ADMINS, ADMINS + "set bootargs=-v", "configured", False),
        (ADMINS, WITHOUT_BOB, "running", False),
        (None, WITHOUT_BOB, "configured", False),
    ],
)
def test_former_owner_reconfigures_the_zone_when_its_administrators_change(
    file: Path, before: Any, now: str, state: str, anew: bool
) -> None:
    file.write_text(now)
    if before is not None:
        Path(host_config.CONFIG_COPIES_DIR).mkdir()
        Path(host_config.CONFIG_COPIES_DIR, "web1").write_text(before)
    this = LocalHostOperations()
    this._check_host = standby(zones=f"-:web1:{state}:/tank/web1::ipkg:excl\n")
    cluster = examine_config("", "").cluster
    asked = this._check_host.run.asked
    with zone.zone_lock("web1", wait=True):  # as a start does
        find_unready_groups(this, cluster, "n2", ())
    find_unready_groups(this, cluster, "n2", ("web",))
    assert not [line for line in asked if "delete" in line]
    for _ in range(2):
        find_unready_groups(this, cluster, "n2", ())
    assert [line for line in asked if line.startswith("zonecfg") and "info" not in line] == (
        ["zonecfg -z web1 delete -F", f"zonecfg -z web1 -f {file}"] if anew else []
    )


@pytest.mark.parametrize("state", ["unavailable", "installed"])
def test_crashed_owner_revokes_an_administrator_of_a_zone_that_it_cannot_detach(file: Path, state: str) -> None:
    file.write_text(WITHOUT_BOB)
    Path(host_config.CONFIG_COPIES_DIR).mkdir()
    Path(host_config.CONFIG_COPIES_DIR, "web1").write_text(ADMINS)
    here, script = host(
        zoneadm_list=(0, f"-:web1:{state}:/tank/web1::solaris:excl\n", ""), zonecfg=(0, ADMINS, ""), dladm=NOTHING
    )
    params = examine_config("", "").cluster.groups["web"].find_resource("zone").params
    for _ in range(2):
        zone.clean_up_standby(here, params)
    changes = [line for line in script.asked if line.startswith("zonecfg") and not line.endswith("export")]
    assert changes == ['zonecfg -z web1 remove admin user="bob"']
    file.write_text(ADMINS)
    assert host_config.has_config_changed(params)
