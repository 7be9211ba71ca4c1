"""The choice, from `zfs list` output, of the file system that is mounted as a zone's root after a crash."""

import contextlib

import pytest

from sundog.errors import SundogError
from sundog.kinds import Permit
from sundog.resource import zone
from sundog.resource.parts._zone import host_config
from sundog.solaris.host import Host
from sundog.solaris.zone import root_datasets
from sundog.solaris.zone._root_descendants import confine_descendants
from sundog.solaris.zone.root_datasets import ZoneRootAmbiguous
from sundog.system.run import CommandFailed
from sunlab.fs.zfs import NOT_LEGACY_MESSAGE
from unit.scripted import Answer, Script

ABOVE = "shop/web1\t/shop/web1\n"
TOP = "shop/web1/ROOT\t-\t-\t{last}\n"
USED = "shop/web1/ROOT/zbe\ton\tbe1\t{last}\nshop/web1/ROOT/zbe/svc\ton\tbe1\t{last}\n"
CLONED = "shop/web1/ROOT/zbe-1\ton\tbe2\t{last}\n"  # for the next boot environment of the updated host
OLDER = "shop/web1/ROOT/zbe-0\toff\tbe1\t{last}\n"


def script(places: str, listed: str, last: str = "-") -> Script:
    answers: dict[str, Answer | list[Answer]] = {
        "zfs list -H -o name,mountpoint": (0, places, ""),
        "zfs list -H -r": (0, listed.format(last=last), ""),
        "zfs set": (0, "", ""),
        "mount": (0, "", ""),
    }
    return Script(answers)


def changing_commands(asked: Script) -> list[str]:
    return [line for line in asked.asked if not line.startswith("zfs list")]


@pytest.mark.parametrize(("listed", "last"), [(TOP + OLDER + USED, "-"), (TOP + CLONED + USED, "be1")])
def test_the_root_that_the_zone_last_ran_on_is_mounted(listed: str, last: str) -> None:
    run = script(ABOVE, listed, last)
    root_datasets.mount_last_root(run, "/shop/web1")
    assert changing_commands(run) == ["mount -F zfs shop/web1/ROOT/zbe /shop/web1/root"]


def test_a_root_is_not_guessed() -> None:
    run = script(ABOVE, TOP + CLONED + USED)
    with pytest.raises(ZoneRootAmbiguous, match="could be any of shop/web1/ROOT/zbe-1, shop/web1/ROOT/zbe; import"):
        root_datasets.mount_last_root(run, "/shop/web1")
    assert changing_commands(run) == []


def test_root_with_the_mount_point_of_an_earlier_zonepath_is_explained() -> None:
    run = Script(
        {
            "zfs list -H -o name,mountpoint": (0, ABOVE, ""),
            "zfs list -H -r": (0, (TOP + USED).format(last="-"), ""),
            "zfs list -H -o mountpoint": (0, "/old/web1/root\n", ""),
            "mount": (1, "", NOT_LEGACY_MESSAGE),
        }
    )
    with pytest.raises(SundogError, match=r"/old/web1/root.*zfs set mountpoint=/shop/web1/root shop/web1/ROOT/zbe"):
        root_datasets.mount_last_root(run, "/shop/web1")


def test_mounted_root_is_kept_and_becomes_the_only_active_one_after_attach() -> None:
    run = script(ABOVE + "shop/web1/ROOT/zbe\tlegacy\n", TOP + CLONED + USED)
    root_datasets.mount_last_root(run, "/shop/web1")
    assert changing_commands(run) == []
    root_datasets.record_mounted_root(run, "/shop/web1")
    assert changing_commands(run) == [
        "zfs set sundog:parentbe=be1 shop/web1/ROOT",
        "zfs set org.opensolaris.libbe:active=off shop/web1/ROOT/zbe-1",
    ]


def test_nothing_is_listed_or_written_that_is_already_so() -> None:
    run = script(ABOVE + "shop/web1/ROOT/zbe\tlegacy\n", TOP + USED, "be1")
    assert root_datasets.mount_last_root(run, "/shop/web1") == "shop/web1"
    assert len(run.asked) == 1
    root_datasets.record_mounted_root(run, "/shop/web1")
    assert changing_commands(run) == []


