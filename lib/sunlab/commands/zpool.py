"""zpool(8): wraps the zpool of zfs-fuse, converts its output to the node's platform, and adds missing features.

The supporting code is in sunlab.storage.
"""

from __future__ import annotations

import os
import posix
import sys
import time

from sunlab import getopt, platform
from sunlab.fs import mount_table
from sunlab.storage import datasets, devices, multihost, renamed_disks, shares, smbserver, unmount_wait, zpool_output

ZFS_FUSE_ZPOOL = "/usr/lib/sunlab/zfs-fuse/zpool"
#: With this environment, an import mounts nothing (storage/zfs_fuse_shim.c).
WITHOUT_MOUNTS = {"LD_PRELOAD": "/usr/lib/sunlab/zfs-fuse/shim.so", "SUNLAB_ZFS_SKIP": "mount"}
UMOUNT = "/bin/umount"
OPEN_VOLUMES = "/run/stmf/open"


class ZpoolResult:
    """The exit status and the output of a finished command."""

    def __init__(self, status: int, out: str, err: str) -> None:
        self.status = status
        self.out = out
        self.err = err

    def print_output(self) -> int:
        """Print both outputs. Return the exit status."""
        sys.stdout.write(self.out)
        sys.stderr.write(self.err)
        return self.status


