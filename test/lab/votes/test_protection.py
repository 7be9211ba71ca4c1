"""An unhealthy host resets itself or reports the problem.

The faults are a full process table, exhausted memory, a hanging root disk, a hanging shutdown, a frozen user space, and
requests to stop failfast.
"""

import json
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import Any

import pytest

from lab.exhaustion import ResourceLimit, child_of, command_line, processes
from lab.reusable_site import LabCache, ReusableSite
from lab.site import COORDINATOR, FAILFAST, RESTARTS_WITHIN_S, layout
from sunlab.lab import LabError

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240), pytest.mark.xdist_group("protection")]

NODES = ("n1", "n2", "n3")
PASSWORD = "s3cret"
#: A busy machine may delay a daemon for seconds, and these tests are about faults that do not pass.
TIMEOUT_S = 6
COUNTDOWN_S = 15
VAR_DISK = "c0t2d0s0"
#: The server's stop hangs while this file exists. A reboot removes it.
ENDLESS = "/tmp/endless"
SERVER = (
    "exec, start: '/usr/bin/sleep 100000 & echo $! > /tmp/server', timeout: 9m, "
    f"stop: '/usr/bin/test ! -e {ENDLESS} || /usr/bin/sleep 1000; kill $(cat /tmp/server)'"
)
#: The lab's ZFS lets a file be overwritten beyond the quota, unless a snapshot has its blocks. Today's ZFS never does.
NO_OVERWRITING = "mv /var/sundog/reserve.* /tmp; zfs snapshot vartank@s; mv /tmp/reserve.* /var/sundog"
FILL = "head -c 4194304 /dev/urandom >> /var/sundog/filler; echo x >> /var/sundog/filler.1 || echo full"


class ProtectedSite(ReusableSite):
    """A cluster whose group runs on n1, with helpers for the host faults of n1."""

    def sh(self, node: str, line: str, check: bool = True) -> str:
        """Like `Site.sh`, but without `check` a timeout is tolerated too, as on a host without processes or memory."""
        try:
            return str(self.lab.exec(node, ["/bin/sh", "-c", line], check=check, timeout=60).stdout)
        except (LabError, subprocess.TimeoutExpired):
            if check:
                raise
            return ""

    def mend(self) -> None:
        super().mend()
        self.until("the status shows the running failfast", self.failfast_is_known)

    def failfast_is_known(self) -> bool:
        """Return whether the status names a live failfast. It names the old one until the successor has answered."""
        pid = self.host("n1").get("failfast", {}).get("pid")
        return bool(pid) and Path(f"/proc/{self.lab.pid('n1')}/root/proc/{pid}").exists()

    def reset(self, node: str) -> None:
        self.until(f"{node} is reset", lambda: self.was_reset(node), 60)

    def back(self) -> None:
        """Wait until the group is online on any node.

        A lab host can reboot before its absence is detected, so the group may return to it.
        """
        self.until("the group is online again", lambda: self.owner("n2") is not None, 90)

    def counts(self) -> None:
        self.until("the watchdog counts", lambda: self.host("n1").get("failfast", {}).get("watchdog") == "counting", 60)

    def pids(self, node: str, words: str) -> list[int]:
        """Return the lab machine's pids of the node's processes with `words` in their command line, parents first."""
        return sorted(pid for pid in processes(self.lab, node) if words in command_line(pid))

    def host(self, node: str) -> dict[str, Any]:
        return dict(self.status(node).get("host", {}))


def with_host_checks(folder: Path) -> Path:
    """Write the files of a lab whose host checks act after the shortest time, and where a failed stop
    fences no node.
    """
    sections = (
        "protection:\n  processes: {action: reset, within: 5s}\n  memory: {action: report, within: 5s}\n"
        "  shutdown: 10s\nrecovery: {on_stop_failed: block}\n"
    )
    return layout(folder, "sick", 84, NODES, quorum=sections, server=SERVER, timeout_s=TIMEOUT_S)


@pytest.fixture
def quick(keeper: LabCache) -> ProtectedSite:
    return keeper.site(with_host_checks, ProtectedSite)


