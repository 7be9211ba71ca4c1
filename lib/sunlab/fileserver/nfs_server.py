"""Runs NFS-Ganesha as a node's NFS server, with the NFS rows of sharetab as its exports.

A file handle of illumos holds the ID of its file system. ZFS stores that ID in the dataset, so it moves with a pool,
but a received copy has its own (dsl_dataset.c, ds_fsid_guid). UFS derives it from the device number (ufs_vfsops.c).
Ganesha's handles hold the number of the export, so the lab derives that number from the same things.

The NFSv4 client records are files in /var/nfs, which the server reads only when it starts (nfs4_state.c,
rfs4_dss_readstate). Ganesha keeps directories instead, which ganesha_shim.c mirrors as such files.
"""

from __future__ import annotations

import ipaddress
import json
import os
import shutil
import signal
import sys
import zlib

from sunlab.fileserver import server_process, share_options
from sunlab.fileserver.server_process import ServerFailed, is_within, read_text, wait_until, write_text
from sunlab.fileserver.share_options import EVERYBODY
from sunlab.fs import mount_table
from sunlab.spawn import run
from sunlab.storage.datasets import ZFS

GANESHA = "/usr/bin/ganesha.nfsd"
PROCESS_NAME = "ganesha.nfsd"
RPCBIND = "/usr/sbin/rpcbind"
SHIM = "/usr/lib/sunlab/ganesha-shim.so"
STATE_DIR = "/var/nfs/v4_state"
OLD_STATE_DIR = "/var/nfs/v4_oldstate"
RUN_DIR = "/run/ganesha"
CONFIGURATION = f"{RUN_DIR}/ganesha.conf"
#: The number and the mount point of each export, by path, as JSON.
EXPORTS = f"{RUN_DIR}/exports.json"
LOADED_RECORDS = f"{RUN_DIR}/loaded-records.json"
LOG = "/var/log/ganesha.log"
STARTED = "NFS SERVER INITIALIZED"
RELOADED = "Reread exports complete"
NOBODY = "60001"
MAX_EXPORT_NUMBER = 65535
#: Attributes are not cached, because SMB clients and local programs change the same files.
GLOBAL_BLOCKS = f"""NFS_CORE_PARAM {{ Protocols = 3, 4; Enable_UDP = false; MNT_Port = 20048; Enable_NLM = false;
    Enable_RQUOTA = false; Plugins_Dir = "/usr/lib/x86_64-linux-gnu/ganesha"; }}
NFSv4 {{ Lease_Lifetime = 90; Grace_Period = 90; Minor_Versions = 0; RecoveryRoot = "{RUN_DIR}";
    Only_Numeric_Owners = true; }}
NFS_KRB5 {{ Active_krb5 = false; }}
MDCACHE {{ Dir_Chunk = 0; }}
LOG {{ COMPONENTS {{ CONFIG = INFO; }} }}
EXPORT_DEFAULTS {{ Access_Type = None; SecType = sys; Protocols = 3, 4; Transports = TCP; Attr_Expiration_Time = 0; }}
"""
ACCESS_TYPES = {"none": "None", "ro": "RO", "rw": "RW"}


def start(rows: list[list[str]]) -> None:
    """Start the daemons with the rows of sharetab, and wait until they serve. Raises ServerFailed."""
    shutil.rmtree(RUN_DIR, ignore_errors=True)
    for directory in (f"{RUN_DIR}/v4recov/node0", "/run/rpcbind"):
        os.makedirs(directory, exist_ok=True)
    _load_client_records()
    write_text(CONFIGURATION, _configure(rows))
    write_text(LOG, "")
    if os.spawnv(os.P_WAIT, RPCBIND, [RPCBIND]):
        raise ServerFailed("rpcbind does not start")
    arguments = [GANESHA, "-F", "-f", CONFIGURATION, "-L", LOG, "-p", f"{RUN_DIR}/pid", "-N", "NIV_EVENT"]
    # The Pythons of conda-forge lack the option setsid of posix_spawn.
    os.posix_spawn("/usr/bin/setsid", ["setsid", "env", f"LD_PRELOAD={SHIM}", *arguments], os.environ)
    wait_until(lambda: STARTED in read_text(LOG), f"the NFS server does not start; see {LOG}")


def _load_client_records() -> None:
    """Give Ganesha the clients that may reclaim their state, and move their records to the old state directory."""
    for name in os.listdir(STATE_DIR):
        os.replace(f"{STATE_DIR}/{name}", f"{OLD_STATE_DIR}/{name}")
    names = os.listdir(OLD_STATE_DIR)
    write_text(LOADED_RECORDS, json.dumps(names))
    for name in names:
        os.makedirs(f"{RUN_DIR}/v4recov/node0/{name.rpartition('-')[0]}", exist_ok=True)