def run(*argv: str, program: str = ZFS_FUSE_ZPOOL, variables: dict[str, str] | None = None) -> ZpoolResult:
    """Run a program until it exits. Its outputs go to in-memory files, so there are no pipes to drain."""
    outputs = [os.open("/dev/shm", os.O_TMPFILE | os.O_RDWR, 0o600) for _ in range(2)]
    actions = [(os.POSIX_SPAWN_DUP2, outputs[0], 1), (os.POSIX_SPAWN_DUP2, outputs[1], 2)]
    pid = posix.posix_spawn(program, [program, *argv], {**os.environ, **(variables or {})}, file_actions=actions)
    _, status = os.waitpid(pid, 0)
    texts = [os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace") for descriptor in outputs]
    for descriptor in outputs:
        os.close(descriptor)
    return ZpoolResult(os.waitstatus_to_exitcode(status) & 0xFF, *texts)


def parse_options(argv: list[str], flags: str, valued: str) -> tuple[dict[str, list[str]], list[str]] | str:
    """Parse options as getopt(3C) does. Return the options and the operands, or the invalid letter as a string."""
    try:
        pairs, rest = getopt.getopt(argv, flags + "".join(f"{letter}:" for letter in valued))
    except getopt.GetoptError as error:
        return error.opt
    opts: dict[str, list[str]] = {}
    for option, value in pairs:
        opts.setdefault(option[1], []).append(value)
    return opts, rest


def usage(command: str, reason: str) -> int:
    """Print the error, followed by zfs-fuse's usage text for the subcommand. Return the exit status."""
    usage_text = run(command, "-!").err
    sys.stderr.write(reason + "\n" + usage_text[usage_text.index("usage:") :])
    return 2


# --- import


def run_import(argv: list[str]) -> int:
    parsed = parse_options(argv, "aCDEfFlmnNV", "c:d:o:rR:tT:X".replace(":", ""))
    if isinstance(parsed, str):
        return usage("import", f"invalid option '{parsed}'")
    opts, operands = parsed
    if "c" in opts and "d" in opts:
        return usage("import", "-c is incompatible with -d")
    unsupported = [letter for letter in "CElrtTVX" if letter in opts]
    if unsupported:
        sys.stderr.write(f"zpool: sunlab: import -{unsupported[0]}: not modelled in this lab\n")
        return 1
    forwarded = [
        arg
        for letter in opts
        if letter not in "mN"
        for value in opts[letter]
        for arg in ([f"-{letter}", value] if letter in "cdoR" else [f"-{letter}"])
    ]
    if not {"c", "d"} & set(opts):
        forwarded = ["-d", multihost.DISKS, *forwarded]
    if "a" in opts:
        return import_all(forwarded, opts, operands)
    if not operands:
        return list_importable(forwarded)
    return import_one(operands[0], operands[1:], forwarded, opts)


def import_one(name: str, rest: list[str], forwarded: list[str], opts: dict[str, list[str]]) -> int:
    """Import one pool, with the multihost check, mounts and shares of the node's platform. Return the exit status."""
    here = platform.here()
    record = multihost.find_record(name) if here.multihost else {}
    if record.get("multihost") == "on" and not multihost.hostid():
        sys.stderr.write(
            f"Cannot import '{name}': pool has the multihost property on and the\nsystem's hostid is not set.\n"
        )
        return 1
    if multihost.needs_activity_check(record) and not is_imported(name) and multihost.is_active(record):
        sys.stderr.write(multihost.refusal_message(name, record, "f" in opts))
        return 1
    result = import_checking_logs([name, *rest], forwarded, opts)
    if result.status and "cannot mount" not in result.err and "exportfs" not in result.err:
        result.err = zpool_output.convert_import_error(result.err, here.multihost)
        return result.print_output()
    pool = (rest or [record.get("pool") or pool_name(name)])[0]
    locked = lock_datasets(pool) if here.zfs_keysource else []
    if "N" not in opts:
        filesystems = datasets.filesystems_of_pool(pool)
        for dataset in datasets.not_mounted_by_import(filesystems, locked):
            run("unmount", dataset.name, program=datasets.ZFS)
            dataset.mounted = False
            datasets.remove_mount_directories(dataset, filesystems)
        shares.share_all(filesystems)
    # The real command discards the result of the mounts (libzfs_mount.c, zpool_enable_datasets).
    result.status = 0
    # Drop the messages from zfs-fuse's attempt to share through Linux's exportfs.
    result.out, result.err = (
        "".join(line for line in text.splitlines(True) if "exportfs" not in line) for text in (result.out, result.err)
    )
    if record.get("multihost") == "on":
        disks = disks_of(pool)
        multihost.write_records(pool, record["guid"], True, False, disks)
        multihost.start(pool, disks)
    return result.print_output()


def lock_datasets(pool: str) -> list[str]:
    """Return the pool's encrypted datasets. Oracle does not promise that an import loads their keys."""
    from sunlab.storage import solaris_keys

    solaris_keys.forget_pool(pool)
    return [key.name for key in solaris_keys.list_keys("-r", pool) if key.is_encrypted]


def import_checking_logs(names: list[str], forwarded: list[str], opts: dict[str, list[str]]) -> ZpoolResult:
    """Run the import of zfs-fuse. If logs are missing, name them, or with -m import the pool without them."""
    variables = WITHOUT_MOUNTS if "N" in opts else None
    result = run("import", *forwarded, *names, variables=variables)
    if "devices is currently unavailable" not in result.err:
        return result
    from sunlab.storage import missing_logs  # imported late: few pools have a log

    logs = missing_logs.find_missing(names[0], search_directories(forwarded))
    if not logs:
        return result
    if "m" not in opts:
        return ZpoolResult(result.status, missing_logs.format_refusal(logs), result.err)
    missing_logs.create_stand_ins(logs)
    return run("import", "-d", missing_logs.STAND_INS, *forwarded, *names, variables=variables)


def search_directories(forwarded: list[str]) -> list[str]:
    return [value for option, value in zip(forwarded, forwarded[1:]) if option == "-d"]


def record_logs(argv: list[str]) -> None:
    """Record the logs of the pool whose devices a subcommand has changed."""
    from sunlab.storage import missing_logs

    for line in run("list", "-H", "-o", "name,guid").out.splitlines():
        pool, _, guid = line.partition("\t")
        if pool in argv:
            status = run("status", pool).out
            if "\n\tlogs" in status or argv[0] == "remove":
                missing_logs.record_logs(pool, guid, status)


def pool_name(pool: str) -> str:
    """Return the name of an imported pool, given its name or its GUID."""
    if not pool.isdigit():
        return pool
    rows = (line.split("\t") for line in run("list", "-H", "-o", "name,guid").out.splitlines())
    return next((row[0] for row in rows if pool in row), pool)


def is_imported(name: str) -> bool:
    result = run("list", "-H", "-o", "name,guid")
    return any(name in line.split("\t") for line in result.out.splitlines())


def import_all(forwarded: list[str], opts: dict[str, list[str]], operands: list[str]) -> int:
    """Import every available pool in turn, each with its own multihost check. Return the exit status."""
    listed = run("import", *[arg for arg in forwarded if arg not in ("-a", "-f")])
    names = [line.split(":", 1)[1].strip() for line in listed.out.splitlines() if line.lstrip().startswith("pool:")]
    status = 0
    for name in names:
        status = import_one(name, [], [arg for arg in forwarded if arg != "-a"], opts) or status
    return status


def list_importable(forwarded: list[str]) -> int:
    """List the pools that can be imported, as `zpool import` without an operand does."""
    result = run("import", *forwarded)
    here = platform.here()
    if not result.out and not result.err:
        if here.silent_without_pools:
            return 1
        sys.stderr.write("no pools available to import\n")
        return 0
    text = zpool_output.convert_import_listing(result.out, here.messages, here.multihost)
    if "  missing device" in text:
        from sunlab.storage import missing_logs

        text = missing_logs.add_to_listing(text, search_directories(forwarded))
    if here.multihost:
        text = "".join(mark_if_active_elsewhere(block) for block in split_pool_blocks(text))
    return ZpoolResult(result.status, text, result.err).print_output()


def split_pool_blocks(text: str) -> list[str]:
    """Split the listing into one block for each pool."""
    parts = text.split("   pool: ")
    return [part if index == 0 else "   pool: " + part for index, part in enumerate(parts) if part]


def mark_if_active_elsewhere(block: str) -> str:
    """Rewrite a pool's block if another host has the pool imported.

    The state is then UNAVAIL, whatever the disks' state.
    """
    name = block.partition("   pool: ")[2].partition("\n")[0].strip()
    record = multihost.find_record(name)
    if not multihost.needs_activity_check(record) or not multihost.is_active(record):
        return block
    head, _, tail = block.partition("  state: ")
    config = tail[tail.index(" config:") :].split("\n")
    config[2] = f"\t{name}  UNAVAIL  currently in use"
    return (
        f"{head}  state: UNAVAIL\n status: The pool is currently imported by another system.\n"
        f" action: The pool must be exported from {record['host']} (hostid={record['hostid']})\n"
        f"\tbefore it can be safely imported.\n   see: {platform.here().messages}ZFS-8000-EY\n" + "\n".join(config)
    )


# --- export, destroy


def export_or_destroy(argv: list[str]) -> int:
    """Run `zpool export` or `zpool destroy`.

    The file systems are first unmounted through the kernel. That is immediate, whereas zfs-fuse takes half a second.
    """
    pools = [word for word in argv[1:] if not word.startswith("-")]
    busy = unmount_pools(pools)
    if busy and "-f" not in argv:
        # The kernel flushes a file system before it looks for open files (vfs.c, dounmount).
        while busy[0] in zpool_output.suspended_pools(run("status", "-x").out):
            time.sleep(0.5)
        sys.stderr.write(f"cannot unmount '{busy[1]}': Device busy\ncannot {argv[0]} '{busy[0]}': pool is busy\n")
        return 1
    for mount in reversed(mount_table.read()) if busy else ():
        if mount.kind == "zfs" and mount.special.split("/")[0] in pools:
            run("-f", mount.point, program="/usr/sbin/umount")
    if os.path.exists(OPEN_VOLUMES):
        from sunlab.storage import comstar  # imported late: few hosts serve a volume

        for pool in filter(comstar.open_volumes_in, pools):
            sys.stderr.write(f"cannot {argv[0]} '{pool}': pool is busy\n")
            return 1
    multihost_disks = {pool: disks_of(pool) for pool in pools if os.path.exists(f"{multihost.RUN}/{pool}")}
    result = run(*argv)
    for pool in () if result.status else pools:
        renamed_disks.forget(pool)
    for pool, disks in multihost_disks.items():
        if not result.status:
            multihost.stop(pool)
            record = multihost.find_record(pool)
            multihost.write_records(pool, record["guid"], argv[0] == "export", True, disks)
    return result.print_output()


def unmount_pools(pools: list[str]) -> tuple[str, str] | None:
    """Unmount all file systems of the pools, and wait until zfs-fuse has closed them.

    Return None, or the pool and the mount point of a file system that is busy.
    """
    mounted = mount_table.read()
    pool_mounts = [
        (pool, mount)
        for mount in mounted
        for pool in pools
        if mount.kind == "zfs" and mount.special.split("/")[0] == pool
    ]
    if not pool_mounts:
        return None
    shown_elsewhere = {
        mount.device for mount in mounted if mount.kind == "lofs" and mount.place not in mount_table.SYSTEM_MOUNTS
    }
    shown_elsewhere |= mount_table.devices_in_zones()
    shares.unshare([mount.point for _, mount in pool_mounts])
    served = unmount_wait.ZfsFuseMounts()
    for pool, mount in reversed(pool_mounts):
        is_busy = mount.device in shown_elsewhere or smbserver.has_share_on(
            mount.point, [other.point for other in mounted]
        )
        if is_busy or run(mount.place, program=UMOUNT).status:
            return pool, mount.point
    served.wait_for_devices([mount.device for _, mount in pool_mounts])
    return None


def disks_of(pool: str) -> list[str]:
    """Return the devices of an imported pool, as `zpool status` lists them."""
    listed = [line.split() for line in run("status", pool).out.splitlines() if line.startswith("\t ")]
    return [f"/dev/{row[0]}" for row in listed if row and row[0].startswith("dsk/")]


# --- list, get, status


def run_list(argv: list[str]) -> int:
    parsed = parse_options(argv, "HpPv", "oT")
    if isinstance(parsed, str):
        return usage("list", f"invalid option '{parsed}'")
    opts, pools = parsed
    here = platform.here()
    if "v" in opts or "T" in opts or any(word.isdigit() for word in pools):
        sys.stderr.write("zpool: sunlab: list -v, -T and an interval: not modelled in this lab\n")
        return 1
    columns = (",".join(opts["o"]) if "o" in opts else zpool_output.DEFAULT_COLUMNS[here.name]).lower().split(",")
    invalid = [
        column
        for column in columns
        if column not in zpool_output.HEADERS
        or (not here.multihost and zpool_output.property_of(column) in newer_properties())
    ]
    if invalid:
        return usage("list", f"bad property list: invalid property '{invalid[0]}'")
    requested = [
        "name",
        *dict.fromkeys(
            name for name in map(zpool_output.property_of, columns) if name in zpool_output.ZFS_FUSE_PROPERTIES
        ),
    ]
    result = run("list", "-H", "-o", ",".join(requested), *pools)
    if not result.out and not result.err and not pools:
        sys.stdout.write("" if "H" in opts else "no pools available\n")
        return 0
    pool_values = [dict(zip(requested, line.split("\t"))) for line in result.out.splitlines()]
    if here.tells_suspended and "health" in requested:
        waiting = zpool_output.suspended_pools(run("status", "-x").out)
        pool_values = [{**pool, "health": "SUSPENDED"} if pool["name"] in waiting else pool for pool in pool_values]
    rows = [row_values(pool, columns, "p" in opts) for pool in pool_values]
    result.out = zpool_output.format_table(columns, rows, "H" in opts) if rows else ""
    return result.print_output()


def newer_properties() -> set[str]:
    """Return the properties that illumos has and zfs-fuse does not."""
    return {*zpool_output.NEWER_PROPERTIES, "multihost"}


def row_values(known: dict[str, str], columns: list[str], exact: bool) -> list[str]:
    row = []
    for prop in map(zpool_output.property_of, columns):
        value = known.get(prop) or zpool_output.NEWER_PROPERTIES.get(prop)
        if prop == "multihost":
            value = multihost.find_record(known["name"]).get("multihost", "off")
        row.append(zpool_output.format_exact(prop, value or "-") if exact else value or "-")
    return row


def run_get(argv: list[str]) -> int:
    parsed = parse_options(argv, "Hp", "o")
    if isinstance(parsed, str):
        return usage("get", f"invalid option '{parsed}'")
    opts, operands = parsed
    if not operands:
        return usage("get", "missing property argument")
    here = platform.here()
    fields = (opts["o"][0] if "o" in opts else "name,property,value,source").split(",")
    all_properties = [*zpool_output.ZFS_FUSE_PROPERTIES, *(sorted(newer_properties()) if here.multihost else [])]
    wanted = (
        all_properties
        if operands[0] == "all"
        else [zpool_output.property_of(name) for name in operands[0].lower().split(",")]
    )
    invalid = [name for name in wanted if name not in all_properties]
    if invalid:
        return usage("get", f"bad property list: invalid property '{invalid[0]}'")
    pools = operands[1:] or [line for line in run("list", "-H", "-o", "name").out.splitlines() if line]
    rows = []
    status = 0
    for pool in pools:
        result = run(
            "get", ",".join([name for name in wanted if name in zpool_output.ZFS_FUSE_PROPERTIES] or ["health"]), pool
        )
        sys.stderr.write(result.err)
        status = result.status or status
        reported = {line.split()[1]: line.split()[2:] for line in result.out.splitlines()[1:]}
        for prop in wanted if not result.status else ():
            rows.append(property_row(pool, prop, reported, "p" in opts))
    show_properties(fields, rows, "H" in opts)
    return status


def property_row(pool: str, prop: str, reported: dict[str, list[str]], exact: bool) -> dict[str, str]:
    if prop == "multihost":
        value = multihost.find_record(pool).get("multihost", "off")
        source = "local" if value == "on" else "default"
    elif prop in zpool_output.ZFS_FUSE_PROPERTIES:
        value, source = (reported[prop] + ["-"])[:2]
        if prop == "version" and source == "default" and platform.here().zfs_keysource:
            value = "50"  # the first that can receive encrypted data as stored
    else:
        value = zpool_output.NEWER_PROPERTIES[prop]
        source = "-"
    return {
        "name": pool,
        "property": prop,
        "value": zpool_output.format_exact(prop, value) if exact else value,
        "source": source,
    }


def show_properties(fields: list[str], rows: list[dict[str, str]], scripted: bool) -> None:
    if scripted:
        sys.stdout.write("".join("\t".join(row[field] for field in fields) + "\n" for row in rows))
        return
    cells = [{field: field.upper() for field in fields}, *rows] if rows else []
    widths = {field: max(len(row[field]) for row in cells) for field in fields} if cells else {}
    for row in cells:
        sys.stdout.write("  ".join(row[field].ljust(widths[field]) for field in fields).rstrip() + "\n")


def run_status(argv: list[str]) -> int:
    result = run("status", *argv)
    here = platform.here()
    result.out = zpool_output.convert_status(result.out, here.messages, here.tells_suspended)
    if "\n\tlogs" in result.out:
        from sunlab.storage import missing_logs

        result.out = missing_logs.mark_stand_ins(result.out)
    result.out = renamed_disks.rename_in_status(result.out)
    return result.print_output()


# --- set, create


def run_set(argv: list[str]) -> int:
    if not platform.here().multihost or len(argv) != 2 or not argv[0].startswith("multihost="):
        return run("set", *argv).print_output()
    value = argv[0].partition("=")[2]
    pool = argv[1]
    guid_result = run("list", "-H", "-o", "guid", pool)
    if guid_result.status:
        return guid_result.print_output()
    if value not in ("on", "off"):
        sys.stderr.write(f"cannot set property for '{pool}': 'multihost' must be one of 'on | off'\n")
        return 1
    if value == "on" and not multihost.hostid():
        sys.stderr.write(f"cannot set property for '{pool}': requires a non-zero system hostid\n")
        return 1
    disks = disks_of(pool)
    multihost.stop(pool)
    multihost.write_records(pool, guid_result.out.strip(), value == "on", False, disks)
    if value == "on":
        multihost.start(pool, disks)
    return 0


def run_with_devices(argv: list[str]) -> ZpoolResult:
    """Run a subcommand that takes devices, and convert the device names in its arguments and its output."""
    paths = devices.expand_device_names(argv[1:])
    translated = renamed_disks.translate_arguments(argv[0], paths, lambda pool: run("status", pool).out)
    result = run(argv[0], *translated)
    for path, known in zip(paths, translated):
        result.err = result.err.replace(known, path)
    if not result.status and argv[0] in ("create", "add", "attach", "replace"):
        devices.relabel(argv[1:])
    if not result.status and ("log" in argv or argv[0] in ("attach", "detach", "replace", "remove")):
        record_logs(argv)
    result.out, result.err = (
        devices.shorten_device_names(result.out, argv),
        devices.shorten_device_names(result.err, argv),
    )
    if "is part of active pool" in result.err:
        import re

        # zfs-fuse takes every device for a file. For a disk, the message is that of libdiskmgt.
        in_use = r"(?m)^((?:/dev/dsk/)?c\d\w+) is part of active pool '(.*)'$"
        result.err = re.sub(in_use, r"\1 is part of active ZFS pool \2. Please see zpool(8).", result.err)
    return result


def run_create(argv: list[str]) -> int:
    """Run `zpool create`. The option `-o multihost=on` is removed from the arguments and applied afterwards."""
    wanted = [
        index for index in range(len(argv) - 1) if argv[index] == "-o" and argv[index + 1].startswith("multihost=")
    ]
    if not wanted or not platform.here().multihost:
        return run_with_devices(["create", *argv]).print_output()
    setting = argv[wanted[0] + 1]
    rest = argv[: wanted[0]] + argv[wanted[0] + 2 :]
    result = run_with_devices(["create", *rest])
    parsed = parse_options(rest, "dfn", "oOmRt")
    if result.status or isinstance(parsed, str):
        return result.print_output()
    return run_set([setting, parsed[1][0]])


def resume_heartbeats() -> None:
    """Start the multihost heartbeat for the pools that the host has imported at boot."""
    for pool in run("list", "-H", "-o", "name").out.split():
        record = multihost.find_record(pool)
        if record.get("multihost") == "on":
            multihost.start(pool, disks_of(pool))


def main(argv: list[str]) -> int:
    handlers = {
        "import": run_import,
        "list": run_list,
        "get": run_get,
        "status": run_status,
        "set": run_set,
        "create": run_create,
    }
    command = argv[0] if argv else ""
    if command == "sunlab-after-boot":
        resume_heartbeats()
        return 0
    if command in devices.COMMANDS and command not in handlers:
        return run_with_devices(argv).print_output()
    if command not in (*handlers, "export", "destroy"):
        os.execv(ZFS_FUSE_ZPOOL, [ZFS_FUSE_ZPOOL, *argv])
    return handlers[command](argv[1:]) if command in handlers else export_or_destroy(argv)
