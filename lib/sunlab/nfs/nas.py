"""A NAS of the lab: a host that runs an NFS server (NFS-Ganesha) in its own namespaces.

The exported data is in the lab's memory and survives a power cut of the NAS.
"""

import shutil
import subprocess
import time
from pathlib import Path

from sunlab import cgroups, network
from sunlab.paths import LabPaths
from sunlab.spec import NasSpec, Spec

GANESHA = "/usr/bin/ganesha.nfsd"
PLUGINS = "/usr/lib/x86_64-linux-gnu/ganesha"
READY = "NFS SERVER INITIALIZED"
START_TIMEOUT_S = 30.0
#: The NAS sees its directory as /mnt, because it needs a private /run.
CONFIGURATION = """NFS_CORE_PARAM {{ Protocols = 3, 4; Enable_UDP = false; MNT_Port = 20048; Enable_NLM = false;
    Enable_RQUOTA = false; Mount_Path_Pseudo = true; Plugins_Dir = "{plugins}"; }}
NFSv4 {{ Graceless = true; RecoveryRoot = "/mnt/recovery"; Only_Numeric_Owners = true; }}
NFS_KRB5 {{ Active_krb5 = false; }}
EXPORT_DEFAULTS {{ Access_Type = RW; Squash = No_Root_Squash; SecType = sys; Protocols = 3, 4; Transports = TCP; }}
"""
EXPORT = 'EXPORT {{ Export_Id = {number}; Path = "/mnt/exports{path}"; Pseudo = "{path}"; FSAL {{ Name = VFS; }} }}\n'
START = """set -e
mount --bind "$1" /mnt
mount -t tmpfs tmpfs /run
mkdir -p /run/ganesha /run/rpcbind
hostname "$2"
ip link set lo up
rpcbind -w
exec {ganesha} -F -f /mnt/ganesha.conf -L /mnt/log -p /run/ganesha.pid -N NIV_EVENT
"""
#: A command prefix that leaves the caller's session and joins the control group whose cgroup.procs is the next
#: argument.
ENTER_CGROUP = ("/usr/bin/setsid", "--fork", "/bin/sh", "-c", 'echo $$ > "$0" && exec "$@"')


class NasFailed(RuntimeError):
    """The NAS could not be started. The message gives the reason or names the logs."""


def configuration(nas: NasSpec) -> str:
    """Return the configuration file for NFS-Ganesha."""
    return CONFIGURATION.format(plugins=PLUGINS) + "".join(
        EXPORT.format(number=number, path=path) for number, path in enumerate(nas.exports, 1)
    )


def build(spec: Spec, places: LabPaths, nas: NasSpec) -> None:
    """Create the directory, the network namespace and the network connections of the NAS."""
    if shutil.which(GANESHA) is None:
        raise NasFailed("a NAS needs the Debian packages nfs-ganesha and nfs-ganesha-vfs: bin/bootstrap test")
    directory = places.nas(nas.name)
    (directory / "recovery").mkdir(parents=True)
    for path in nas.exports:
        export_directory(places, nas.name, path).mkdir(parents=True)
    (directory / "ganesha.conf").write_text(configuration(nas), encoding="utf-8")
    network.build_host(spec, places, nas.name, nas.addresses)


def export_directory(places: LabPaths, name: str, path: str) -> Path:
    """Return the host directory that the NAS exports as `path`."""
    return places.nas(name) / "exports" / path.lstrip("/")


def switch_on(places: LabPaths, name: str) -> None:
    """Start the NFS server. Use `wait_ready` to wait until it accepts calls."""
    directory = places.nas(name)
    (directory / "log").write_text("")
    procs = cgroups.create(places.nas_cgroup(name)) / "cgroup.procs"
    subprocess.run(
        [
            *ENTER_CGROUP,
            str(procs),
            "nsenter",
            f"--net=/run/netns/{places.client_netns(name)}",
            "--",
            "unshare",
            "--mount",
            "--uts",
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
            "/bin/sh",
            "-c",
            START.format(ganesha=GANESHA),
            "nas",
            str(directory),
            name,
        ],
        check=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=(directory / "errors").open("a"),
    )


def wait_ready(places: LabPaths, name: str) -> None:
    """Wait until the NFS server accepts calls. Raise `NasFailed` after a timeout."""
    deadline = time.monotonic() + START_TIMEOUT_S
    log = places.nas(name) / "log"
    while READY not in log.read_text(encoding="utf-8", errors="replace"):
        if time.monotonic() > deadline:
            raise NasFailed(f"NAS {name} does not serve; see {log} and {log.parent}/errors")
        time.sleep(0.01)


def is_on(places: LabPaths, name: str) -> bool:
    group = places.nas_cgroup(name)
    return group.exists() and "populated 1" in (group / "cgroup.events").read_text()


def cut_power(places: LabPaths, name: str) -> None:
    """Cut the power of the NAS, and return when all its processes are gone. Raise OSError on failure."""
    cgroups.kill(places.nas_cgroup(name))
    cgroups.remove(places.nas_cgroup(name))