@pytest.mark.parametrize(
    ("last", "mountpoint", "is_bootable", "changes"),
    [
        ("be1", "/shop/web1/root", True, ["set canmount=noauto", "inherit mountpoint", "inherit zoned"]),
        ("be1", "legacy", True, []),
        ("be2", "/shop/web1/root", False, []),
    ],
)
def test_root_with_unchecked_packages_boots_only_where_it_last_ran(
    last: str, mountpoint: str, is_bootable: bool, changes: list[str]
) -> None:
    run = script(f"{ABOVE}shop/web1/ROOT/zbe\t{mountpoint}\n", TOP + USED, last)
    run.answers.update({"zfs list -H -o mountpoint": (0, f"{mountpoint}\n", ""), "zfs inherit": (0, "", "")})
    assert root_datasets.reclaim_mounted_root(run, "/shop/web1") == is_bootable
    assert changing_commands(run) == [f"zfs {change} shop/web1/ROOT/zbe" for change in changes]


def test_a_zonepath_without_a_file_system_of_its_own_has_no_such_roots() -> None:
    """The parent's ROOT dataset may be the host's own."""
    assert root_datasets.list_roots(script("rpool\t/rpool\n", "rpool/ROOT/be1\ton\tbe1\t-\n"), "/rpool/web1") == []


@pytest.mark.parametrize("status", [-9, -6], ids=["timeout", "crash"])
@pytest.mark.parametrize(
    "step", [root_datasets.list_roots, root_datasets.mount_last_root, root_datasets.record_mounted_root]
)
def test_an_unfinished_listing_does_not_mean_that_the_zone_has_no_roots(step, status: int) -> None:
    with pytest.raises(CommandFailed):
        step(Script({"zfs list": (status, "", "")}), "/tank/web1")


@pytest.mark.parametrize("status", [0, 1])
def test_the_root_of_an_adopted_zone_is_recorded_and_an_error_does_not_fail_its_start(status, tmp_path, monkeypatch):
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    run = script(ABOVE + "shop/web1/ROOT/zbe\tlegacy\n", TOP + CLONED + USED)
    run.answers["zoneadm list"] = (0, "1:web1:running:/shop/web1:u:sparse:excl\n", "")
    run.answers["zfs set"] = (status, "", "")
    zone.bring_up(Host(run), zone.Params("web1", "web1.cfg"), Permit(1, False, "first start"))
    assert "zfs set sundog:parentbe=be1 shop/web1/ROOT" in run.asked


def test_after_a_failed_attach_the_mount_points_that_a_zone_has_set_stay_in_the_zone() -> None:
    run = script(ABOVE, "shop/web1\nshop/web1/ROOT/zbe\nshop/web1/ROOT/zbe/own\nshop/web1/ROOT/zbe/var\n")
    query = "zfs get -H -s local,received -o name mountpoint shop/web1/ROOT/zbe/own shop/web1/ROOT/zbe/var"
    run.answers[query] = (0, "shop/web1/ROOT/zbe/own\n", "")
    confine_descendants(run, "/shop/web1")
    assert changing_commands(run) == [query, "zfs set zoned=on shop/web1/ROOT/zbe/own"]


def test_a_dataset_of_the_brand_stays_in_the_zone_if_the_zone_has_created_others_below_it() -> None:
    """Such a child can make `zfs inherit mountpoint` fail. An import would then mount its siblings on the host."""
    svc = "shop/web1/ROOT/zbe/svc"
    run = script(ABOVE, f"shop/web1\nshop/web1/ROOT/zbe\n{svc}\n{svc}/zoned\n{svc}/cron.d\n")
    run.answers["zfs get -H -s local,received -o name,property"] = (0, f"{svc}\tmountpoint\n", "")
    run.answers["zfs get -H -s local,received -o name mountpoint"] = (0, f"{svc}\n", "")
    run.answers["zfs inherit mountpoint"] = (1, "", "child dataset with inherited mountpoint is used in a zone")
    with contextlib.suppress(CommandFailed):
        confine_descendants(run, "/shop/web1", "sparse", "shop/web1")
    assert [line for line in run.asked if line.startswith("zfs set zoned")] == [f"zfs set zoned=on {svc}"]