def test_daemons_run_in_the_real_time_class_and_failfast_above_the_coordinator(quick: ProtectedSite) -> None:
    coordinator, failfast = (quick.pids("n1", words)[0] for words in ("sundog.daemon.start", "sundog.failfast.main"))
    server = quick.pids("n1", "sleep 100000")[-1]
    assert [os.sched_getscheduler(pid) for pid in (coordinator, failfast, server)] == [
        os.SCHED_RR,
        os.SCHED_RR,
        os.sched_getscheduler(0),
    ]
    assert os.sched_getparam(failfast).sched_priority > os.sched_getparam(coordinator).sched_priority


def test_an_owner_whose_process_table_is_full_resets_itself_without_a_new_process(quick: ProtectedSite) -> None:
    with ResourceLimit(quick.lab, "n1", "pids") as limit:
        limit.set("pids.max", "1")
        quick.reset("n1")
        quick.back()
    assert quick.said("LAST-WORDS", "n2")
    announcement = quick.sh("n2", "sundog log --local --code LAST-WORDS").splitlines()[-1]
    assert all(part in announcement for part in ("[n1]", "no process can be started", "resets itself"))
    quick.until("n3 answers", lambda: "reported by n3" in quick.sh("n2", "sundog status --from n3", check=False))


def test_standby_with_a_full_process_table_is_not_ready_and_stays_up(quick: ProtectedSite) -> None:
    with ResourceLimit(quick.lab, "n2", "pids") as limit:
        limit.set("pids.max", "1")
        quick.until("n2 reports its full process table", lambda: "no process" in quick.host("n2").get("processes", ""))
        quick.until(
            "n2 is excluded from placement",
            lambda: any(
                one["node"] == "n2" and "no process can be started" in one["verdict"]
                for one in quick.answer("n1", "explain", group="tcp").get("candidates", ())
            ),
        )
        assert "n2 is unhealthy: no process can be started" in quick.sh("n2", "sundog status")
        quick.sh("n1", "sundog group move tcp")
        quick.until("the group skips n2", lambda: quick.owner("n1") == "n3")
        limit.set("pids.max", "max")
        quick.until("n2 is healthy again", lambda: quick.host("n2").get("processes") == "well", 30)
    assert quick.lab.init_pids() == quick.inits


def test_failed_memory_allocation_is_reported(quick: ProtectedSite) -> None:
    pid = quick.pids("n1", "sundog.daemon.start")[0]
    status = Path(f"/proc/{pid}/status").read_text()
    size = next(int(line.split()[1]) for line in status.splitlines() if line.startswith("VmSize")) << 10
    quick.sh("n1", f"prlimit --pid {quick.pid('n1')} --as={size + (4 << 20)}:")
    quick.until(
        "the problem is reported", lambda: "16 MiB of memory cannot be allocated" in quick.host("n1").get("memory", "")
    )
    assert quick.said("HOST-SICK", "n1")
    quick.sh("n1", f"prlimit --pid {quick.pid('n1')} --as=unlimited:")
    quick.until("memory is healthy again", lambda: quick.host("n1").get("memory") == "well")
    assert quick.lab.init_pids() == quick.inits


def test_a_host_without_memory_is_reset_by_failfast(quick: ProtectedSite) -> None:
    """Every request for a page blocks forever.

    The lab's uadmin(2) is a process, exempt from the limit like a kernel.
    """
    failfast = quick.pids("n1", "sundog.failfast.main")
    kernel = [pid for pid in processes(quick.lab, "n1") if "zfs-fuse" in command_line(pid)]
    ready = child_of(failfast[0], processes(quick.lab, "n1"))
    with ResourceLimit(quick.lab, "n1", "memory", free=[*kernel, ready or 0]) as limit:
        limit.set("memory.oom_control", "1")
        limit.set("memory.limit_in_bytes", str(1 << 20))
        quick.reset("n1")
        limit.set("memory.limit_in_bytes", str(1 << 40))


