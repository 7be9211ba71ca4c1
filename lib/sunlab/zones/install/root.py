"""A zone's root: the files that `install` creates in ZONEPATH/root, and the dataset that it creates for ZONEPATH.

As in a sparse zone, the system's programs are the node's own /usr, mounted read-only. /etc, /var and the rest belong to
the zone and are on its file system. A zone of a whole-root brand records the release from which it was installed.
"""

from __future__ import annotations

import os

from sunlab.platform import here
from sunlab.spawn import run
from sunlab.zones.install import _image_publishers

ZONE_DIRECTORIES = (
    "etc/pam.d",
    "etc/svc",
    "var/svc/log",
    "var/svc/manifest/site",
    "var/svc/manifest/system",
    "var/log",
    "root",
    "opt",
    "home",
    "export",
    "mnt",
)
MOUNT_POINTS = ("usr", "proc", "dev", "run", "tmp", "system/contract")
LINKS = ("bin", "sbin", "lib", "lib64")
COPIED_FROM_NODE = (
    "passwd",
    "group",
    "nsswitch.conf",
    "ld.so.cache",
    "localtime",
    "hosts",
    "sunlab-platform",
    "alternatives",
    "ld.so.preload",
)
#: Lets root, and nobody else, use su(8) in a zone.
PAM_POLICY = "auth required pam_rootok.so\naccount required pam_permit.so\nsession required pam_permit.so\n"
RELEASE = "etc/release"
LOGIN = "/usr/lib/sunlab/console-login.xml"
#: Brands whose zones have their own packages, which must match the host's.
PACKAGED_BRANDS = ("ipkg", "lipkg", "sparse", "solaris")
#: pkg(7) stores data about the host here in zones of the linked brands (client/linkedimage/zone.py).
LINKED = "var/pkg/linked"
LINKED_BRANDS = ("ipkg", "lipkg", "sparse", "pkgsrc")
#: The brands whose detach removes that data, because it is invalid on any other host (ipkg/detach, sparse/detach).
UNLINKING_BRANDS = ("ipkg", "lipkg")
STANDARD_ENTRIES = ("dev", "lastexited", "lu", "root", "SUNWattached.xml", "SUNWdetached.xml")


def create_root(zonepath: str, zone: str) -> None:
    """Create a new root. Raises OSError if the zonepath's parent is missing or a file is in the way."""
    import shutil  # Imported here because attach needs only `is_present`, and must start quickly.

    from sunlab.ips import _zone_image

    os.makedirs(zonepath, exist_ok=True)
    os.chmod(zonepath, 0o700)
    root = f"{zonepath}/root"
    for directory in ZONE_DIRECTORIES + MOUNT_POINTS:
        os.makedirs(f"{root}/{directory}")
    os.symlink("/run", f"{root}/var/run")
    for name in LINKS:
        if os.path.islink(f"/{name}"):
            os.symlink(os.readlink(f"/{name}"), f"{root}/{name}")
    for name in COPIED_FROM_NODE:
        if os.path.isdir(f"/etc/{name}"):
            shutil.copytree(f"/etc/{name}", f"{root}/etc/{name}", symlinks=True)
        elif os.path.exists(f"/etc/{name}"):
            shutil.copy(f"/etc/{name}", f"{root}/etc/{name}")
    if os.path.exists(LOGIN):
        shutil.copy(LOGIN, f"{root}/var/svc/manifest/system/console-login.xml")
    set_release(zonepath)
    _image_publishers.copy_from_host(root)
    _zone_image.install_core_packages(root)
    with open(f"{root}/etc/shadow", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
        file.write("root::::::::\n")  # In a new zone, root has no password.
    with open(f"{root}/etc/pam.d/other", "w") as file:
        file.write(PAM_POLICY)
    with open(f"{root}/etc/nodename", "w") as file:
        file.write(f"{zone}\n")


def is_present(zonepath: str) -> bool:
    return os.path.isdir(f"{zonepath}/root/etc")


def release(zonepath: str) -> str:
    """Return the release of the zone's packages, or the host's release if the zone does not record one."""
    try:
        with open(f"{zonepath}/root/{RELEASE}") as file:
            return file.read().strip()
    except FileNotFoundError:
        return here().version


def set_release(zonepath: str) -> None:
    with open(f"{zonepath}/root/{RELEASE}", "w") as file:
        file.write(f"{here().version}\n")


# --- datasets


def mounts() -> list[tuple[str, str]]:
    """Return (dataset or device, mount point) for each mount on this node."""
    with open("/proc/self/mounts") as file:
        rows = [line.split(" ") for line in file]
    return [(row[0], row[1].replace("\\040", " ")) for row in rows]


def mounts_below(path: str) -> list[str]:
    return [point for _, point in mounts() if point.startswith(f"{path}/")]


def dataset_at(path: str) -> str:
    """Return the dataset that is mounted at the path, or "" if there is none."""
    return next(
        (
            source
            for source, point in mounts()
            if point == path
            and not source.startswith("/")
            and source not in ("none", "tmpfs", "overlay", "proc", "sysfs", "devpts", "cgroup2")
        ),
        "",
    )


def is_on_node_root(path: str) -> bool:
    """Return whether the path is on the node's root file system."""
    return not any(point != "/" and f"{path}/".startswith(f"{point}/") for _, point in mounts())


def make_dataset(zonepath: str) -> bool:
    """Create a dataset for the zonepath if its parent is a dataset's mount point (create_zfs_zonepath).

    Return whether it did.
    """
    parent = dataset_at(os.path.dirname(zonepath))
    if not parent or dataset_at(zonepath) or os.path.isdir(zonepath) and os.listdir(zonepath):
        return False
    status, _ = run(["/usr/sbin/zfs", "create", f"{parent}/{os.path.basename(zonepath)}"])
    if status == 0:
        os.chmod(zonepath, 0o700)
    return status == 0


def clean_up(zonepath: str) -> str:
    """Remove a zone's files (cleanup_zonepath). Return a warning if other files remain, and otherwise ""."""
    import shutil

    if not os.path.isdir(zonepath):
        return ""
    extra_entries = [name for name in os.listdir(zonepath) if name not in STANDARD_ENTRIES and name != ".zfs"]
    for name in STANDARD_ENTRIES:
        path = f"{zonepath}/{name}"
        if os.path.isdir(path) and not os.path.islink(path):
            shutil.rmtree(path)
        elif os.path.lexists(path):
            os.unlink(path)
    if extra_entries:
        return (
            f"WARNING: Unable to completely remove {zonepath}\nbecause it contains additional user data.  Only the "
            "standard directory\nentries have been removed."
        )
    dataset = dataset_at(zonepath)
    if dataset:
        run(["/usr/sbin/zfs", "destroy", dataset])
    elif not os.path.ismount(zonepath):
        os.rmdir(zonepath)
    return ""


# --- linked images


def link_image(zonepath: str) -> None:
    os.makedirs(f"{zonepath}/root/{LINKED}", exist_ok=True)
    with open(f"{zonepath}/root/{LINKED}/linked_ppkgs", "w") as file:
        file.write(f"{os.uname().nodename}\n")
    _image_publishers.save_host_list(f"{zonepath}/root")


def unlink_image(zonepath: str) -> None:
    import shutil

    shutil.rmtree(f"{zonepath}/root/{LINKED}", ignore_errors=True)


def is_linked_to_other_host(zonepath: str) -> bool:
    try:
        with open(f"{zonepath}/root/{LINKED}/linked_ppkgs") as file:
            return file.read().strip() != os.uname().nodename
    except FileNotFoundError:
        return False