def delete_old_records() -> None:
    """Delete the old records that the stopped server had read at its start (nfs4_state.c, rfs4_ss_fini)."""
    for name in set(json.loads(read_text(LOADED_RECORDS) or "[]")) & set(os.listdir(OLD_STATE_DIR)):
        os.unlink(f"{OLD_STATE_DIR}/{name}")


def reload(rows: list[list[str]]) -> None:
    """Make a running server serve these rows of sharetab, and wait until it does. Raises ServerFailed."""
    pids = server_process.find_processes(PROCESS_NAME)
    if not pids:
        return
    mount_points = _exported_mount_points()
    text = _configure(rows)
    if text == read_text(CONFIGURATION):
        return
    write_text(CONFIGURATION, text)
    reloads = read_text(LOG).count(RELOADED)
    os.kill(pids[0], signal.SIGHUP)
    wait_until(lambda: read_text(LOG).count(RELOADED) > reloads, f"the NFS server does not reload; see {LOG}")
    remaining = _exported_mount_points()
    for point in mount_points:
        if not any(is_within(other, point) or is_within(point, other) for other in remaining):
            server_process.wait_for_release(PROCESS_NAME, point, LOG)


def _exported_mount_points() -> set[str]:
    return {point for _, point in json.loads(read_text(EXPORTS) or "{}").values()}


def _configure(rows: list[list[str]]) -> str:
    """Number the exports, and return Ganesha's configuration. An export keeps its number while it exists."""
    shared = {path: options for path, _, protocol, options, *_ in rows if protocol == "nfs"}
    exports = {path: known for path, known in json.loads(read_text(EXPORTS) or "{}").items() if path in shared}
    for path in sorted(shared.keys() - exports.keys()):
        mounts = [mount for mount in mount_table.read() if is_within(path, mount.point)]
        mount = max(reversed(mounts), key=lambda mount: len(mount.point))
        identity = (
            run([ZFS, "get", "-Hpo", "value", "guid", mount.special])[1] if mount.kind == "zfs" else mount.special
        )
        number = zlib.crc32(f"{identity} {path}".encode()) % MAX_EXPORT_NUMBER + 1
        while any(number == used for used, _ in exports.values()):
            number = number % MAX_EXPORT_NUMBER + 1
        exports[path] = [number, mount.point]
    write_text(EXPORTS, json.dumps(exports))
    blocks = []
    for path, options in sorted(shared.items()):
        try:
            blocks.append(format_export(exports[path][0], path, options))
        except share_options.OptionNotModelled as option:  # from the property sharenfs; share(8) has checked others
            sys.stderr.write(f"sunlab: {path} is not served: {option}: not modelled in this lab\n")
    return GLOBAL_BLOCKS + "".join(blocks)


def format_export(number: int, path: str, option_text: str) -> str:
    """Return the EXPORT block of a share. Raises OptionNotModelled."""
    options = share_options.parse("nfs", option_text)
    if "ro" not in options and "rw" not in options:
        options["rw"] = [EVERYBODY]
    anonymous = options.get("anon", [NOBODY])[0]
    clients = []
    for client, access in share_options.access_rules(options):
        # root= keeps a client's root user, but gives the client no access.
        trusted = [_intersect(client, root) for root in options.get("root", ())]
        squashing = [*((network, "No_Root_Squash") for network in trusted if network), (client, "Root_Squash")]
        clients += [
            f"    CLIENT {{ Clients = {network.removesuffix('/32')}; Access_Type = {ACCESS_TYPES[access]}; "
            f"Squash = {squash}; }}\n"
            for network, squash in squashing
        ]
    return (
        f'EXPORT {{ Export_Id = {number}; Path = "{path}"; Pseudo = "{path}"; FSAL {{ Name = VFS; }}\n'
        f"    Anonymous_Uid = {anonymous}; Anonymous_Gid = {anonymous};\n{''.join(clients)}}}\n"
    )


def _intersect(first: str, second: str) -> str:
    """Return the clients that are in both networks, or "" if there are none."""
    if EVERYBODY in (first, second):
        return second if first == EVERYBODY else first
    narrow, wide = sorted(map(ipaddress.IPv4Network, (first, second)), key=lambda network: network.num_addresses)
    return str(narrow) if narrow.subnet_of(wide) else ""
