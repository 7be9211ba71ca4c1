"""Reboot and panic: which processes run, and which data is written, until the CPUs stop (uadmin(2), reboot(8))."""

import re
import time
from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import row
from conformance.target import WITHIN_S, LabTarget, Target
from conformance.test_libraries import python

DISK = "c0t1d0s0"
BOOT_TIME = "unix:0:system_misc:boot_time"
LIST_DUMPS = "fmdump -I -V -c ireport.os.sunos.panic.dump_pending_on_device"


@pytest.fixture
def writer(lone: Target) -> Iterator[LabTarget]:
    """A host on which a process writes continuously, while a driver is attaching a device."""
    features.require(lone, features.POWER_CONTROL)
    assert isinstance(lone, LabTarget)
    lone.do("rm -f /var/tmp/alive; touch /run/sunlab-attaching")
    lone.do("nohup sh -c 'while :; do date +%s.%N >>/var/tmp/alive; sleep 0.02; done' >/dev/null 2>&1 &")
    lone.until("test -s /var/tmp/alive")
    yield lone
    lone.run("rm -f /run/sunlab-attaching")


def reboot_with(host: LabTarget, command: str) -> None:
    """Run a command that ends this boot, and wait for the next boot."""
    before = host.lab.init_pids()[host.node]
    at = time.time()
    host.run(command)
    while host.lab.init_pids().get(host.node, before) == before:
        assert time.time() < at + WITHIN_S, f"{command}: the host did not reboot"
        time.sleep(0.01)
    host.lab.wait_booted(host.node)


def seconds_written_after(host: LabTarget, command: str) -> float:
    """Return for how many seconds after the command the host kept writing."""
    reboot_with(host, f"date +%s.%N >/var/tmp/conf-at; {command}")
    return float(host.do("tail -1 /var/tmp/alive")) - float(host.do("cat /var/tmp/conf-at"))


@row("UADMIN-REBOOT-01", "i86pc/os/machdep.c, mdboot; common/os/devcfg.c, devtree_freeze")
def test_reboot_waits_for_a_device_attach_while_the_host_keeps_writing(writer: LabTarget) -> None:
    assert 2.5 < seconds_written_after(writer, "uadmin 1 1") < 6


@row("UADMIN-DUMP-01", "common/os/panic.c, panicsys; i86pc/os/machdep.c, panic_stopcpus")
def test_a_dump_stops_the_processors_first(writer: LabTarget) -> None:
    assert seconds_written_after(writer, "uadmin 5 1") < 1


@row("UADMIN-DUMP-02", "common/os/panic.c, in_sync; common/syscall/uadmin.c, AD_NOSYNC; zfs_vfsops.c, zfs_sync")
@pytest.mark.parametrize(("command", "left"), [("uadmin 5 1", "late\n"), ("uadmin 5 7; uadmin 5 1", "")])
def test_dump_syncs_ufs_unless_nosync_is_set(lone: Target, command: str, left: str) -> None:
    features.require(lone, features.POWER_CONTROL)
    assert isinstance(lone, LabTarget)
    if left:
        features.require(lone, features.PANIC_FLUSH)
    found = []
    # a sync(2) by any process of this machine flushes the file systems of all lab hosts
    while left not in found and len(found) < 10:
        lone.do(f"newfs /dev/rdsk/{DISK}; mkdir -p /u; mount -F ufs /dev/dsk/{DISK} /u")
        reboot_with(lone, f"echo late >/u/file; {command}")
        lone.do(f"mkdir -p /u; mount -F ufs /dev/dsk/{DISK} /u")
        found.append(lone.run("cat /u/file").out)
        lone.do("umount /u")
    assert found[-1] == left


def read_boot_time(host: Target) -> int:
    name, value = host.do(f"kstat -p {BOOT_TIME}").split("\t")
    assert name == BOOT_TIME
    return int(value)


@row("KSTAT-BOOT-01", "common/os/kstat_fr.c, system_misc_kstat_update; common/os/clock.c, clkset")
def test_boot_time_is_in_whole_seconds_since_the_epoch(host: Target) -> None:
    now = int(python(host, "import time; print(int(time.time()))"))
    assert now - 10 * 365 * 86400 < read_boot_time(host) <= now


@row("FMDUMP-INFO-01", "cmd/fm/fmdump/common/fmdump.c, gettimeopt")
@pytest.mark.parametrize("option", ["-t", "-T"])
def test_fmdump_takes_only_a_positive_age(host: Target, option: str) -> None:
    features.require(host, features.FAULT_MANAGER)
    assert "crashtime" not in host.do(f"{LIST_DUMPS} -t 1s")
    host.do(f"{LIST_DUMPS} {option} 1s")
    assert "illegal time format" in host.fails(f"{LIST_DUMPS} {option} 0s", 2)


@row("FMDUMP-INFO-02", "cmd/savecore/savecore.c, raise_event; common/syscall/uadmin.c, kadmin; fmdump's info.c")
def test_the_boot_after_a_panic_logs_its_dump_and_the_event_stays(lone: Target) -> None:
    features.require(lone, features.POWER_CONTROL)
    assert isinstance(lone, LabTarget)
    began_at = int(time.time())
    reboot_with(lone, "uadmin 5 1")
    events = lone.do(LIST_DUMPS)
    assert began_at <= int(re.findall(r"crashtime = (\d+)\n", events)[-1]) <= read_boot_time(lone)
    assert re.findall("panicstr = (.*)", events)[-1] == "forced crash dump initiated at user request"
    reboot_with(lone, "reboot")
    assert lone.do(LIST_DUMPS) == events


@row("HALT-TERM-01", "cmd/halt/halt.c, main; common/syscall/uadmin.c, kadmin")
def test_process_terminated_by_reboot_can_detect_the_reboot(lone: Target) -> None:
    features.require(lone, features.POWER_CONTROL)
    assert isinstance(lone, LabTarget)
    lone.do("rm -f /var/tmp/why; test ! -e /etc/svc/volatile/resetting")
    lone.do(
        'nohup sh -c \'trap "ls /etc/svc/volatile/resetting >/var/tmp/why; exit" TERM; : >/var/tmp/ready; '
        "while :; do sleep 0.1; done' >/dev/null 2>&1 &"
    )
    lone.until("test -e /var/tmp/ready")
    reboot_with(lone, "reboot")
    assert lone.do("cat /var/tmp/why") == "/etc/svc/volatile/resetting\n"
    lone.do("rm /var/tmp/ready; test ! -e /etc/svc/volatile/resetting")