def test_failfast_survives_a_restart_and_exits_on_disable_only_when_no_group_is_active(
    quick: ProtectedSite,
) -> None:
    first = quick.host("n1")["failfast"]["pid"]
    quick.sh("n1", f"svcadm restart {FAILFAST}")
    quick.until(
        "the status shows a new failfast", lambda: quick.host("n1").get("failfast", {}).get("pid") not in (None, first)
    )
    quick.sh("n1", f"svcadm disable {FAILFAST}")
    quick.until("SMF waits for failfast", lambda: quick.state("n1", FAILFAST) == "online*")
    assert quick.owner("n2") == "n1"
    quick.sh("n1", "sundog group offline tcp")
    quick.until("failfast has ended", lambda: quick.state("n1", FAILFAST) == "disabled")
    assert quick.lab.init_pids() == quick.inits


def test_second_failfast_is_refused_without_harm_to_the_group_or_host(quick: ProtectedSite) -> None:
    first = quick.host("n1")["failfast"]["pid"]
    for arguments, status, expected in (
        ("--help", 0, "usage: sundog-failfast"),
        ("--version", 2, "takes no arguments"),
        ("", 1, "another sundog-failfast is already running on this host"),
    ):
        text = quick.sh("n1", f"/usr/lib/sundog/sundog-failfast {arguments} 2>&1; echo status $?")
        assert expected in text and text.endswith(f"status {status}\n"), text
    time.sleep(2 * TIMEOUT_S + 1)  # more than twice as long as a lease
    assert quick.lab.init_pids() == quick.inits and quick.owner("n2") == "n1"
    assert quick.host("n1")["failfast"]["pid"] == first and not quick.said("FAILFAST-SILENT", "n1")
    quick.sh("n1", f"kill -9 {first}")
    quick.until(
        "SMF starts another failfast", lambda: quick.host("n1").get("failfast", {}).get("pid") not in (None, first)
    )
    assert quick.lab.init_pids() == quick.inits and quick.owner("n2") == "n1"


@pytest.mark.parametrize("remedy", ["KILL", "CONT"])
def test_hung_failfast_is_revived_without_a_reset(quick: ProtectedSite, remedy: str) -> None:
    pid = quick.host("n1")["failfast"]["pid"]
    quick.sh("n1", f"kill -STOP {pid}")
    time.sleep(2 * TIMEOUT_S)  # its deadline passes, and its socket fills
    quick.sh("n1", f"kill -{remedy} {pid}")
    quick.until("failfast answers again", lambda: quick.said("FAILFAST-BACK", "n1"))
    assert quick.lab.init_pids() == quick.inits and quick.owner("n2") == "n1"


def test_stop_that_hangs_ends_within_the_limit_of_the_shutdown_and_its_group_fails_over(quick: ProtectedSite) -> None:
    quick.sh("n1", f"touch {ENDLESS}")
    quick.sh("n1", "init 5", check=False)
    quick.until("n1 is off", lambda: "n1" not in quick.lab.init_pids(), 60)
    quick.back()
    assert "n1" not in quick.lab.init_pids()


def with_watchdogs(folder: Path) -> Path:
    """Write the files of a lab of two hosts with watchdogs, a quorum disk, and a disk that can hang."""
    addresses = {node: f"192.168.87.10{number}" for number, node in enumerate(NODES[:2], 1)}
    # ipmi_sim extends a countdown only in its interrupt. Without one, it resets a host despite its keepalives.
    watchdog = {
        "type": "ipmi",
        "interface": "lanplus",
        "timeout": f"{COUNTDOWN_S}s",
        "user": "admin",
        "cipher": 3,
        "interrupt": "message",
        "password_file": "/etc/sundog/bmc",
        "addresses": addresses,
    }
    protection = {"watchdog": watchdog, "root_disk": {"action": "reset", "within": "5s"}, "expiry": "panic"}
    file = layout(
        folder,
        "sick",
        87,
        NODES[:2],
        timeout_s=RESTARTS_WITHIN_S,
        more=f"protection: {json.dumps(protection)}",
        quorum="quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}",
        disks={VAR_DISK: {"size": "64M", "faults": True}, "c0t5d0s6": {"size": "8M"}},
    )
    lab = json.loads(file.read_text())
    for node, address in addresses.items():
        lab["nodes"][node]["bmc"] = {"address": {"private": f"{address}/24"}, "password": PASSWORD}
    (folder / "bmc").write_text(PASSWORD)
    lab["files"]["/etc/sundog/bmc"] = {"from": "bmc", "mode": "0600"}
    file.write_text(json.dumps(lab))
    return file


