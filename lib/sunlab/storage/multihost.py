"""The pool property multihost, which zfs-fuse does not have (sys/mmp.h).

Every disk of the pool has a record at offset 1 MiB, in the boot block region that ZFS does not use. The owner rewrites
the record once in each interval. A host that wants to import the pool watches whether the record changes. The record is
4 KiB of text with `key=value` lines.
"""

from __future__ import annotations

import os
import time

from sunlab.process_calls import exec_python

RECORD_OFFSET = 1 << 20
RECORD_SIZE = 4096
MAGIC = "sunlab-multihost 1\n"
DISKS = "/dev/dsk"
RUN = "/var/run/multihost"  # has a file for each pool whose heartbeat runs on this host, with the heartbeat's pid
SYSTEM = "/etc/system"
CONTRACTS = "/system/contract/cgroup.procs"
IMPORT_INTERVALS = 20  # zfs_multihost_import_intervals
HEARTBEAT = (
    "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); "
    "from sunlab.storage.multihost import keep; keep(sys.argv[1], sys.argv[2:])"
)


def read(disk: str) -> dict[str, str]:
    """Return the record on a disk, or an empty dict if there is none."""
    try:
        descriptor = os.open(disk, os.O_RDONLY)
    except OSError:
        return {}
    try:
        text = os.pread(descriptor, RECORD_SIZE, RECORD_OFFSET).decode("ascii", "replace")
    except OSError:
        return {}
    finally:
        os.close(descriptor)
    if not text.startswith(MAGIC):
        return {}
    return dict(line.split("=", 1) for line in text[len(MAGIC) :].rstrip("\0").splitlines() if "=" in line)


def write(disk: str, record: dict[str, str]) -> None:
    text = MAGIC + "".join(f"{key}={value}\n" for key, value in record.items())
    descriptor = os.open(disk, os.O_WRONLY | os.O_DSYNC)
    try:
        os.pwrite(descriptor, text.encode().ljust(RECORD_SIZE, b"\0"), RECORD_OFFSET)
    finally:
        os.close(descriptor)


def disks() -> list[str]:
    return [f"{DISKS}/{name}" for name in sorted(os.listdir(DISKS))] if os.path.isdir(DISKS) else []


def find_record(name: str) -> dict[str, str]:
    """Return the newest record of the pool with this name or GUID, or an empty dict if there is none."""
    newest: dict[str, str] = {}
    for disk in disks():
        record = read(disk)
        if name in (record.get("pool"), record.get("guid")) and int(record.get("at", "0")) >= int(
            newest.get("at", "0")
        ):
            newest = record
    return newest


def tunable(name: str, default: int) -> int:
    """Return a ZFS tunable from /etc/system, where a line looks like `set zfs:zfs_multihost_interval = 100`."""
    try:
        with open(SYSTEM, encoding="ascii") as file:
            for line in file:
                fields = line.replace("=", " ").split()
                if fields[:2] == ["set", f"zfs:{name}"] and len(fields) == 3:
                    return int(fields[2], 0)
    except (FileNotFoundError, ValueError):
        pass
    return default


def hostid() -> int:
    try:
        with open("/etc/hostid", "rb") as file:
            return int.from_bytes(file.read(4), "little")
    except FileNotFoundError:
        return 0


# --- the owner


def write_records(pool: str, guid: str, on: bool, exported: bool, pool_disks: list[str]) -> None:
    """Write a new record to all disks of the pool."""
    record = {
        "pool": pool,
        "guid": guid,
        "multihost": "on" if on else "off",
        "exported": "yes" if exported else "no",
        "hostid": f"{hostid():x}",
        "host": os.uname().nodename,
        "at": str(time.time_ns()),
        "sequence": "0",
        "interval_ms": str(tunable("zfs_multihost_interval", 1000)),
        "fail_intervals": str(tunable("zfs_multihost_fail_intervals", 10)),
    }
    for disk in pool_disks:
        write(disk, record)


def start(pool: str, pool_disks: list[str]) -> None:
    """Start a process that renews the record until `stop` is called. The process belongs to no service's contract."""
    os.makedirs(RUN, exist_ok=True)
    if os.fork() == 0:
        os.setsid()
        try:
            with open(CONTRACTS, "w", encoding="ascii") as file:
                file.write(str(os.getpid()))
        except OSError:
            pass  # in a zone, or on a host without contracts
        null = os.open(os.devnull, os.O_RDWR)
        for number in (0, 1, 2):
            os.dup2(null, number)
        exec_python("zfs-multihost", HEARTBEAT, [pool, *pool_disks], {"PATH": "/usr/sbin:/usr/bin", "LC_ALL": "C"})


def stop(pool: str) -> None:
    """End the pool's heartbeat by removing its pid file."""
    try:
        os.unlink(f"{RUN}/{pool}")
    except FileNotFoundError:
        pass


def keep(pool: str, pool_disks: list[str]) -> None:
    """Renew the record in every interval, for as long as the pool's pid file names this process.

    `HEARTBEAT` calls this function by name.
    """
    from sunlab import linux  # imported late: every zpool command imports this module

    linux.enter_real_time_class()
    path = f"{RUN}/{pool}"
    pid = str(os.getpid())
    with open(path, "w", encoding="ascii") as file:
        file.write(pid)
    interval_s = tunable("zfs_multihost_interval", 1000) / 1000
    while True:
        try:
            with open(path, encoding="ascii") as file:
                if file.read() != pid:
                    return
        except FileNotFoundError:
            return
        for disk in pool_disks:
            record = read(disk)
            if record.get("pool") == pool:
                now = {"sequence": str(int(record["sequence"]) + 1), "at": str(time.time_ns())}
                write(disk, {**record, **now})
        time.sleep(interval_s)


# --- the importing host


def needs_activity_check(record: dict[str, str]) -> bool:
    """Return whether an import must first check for activity.

    It need not if the pool was exported or was last used here.
    """
    return record.get("multihost") == "on" and record.get("exported") != "yes" and record["hostid"] != f"{hostid():x}"


def activity_check_duration_s(record: dict[str, str], chance: float) -> float:
    """Return the duration of the activity check (spa.c, spa_activity_check_duration).

    The duration is twice the time after which the owner would stop writing by itself, according to the values in its
    record. `chance`, from 0 to 1, adds up to a quarter.
    """
    intervals = int(record["fail_intervals"])
    interval_s = int(record["interval_ms"]) / 1000
    base = intervals * interval_s * 2 if intervals else IMPORT_INTERVALS * interval_s
    return base * (1 + chance / 4)


def is_active(record: dict[str, str]) -> bool:
    """Return whether the owner is renewing the record. The function returns as soon as the record changes."""
    chance = os.urandom(1)[0] / 255
    deadline = time.monotonic() + activity_check_duration_s(record, chance)
    interval_s = min(0.1, int(record["interval_ms"]) / 5000)
    while time.monotonic() < deadline:
        time.sleep(interval_s)
        current = find_record(record["guid"])
        if current.get("sequence") != record["sequence"] or current.get("at") != record["at"]:
            return True
    return False


def refusal_message(name: str, record: dict[str, str], forced: bool) -> str:
    """Return the message of zpool_import(3LIB) for a pool that is active on another host."""
    host = record["host"]
    owner_hostid = record["hostid"]
    location = f"on host '{host}' (hostid={owner_hostid})." if forced else f"on {host} (hostid: 0x{owner_hostid})"
    return (
        f"cannot import '{name}': pool is imported {location}\n"
        "Export the pool on the other system, then run 'zpool import'.\n"
    )
