"""A stop of storage, a share, a zone or a network resource succeeds only if the thing is gone."""

import pytest

from sundog import resource
from sundog.errors import SundogError
from sundog.method_args import build_params
from sundog.replication.receive_guard import ReceiveGuard
from sundog.resource import zfs_replica
from sundog.resource.floating_ip import address_label
from sundog.resource.parts import share_operations
from sundog.resource.parts.mount_operations import FileSystemBusy
from sundog.solaris.storage import comstar, shares
from sundog.solaris.zone.zones import ZoneFailed
from sundog.system.run import CommandFailed
from unit.scripted import host

NOTHING = (0, "", "")


def stop(kind, here, **values):
    module = resource.module(kind)
    module.stop(here, build_params(module.Params, values))


def test_export_under_another_mount_has_not_stopped():
    here, _ = host(mount=(0, "filer:/x - /n nfs - no rw\nswap - /n tmpfs - no rw\n", ""))
    with pytest.raises(FileSystemBusy):
        stop("nas", here, source="filer:/x", mountpoint="/n")


@pytest.mark.parametrize(("kind", "options"), [("dataset", "rw"), ("zfs-replica", "rw"), ("zfs-replica", "zone=wiki")])
def test_dataset_that_stays_mounted_has_not_stopped(kind, options, monkeypatch, tmp_path):
    """zfs(8) reports success when it has unmounted the file system that covered the dataset."""
    monkeypatch.setattr(zfs_replica, "ReceiveGuard", lambda dataset: ReceiveGuard(dataset, str(tmp_path)))
    here, _ = host(
        mount=(0, f"tank/a - /a zfs - no {options}\n", ""),
        zfs=NOTHING,
        zpool_list=(0, "tank\tONLINE\t1\n", ""),
        zpool=(0, "all pools are healthy\n", ""),
    )
    with pytest.raises(FileSystemBusy):
        stop(kind, here, dataset="tank/a")


@pytest.mark.parametrize("answer", [(-11, "", ""), (0, "LU Name: 600144F0\n", f"stmfadm: {comstar.BUSY}\n")])
def test_incomplete_list_of_logical_units_is_no_empty_list(answer, monkeypatch, tmp_path):
    (tmp_path / "stmfadm").touch()
    monkeypatch.setattr(comstar, "STMFADM", f"{tmp_path}/stmfadm")
    with pytest.raises(CommandFailed):
        comstar.logical_units_of_pool(host(stmfadm=answer)[0].run, "tank")


def test_unreadable_share_table_is_no_empty_table(monkeypatch, tmp_path):
    monkeypatch.setattr(shares, "SHARETAB", str(tmp_path))
    with pytest.raises(SundogError):
        share_operations.find_share("smb", "/tank/a")


def test_address_that_is_still_listed_has_not_stopped():
    here, script = host(ipadm=(1, "", "ipadm: could not delete address: Object not found\n"))
    listed = (0, f"net0/{address_label('10.0.0.9')}:static:ok:10.0.0.9/24\n", "")
    script.answers["ipadm show-addr"] = listed
    with pytest.raises(CommandFailed):
        stop("floating-ip", here, address="10.0.0.9/24")
    script.answers["ipadm show-addr"] = [listed, NOTHING]
    stop("floating-ip", here, address="10.0.0.9/24")


def test_object_without_an_address_does_not_hide_the_one_that_has_it():
    name = f"net0/{address_label('10.0.0.9')}"
    here, script = host(ipadm=(0, f"{name}:static:down:\n{name}x:static:ok:10.0.0.9/24\n", ""))
    stop("floating-ip", here, address="10.0.0.9/24")
    assert f"ipadm delete-addr {name}x" in script.asked


def test_lent_vnic_whose_deletion_times_out_has_not_stopped():
    here, script = host(dladm=(0, "wiki/shop0:vnic:up:net0\n", ""), ipadm=NOTHING)
    script.answers["dladm delete-vnic"] = (-9, "", "")
    with pytest.raises(CommandFailed):
        stop("vnic", here, vnic="shop0", over="net0")


def test_zone_that_is_up_again_is_not_marked_as_detached(tmp_path):
    (tmp_path / "root").mkdir()
    here, script = host(zoneadm_list=(0, f"1:wiki:running:{tmp_path}:u:sparse:shared\n", ""), zoneadm=NOTHING)
    script.answers["zoneadm -z wiki detach"] = (1, "", "detach operation is invalid for running zones.\n")
    with pytest.raises(ZoneFailed):
        stop("zone", here, zone="wiki", config="wiki.cfg")