class WatchdogSite(ProtectedSite):
    """A site where /var/sundog of n1 is on the disk that can hang. With ext4, a hang would block the lab machine."""

    def prepare(self) -> None:
        self.lab.exec("n1", ["zpool", "create", "-f", "-m", "/var/sundog", "vartank", f"/dev/dsk/{VAR_DISK}"])

    def end(self) -> None:
        self.lab.disk("n1", VAR_DISK, "ok")

    def starts(self) -> int:
        """Return how often the coordinator of n1 has completed its start."""
        return self.sh("n1", f"cat $(svcs -L {COORDINATOR})", check=False).count("node n1 of cluster")

    def bites(self) -> int:
        """Return the number of watchdog resets in the event log of n1's BMC."""
        line = f"ipmitool -I lanplus -C 3 -U admin -P {PASSWORD} -H 192.168.87.101 sel list"
        return sum("Watchdog2" in row and "reset" in row.lower() for row in self.sh("n2", line).splitlines())


@pytest.fixture
def watched(keeper: LabCache) -> WatchdogSite:
    return keeper.site(with_watchdogs, WatchdogSite)


def pause_processes(pids: list[int]) -> None:
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)


def test_watchdog_survives_a_coordinator_restart_and_stops_when_no_group_runs(watched: WatchdogSite) -> None:
    watched.counts()
    watched.sh("n1", f"svcadm restart {COORDINATOR}")
    watched.counts()
    time.sleep(COUNTDOWN_S + 5)
    watched.sh("n1", "sundog group offline tcp")
    watched.until("the watchdog is stopped", lambda: watched.host("n1")["failfast"]["watchdog"] == "stopped", 60)
    assert watched.lab.init_pids() == watched.inits, [watched.told(node) for node in watched.nodes]


def test_a_full_var_sundog_stops_no_coordinator_and_its_restart_resets_no_host(watched: WatchdogSite) -> None:
    watched.until(
        "space is reserved", lambda: int(watched.sh("n1", "cat /var/sundog/reserve.* | wc -c")) == 4 << 20, 120
    )
    first = watched.pid("n1")
    watched.sh("n1", f"{NO_OVERWRITING}; zfs set quota=8M vartank")
    try:
        watched.until("not one more block fits", lambda: "full" in watched.sh("n1", FILL))
        assert "written into the journal" in watched.sh("n1", "sundog log 'the disk is full'")
        assert "the disk is full" in watched.sh("n2", "sundog log --code NOTE -n 1")
        assert watched.pid("n1") == first
        starts = watched.starts()
        watched.sh("n1", f"svcadm restart {COORDINATOR}")
        watched.until(
            "the next coordinator has a lease",
            lambda: (
                watched.lab.init_pids() != watched.inits
                or watched.starts() > starts
                and watched.status("n1").get("lease_s")
            ),
            60,
        )
        assert watched.lab.init_pids() == watched.inits and watched.owner("n2") == "n1"
    finally:
        watched.sh("n1", "zfs set quota=none vartank; zfs destroy vartank@s; rm -f /var/sundog/filler*", check=False)


def test_watchdog_resets_a_host_whose_user_space_is_frozen(watched: WatchdogSite) -> None:
    watched.counts()
    before = watched.bites()
    pause_processes(watched.pids("n1", "sundog.daemon.start") + watched.pids("n1", "sundog.failfast.main"))
    watched.reset("n1")
    watched.until("the BMC has logged the watchdog reset", lambda: watched.bites() > before)
    watched.back()


def test_an_owner_whose_root_disk_hangs_resets_itself(watched: WatchdogSite) -> None:
    watched.spent = True
    assert watched.host("n1")["failfast"]["expiry"] == "panic"
    before = watched.bites()
    watched.lab.disk("n1", VAR_DISK, "hang")
    watched.reset("n1")
    watched.back()
    assert watched.bites() == before, "the host must reset itself before the watchdog expires"
