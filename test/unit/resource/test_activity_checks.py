"""Each resource type detects whether its resource is active on a host where the group does not run."""

import pytest

from sundog import resource
from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.config.model import Resource
from sundog.method_args import build_params
from sundog.resource._callers.activity_checks import check_resources, probe_command
from sundog.solaris.storage import shares
from unit.scripted import host

KNOWN = {"pool tank": "42"}
OPTIONS = "NAME PROPERTY VALUE SOURCE\ntank altroot {} default\ntank readonly {} -\n"
DISK = "/dev/dsk/c0t1d0s0"
PAGE = "svc:/site/page:default"
TARGET = "iqn.2010-08.org.example:web"


def detect_activity(kind, raw_params, known=KNOWN, **outputs):
    """Return None if the resource is inactive, or else whether it is adoptable and the command that stops it."""
    module = resource.module(kind)
    scripted, _ = host(**{command: (0, out, "") for command, out in outputs.items()})
    activity = module.find_activity(scripted, build_params(module.Params, raw_params), known)
    return activity and (activity.adoptable, activity.remedy)


def test_every_type_that_can_run_on_two_hosts_detects_strays():
    unchecked = {
        kind
        for kind in resource.names()
        if not load_type(kind).defines(ResourceType.find_activity)
        and not load_type(kind).defines(ResourceType.get_probe_command)
    }
    assert unchecked == {"hostname"}


@pytest.mark.parametrize(
    "listed, altroot, readonly, expected",
    [
        ("rpool\tONLINE\t7", "-", "off", None),
        ("tank\tONLINE\t7", "-", "off", None),
        ("tank\tONLINE\t42", "-", "off", (True, "zpool export tank")),
        ("tank\tONLINE\t42", "/a", "off", (False, "zpool export tank")),
        ("tank\tONLINE\t42", "-", "on", (False, "zpool export tank")),
        ("tank\tSUSPENDED\t42", "-", "off", (False, "zpool export tank")),
        ("rescue\tONLINE\t42", "-", "off", (False, "zpool export rescue")),
    ],
)
def test_pool_is_identified_by_guid_and_adoptable_only_if_imported_normally(listed, altroot, readonly, expected):
    assert (
        detect_activity("zpool", {"pool": "tank"}, zpool_list=listed, zpool_get=OPTIONS.format(altroot, readonly))
        == expected
    )


@pytest.mark.parametrize("guid, expected", [("42", (True, "zfs unmount tank/db")), ("7", None)])
def test_dataset_is_active_only_if_its_pool_has_the_recorded_guid(guid, expected):
    assert (
        detect_activity(
            "dataset", {"dataset": "tank/db"}, mount="tank/db - /db zfs - no rw\n", zpool_list=f"tank\tONLINE\t{guid}"
        )
        == expected
    )


@pytest.mark.parametrize(
    "mounted, expected",
    [
        ("", None),
        (f"{DISK} - /db ufs - no rw\n", (True, "umount /db")),
        (f"{DISK} - /mnt ufs - no rw\n", (False, "umount /mnt")),
    ],
)
def test_disk_is_active_wherever_it_is_mounted(mounted, expected):
    assert detect_activity("filesystem", {"device": DISK, "mountpoint": "/db"}, mount=mounted) == expected


@pytest.mark.parametrize(
    "mounted, expected",
    [
        ("filer:/db - /db nfs - no rw\n", (True, "umount /db")),
        ("filer:/db - /mnt nfs - no rw\n", None),
        ("filer:/other - /db nfs - no rw\n", None),
    ],
)
def test_export_is_active_only_on_its_mount_point(mounted, expected):
    assert detect_activity("nas", {"source": "filer:/db", "mountpoint": "/db"}, mount=mounted) == expected


@pytest.mark.parametrize(
    "state, expected",
    [("installed", None), ("running", (True, "zoneadm -z web1 halt")), ("ready", (False, "zoneadm -z web1 halt"))],
)
def test_zone_is_active_unless_it_is_halted(state, expected):
    assert (
        detect_activity(
            "zone", {"zone": "web1", "config": "web1.cfg"}, zoneadm=f"1:web1:{state}:/tank/web1::sparse:shared\n"
        )
        == expected
    )


