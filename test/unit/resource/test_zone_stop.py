"""What stops with a zone, the order of stops at a host's shutdown, and requests that a zone loses."""

import contextlib
import threading

import pytest
import yaml

from sundog import resource
from sundog.config.model import Group, Resource
from sundog.method_args import build_params, format_param
from sundog.resource import zone
from sundog.resource._callers import smf_instances
from sundog.resource.parts import host_dependencies
from sundog.resource.parts._zone import zone_shutdown_retry
from sundog.solaris.zone.zones import ZoneFailed
from sunlab.smf.configd.fmri import is_valid_name
from unit.scripted import contract, host

NOTHING = (0, "", "")
ZONES = """1:web1:running:/tank/z/web1:u:sparse:shared
2:other:running:/zones/other:u:sparse:shared
3:guest:running:/tank/z/guest:u:sparse:shared
"""
MOUNTS = """tank/z - /tank/z zfs - no rw
/dev - /tank/z/web1/root/dev dev - no rw
/tank/z/www - /tank/z/web1/root/www lofs - no rw
/tank/z/www - /zones/other/root/www lofs - no rw
/dev - /tank/z/guest/root/dev dev - no rw
/usr - /tank/z/guest/root/usr lofs - no ro
"""


@pytest.mark.parametrize(
    ("type_name", "values"),
    [
        ("zpool", {"pool": "tank"}),
        ("dataset", {"dataset": "tank/z"}),
        ("zfs-replica", {"dataset": "tank/z"}),
        ("filesystem", {"device": "/dev/dsk/c0t1d0s0", "mountpoint": "/tank/z"}),
    ],
)
def test_only_what_is_outside_the_clusters_zones_blocks_their_storage(type_name, values):
    here, script = host(
        mount=(
            0,
            MOUNTS.replace("tank/z - /tank/z zfs", f"{values['device']} - /tank/z ufs")
            if "device" in values
            else MOUNTS,
            "",
        ),
        fuser=(0, " 312 758 90 801", "/tank/z: c(ann)c(root)o(root)c(root)\n"),
        ctstat=(0, contract(1, "svc:/network/ssh:default", 312, 758, 90, 801), ""),
        ps=(0, " 312 sh\n", ""),
        svcprop=NOTHING,
        zoneadm=(0, ZONES, ""),
    )
    instance = "svc:/system/sundog/resource/zone:web,zone"
    script.answers["svcprop -f -p sundog/zone"] = (0, f"{instance}/:properties/sundog/zone astring web1\n", "")
    script.answers["pgrep -z web1"] = (0, "758\n", "")
    script.answers["pgrep -f zoneadmd -z (web1)$"] = (0, "90\n", "")
    script.answers["pgrep -z guest,other"] = (0, "801\n", "")
    script.answers["pgrep -f zoneadmd -z (guest|other)$"] = (1, "", "")
    module = resource.module(type_name)
    # The processes and system mounts of the zone guest would displace the other holders from a truncated reason.
    assert module.list_holders(here, build_params(module.Params, values)) == [
        "zone other runs on this storage, and is not a resource",
        "zone guest runs on this storage, and is not a resource",
        "process 312 (sh) of ann sits in /tank/z",
        "/tank/z/www is mounted on /zones/other/root/www (lofs)",
    ]
    if type_name == "zpool":  # a truncated reason keeps its beginning
        assert "zone other" in module.list_holders(here, build_params(module.Params, values), everybody=True)[0]


@pytest.mark.parametrize("brand", ["ipkg", "solaris"])
@pytest.mark.parametrize("name", ["web1", "www.example.com", "1012--vm.example.net", "7b6f2c1e-0d4a-4c55-9e1b-3f8a"])
def test_smf_accepts_the_dependencies_of_a_zone_with_any_name(name, brand, tmp_path, monkeypatch):
    (tmp_path / brand).mkdir()
    monkeypatch.setattr(zone, "BRANDS_DIR", str(tmp_path))
    params = build_params(zone.Params, {"zone": name, "config": "z.cfg"})
    instances = [one.rpartition(":")[2] for one in host_dependencies.list_services(zone.get_smf_properties(params))]
    assert all(is_valid_name(one, dots=brand == "solaris") for one in instances)
    assert (name in instances) == is_valid_name(name, dots=brand == "solaris")


