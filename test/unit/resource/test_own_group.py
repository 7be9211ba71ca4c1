"""What a group's own resources make speaks neither against a standby nor against a move."""
from pathlib import Path
from typing import Any, List

import pytest

from sundog.cli.here import system
from sundog.config.fields import Command, PoolName
from sundog.config.load import examine
from sundog.daemon.groups.host import ThisHost
from sundog.resource import exec as exec_
from sundog.resource import parameters, zone, zpool
from sundog.resource.parts import zoneneeds
from sundog.resource.parts.preflight import problems_of
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import units
from unit.scripted import host

NOTHING = (0, "", "")
OURS = "svc:/system/sundog/resource/"
NO_PROPERTY = (1, "", f"svcprop: Couldn't find property `sundog/mountpoint' for instance `{OURS}exec:web.app'.\n")
CLUSTER = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups: {web: {nodes: [n1, n2], resources: {zone: {type: zone, zone: web1, config: web1.cfg}, %s}}}
"""


def mounted(root: str, kind: str, answer: Any) -> Any:
    here, script = host(mount=(0, f"disk - / {root} - no rw\nother - /shop~1 {kind} - no rw\n"
                                  "third - /local ufs - no rw\n", ""))
    script.answers["svcprop -f -p sundog/mountpoint"] = answer
    return here


@pytest.mark.parametrize("root", ["zfs", "ufs"])
@pytest.mark.parametrize("kind", ["ufs", "nfs"])
def test_what_a_resource_mounts_is_not_the_hosts_own(root: str, kind: str) -> None:
    here = mounted(root, kind, (0, f"{OURS}filesystem:web.disk/:properties/sundog/mountpoint astring /shop%7E1\n", ""))
    assert zoneneeds.own(here, ["/shop~1/www", "/local/www", "/opt/www"]) == ["/local/www", "/opt/www"]
    shop = exec_.Params(Command("/shop~1/start"))
    assert exec_.preflight(here, shop, exec_.known(here, shop)) == []


def test_nothing_is_told_of_a_place_while_smf_does_not_say_who_mounts_it() -> None:
    assert zoneneeds.own(mounted("zfs", "ufs", NO_PROPERTY), ["/shop~1/www"]) == ["/shop~1/www"]
    with pytest.raises(CommandFailed):
        zoneneeds.own(mounted("zfs", "ufs", (-9, "", "")), ["/shop~1/www"])


def test_a_volume_of_the_groups_own_target_holds_up_no_move(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(units, "STMFADM", "/bin/sh")
    here, script = host(mount=NOTHING, zpool_list=(0, "tank\tONLINE\t1\n", ""))
    script.answers.update({
        "sh list-lu": (0, "".join(f"LU Name: 6{one}\n Data File : /dev/zvol/rdsk/tank/{one}\n" for one in "abc"), ""),
        "svcprop -f -p sundog/pool": (0, f"{OURS}zpool:web.data/:properties/sundog/pool astring tank\n", ""),
        "svcprop -f -p sundog/volumes":
            (0, f"{OURS}iscsi-target:web.disks/:properties/sundog/volumes astring tank/a,tank/b,\n", "")})
    pool, by_hand = zpool.Params(PoolName("tank")), "tank/c is served as logical unit 6c, until stmfadm delete-lu -k 6c"
    assert zpool.holders(here, pool) == [by_hand] and system.served_volumes(here) == by_hand
    assert len(zpool.holders(here, pool, everybody=True)) == 3