@pytest.mark.parametrize(
    "link, expected", [("", None), ("web0:phys:up:", None), ("web0:vnic:up:net0", (True, "dladm delete-vnic web0"))]
)
def test_vnic_is_active_but_another_link_of_its_name_is_not(link, expected):
    assert detect_activity("vnic", {"vnic": "web0", "over": "net0"}, dladm=link) == expected


@pytest.mark.parametrize(
    "state, lasting, expected",
    [
        ("disabled", "false", None),
        ("online", "false", (True, f"svcadm disable {PAGE}")),
        ("online", "true", (False, f"svcadm disable {PAGE}")),
    ],
)
def test_service_is_adoptable_unless_persistently_enabled(state, lasting, expected):
    answers = {"svcs": f"{state} - {PAGE}\n", "svcprop": lasting, "ctstat": ""}
    assert detect_activity("service", {"fmri": PAGE}, **answers) == expected


@pytest.mark.parametrize("lasting", ["false", "true"])
def test_report_of_a_service_says_why_it_is_not_adopted(lasting):
    module = resource.module("service")
    scripted, _ = host(svcs=(0, f"online - {PAGE}\n", ""), svcprop=(0, lasting, ""))
    activity = module.find_activity(scripted, build_params(module.Params, {"fmri": PAGE}), KNOWN)
    assert ("would start at a boot" in activity.what) == (not activity.adoptable)


def test_servers_that_shares_leave_running_are_not_strays():
    from sundog.resource import iscsi_target, nfs_share, smb_share

    for fmri in (nfs_share.SERVER, smb_share.SERVER, *iscsi_target.SERVICES):
        assert detect_activity("service", {"fmri": fmri}) is None


@pytest.mark.parametrize(
    "units, expected",
    [
        ("", None),
        (
            "LU Name: 600A\n Operational Status: Online\n Data File : /dev/zvol/rdsk/tank/lun\n",
            (True, "stmfadm delete-lu 600A"),
        ),
    ],
)
def test_iscsi_target_is_active_while_a_volume_is_served(units, expected):
    assert (
        detect_activity(
            "iscsi-target",
            {"target": TARGET, "volumes": "tank/lun,"},
            svcs="online - svc:/system/stmf:default\n",
            stmfadm=units,
        )
        == expected
    )


@pytest.mark.parametrize("protocol, words", [("nfs", {}), ("smb", {"name": "files"})])
def test_share_is_active_while_it_is_in_the_share_table(protocol, words, tmp_path, monkeypatch):
    monkeypatch.setattr(shares, "SHARETAB", str(tmp_path / "sharetab"))
    assert detect_activity(f"{protocol}-share", {"path": "/files", **words}) is None
    (tmp_path / "sharetab").write_text(f"/files\t-\t{protocol}\trw\n")
    assert detect_activity(f"{protocol}-share", {"path": "/files", **words}) == (True, f"unshare -F {protocol} /files")


def test_failed_check_is_no_evidence_that_the_resource_has_stopped():
    pool = Resource("data", "zpool", (), build_params(resource.module("zpool").Params, {"pool": "tank"}))
    assert check_resources(host(zpool_list=(-9, "", ""))[0], [(pool, KNOWN)]) == {}
    assert check_resources(host(zpool_list=(0, "", ""))[0], [(pool, KNOWN)]) == {0: None}


@pytest.mark.parametrize(
    "more, is_asked", [({}, True), ({"oneshot": "true", "stop": "/opt/app/undo"}, True), ({"oneshot": "true"}, False)]
)
def test_probe_of_oneshot_without_stop_command_is_not_used_to_detect_strays(more, is_asked):
    params = build_params(resource.module("exec").Params, {"start": "/opt/app/do", "probe": "/opt/app/done", **more})
    assert bool(probe_command(Resource("app", "exec", (), params))) is is_asked