@pytest.mark.parametrize(
    ("type_name", "service"),
    [
        ("zone", "system/zones:default"),
        ("zone", "system/zones/zone:web1"),
        ("nas", "network/nfs/client:default"),
        ("nfs-share", "network/nfs/server:default"),
        ("smb-share", "network/smb/server:default"),
        ("iscsi-target", "system/stmf:default"),
        ("exec", "milestone/name-services:default"),
        ("postgresql", "system/filesystem/autofs:default"),
    ],
)
def test_instance_of_an_earlier_release_gets_its_dependency_on_the_hosts_service(type_name, service):
    module = resource.module(type_name)
    example = yaml.safe_load(module.EXAMPLE)
    values = {
        key: format_param(tuple(value) if isinstance(value, list) else value)
        for key, value in example.items()
        if key in module.Params._fields
    }
    group = Group("web", ("n1",), (Resource("one", type_name, (), build_params(module.Params, values)),))
    earlier = {fmri: {"general", "sundog", "needs"} for fmri in smf_instances.group_fmris(group)}
    lines = smf_instances.group_batch(group, smf_instances.RepositoryState(set(earlier), earlier)).splitlines()
    assert "addpg host-services dependency" in lines
    assert any(line.startswith("setprop host-services/entities") and f'"svc:/{service}"' in line for line in lines)


@pytest.mark.parametrize("has_zoneadmd", [False, True])
def test_zone_that_has_shut_down_is_halted_only_while_its_zoneadmd_runs(has_zoneadmd, tmp_path, monkeypatch):
    (tmp_path / "root").mkdir()
    monkeypatch.setattr(zone.zones, "has_zoneadmd", lambda _: has_zoneadmd)
    states = [(0, f"1:web1:{state}:{tmp_path}:u:sparse:shared\n", "") for state in ("running", "installed")]
    here, script = host(zoneadm_list=states, zoneadm=NOTHING)
    zone.stop(here, zone.Params("web1", "web1.cfg"))
    assert ("zoneadm -z web1 halt" in script.asked) == has_zoneadmd
    assert script.asked[-1] == "zoneadm -z web1 detach"


def test_shutdown_is_repeated_with_another_level_until_the_zones_smf_has_it(monkeypatch):
    monkeypatch.setattr(zone_shutdown_retry, "CHECK_INTERVAL_S", 0)
    booting = [(1, "", "svcprop: Couldn't find property group `options_ovr' for instance `x'.\n"), NOTHING]
    received = [(0, f"options_ovr/{line}\n", "") for line in ("runlevel astring 0", "milestone astring none")]
    _, script = host(svcprop=[(1, "", "no repository"), *booting, *received], zlogin=NOTHING)
    zone_shutdown_retry._repeat(script, "web1", threading.Event())
    assert [line.split()[-1] for line in script.asked if "init" in line] == ["5", "0"]
    assert all("-p options_ovr " in line for line in script.asked if line.startswith("svcprop"))


def test_process_that_exits_before_its_owner_is_known_blocks_no_stop():
    here, _ = host(
        mount=(0, MOUNTS, ""),
        fuser=[(0, " 312 758", "/tank/z: c(ann)c(root)\n"), (0, " 312 759", "/tank/z: c(ann)c(root)\n")],
        ctstat=(0, contract(1, "svc:/network/ssh:default", 312), ""),
        ps=(0, " 312 sh\n", ""),
        svcprop=NOTHING,
        zoneadm=NOTHING,
    )
    module = resource.module("zpool")
    blockers = module.list_holders(here, build_params(module.Params, {"pool": "tank"}))
    assert [line for line in blockers if line.startswith("process")] == ["process 312 (sh) of ann sits in /tank/z"]


@pytest.mark.parametrize("place, is_stopped", [("spool", True), ("root/mnt", False)])
def test_dataset_beside_the_zones_root_does_not_fail_its_stop(place, is_stopped, tmp_path, monkeypatch):
    (tmp_path / "root").mkdir()
    monkeypatch.setattr(zone, "BUSY_RETRY_DELAYS_S", ())
    refusal = f"These file systems are mounted on subdirectories of /z/mail.\nzoneadm: zone 'mail':   /z/mail/{place}\n"
    here, script = host(zoneadm=(0, f"-:mail:installed:{tmp_path}:u:lx:excl\n", ""), mount=NOTHING, pgrep=(1, "", ""))
    script.answers["zoneadm -z mail detach"] = (1, "", refusal)
    with contextlib.nullcontext() if is_stopped else pytest.raises(ZoneFailed):
        zone.stop(here, build_params(zone.Params, {"zone": "mail", "config": "mail.cfg"}))
    assert any("mark -F configured" in line for line in script.asked) == is_stopped
