"""Verifies that a zone's configuration can be instantiated on this host (verify_details in zoneadm.c)."""

from __future__ import annotations

import os
import stat
import sys

from sunlab.net import address_objects
from sunlab.platform import here
from sunlab.spawn import run
from sunlab.zones import config, registry
from sunlab.zones.boot import links
from sunlab.zones.config import ZoneConfig
from sunlab.zones.registry import IndexEntry

MODES = (
    (stat.S_IRUSR, True, "owner readable"),
    (stat.S_IWUSR, True, "owner writable"),
    (stat.S_IXUSR, True, "owner executable"),
    (stat.S_IRGRP, False, "group readable"),
    (stat.S_IWGRP, False, "group writable"),
    (stat.S_IXGRP, False, "group executable"),
    (stat.S_IROTH, False, "world readable"),
    (stat.S_IWOTH, False, "world writable"),
    (stat.S_IXOTH, False, "world executable"),
)
PARENT_MODES = (*MODES[:3], MODES[4], MODES[7])
CREATING_VERBS = ("verify", "install", "clone", "move")
#: Resources that the lab stores but ignores. Each boot prints a notice about them.
WITHOUT_EFFECT = ("device", "capped-memory", "dedicated-cpu", "rctl", "admin")


def print_error(line: str) -> None:
    sys.stderr.write(f"{line}\n")


def verify_zone(entry: IndexEntry, verb: str) -> bool:
    """Run all checks and print each error. Return whether the zone passed."""
    zone_config = config.load(entry.name) or config.blank()
    passed = True
    if verb != "attach" and not verify_zonepath(entry, entry.path, verb):
        print_error(f"could not verify zonepath {entry.path} because of the above errors.")
        passed = False
    passed = verify_network(zone_config) and passed
    passed = verify_file_systems(zone_config) and passed
    if verb in ("boot", "ready", "reboot"):
        for kind in WITHOUT_EFFECT:
            if zone_config.resources_of_kind(kind):
                print_error(f"sunlab: zone '{entry.name}': {kind}: not modelled in this lab; it has no effect")
    if not passed:
        print_error(f"zoneadm: zone {entry.name} failed to verify")
    return passed


def verify_zonepath(entry: IndexEntry, path: str, verb: str) -> bool:
    if not path.startswith("/"):
        print_error(f"{path} is not an absolute path.")
        return False
    if not os.path.isdir(path):
        if os.path.lexists(path):
            print_error(f"{path} is not a directory.")
            return False
        if verb not in CREATING_VERBS:
            print_error(f"zoneadm: {path}: No such file or directory")
            return False
        if verb == "verify":
            print_error(
                f"WARNING: {path} does not exist, so it could not be verified.\nWhen 'zoneadm install' is run, "
                f"'install' will try to create\n{path}, and 'verify' will be tried again,\nbut the 'verify' may fail "
                f"if:\nthe parent directory of {path} is group- or other-writable\nor\n{path} overlaps with any other "
                "installed zones."
            )
            return True
        os.makedirs(path, 0o755)
        os.chmod(path, 0o700)
    if os.path.realpath(path) != path:
        print_error(f"zoneadm: {path}: Resolved path mismatch")
        return False
    if verb not in ("boot", "reboot", "ready") and not verify_no_overlap(entry, path):
        return False
    passed = verify_permissions(path, MODES)
    if not passed and verb != "verify":  # zoneadm.c, validate_zonepath
        print_error(f"{path}: changing permissions to 0700.")
        os.chown(path, 0, -1)
        os.chmod(path, 0o700)
        passed = True
    passed = verify_permissions(os.path.dirname(path), PARENT_MODES) and passed
    return not is_occupied(entry, path, verb) and passed


def is_occupied(entry: IndexEntry, path: str, verb: str) -> bool:
    """Return whether the root of a merely configured zone is taken: by a detached zone, or by something that is not a
    directory.
    """
    if entry.state != "configured" or verb == "attach" or not os.path.exists(f"{path}/root"):
        return False
    if os.path.exists(f"{path}/SUNWdetached.xml"):
        print_error(f"Cannot {verb} detached zone.\nUse attach or remove {path} directory.")
        return True
    if not os.path.isdir(f"{path}/root"):
        print_error(f"{path}/root is not a directory.")
        return True
    return False


def verify_no_overlap(entry: IndexEntry, path: str) -> bool:
    """Return whether the zonepath is neither above nor below that of another installed zone."""
    for other in registry.index().values():
        if other.name == entry.name or other.state in ("configured", "incomplete"):
            continue
        if not os.path.isdir(other.path):
            sys.stdout.write(
                f"WARNING: zone {other.name} is installed, but its zonepath {other.path} does not exist.\n"
            )
        elif f"{path}/".startswith(f"{other.path}/") or f"{other.path}/".startswith(f"{path}/"):
            print_error(f"{entry.name} zonepath ({path}) and {other.name} zonepath ({other.path}) overlap.")
            return False
    return True


def verify_permissions(path: str, wanted: tuple[tuple[int, bool, str], ...]) -> bool:
    info = os.stat(path)
    passed = info.st_uid == 0
    if not passed:
        print_error(f"{path} is not owned by root.")
    for bit, on, description in wanted:
        if bool(info.st_mode & bit) != on:
            print_error(f"{path} must {'' if on else 'not '}be {description}.")
            passed = False
    return passed


def verify_network(zone_config: ZoneConfig) -> bool:
    """Warn about missing interfaces. This always passes, because a zone boots without them."""
    nets = zone_config.resources_of_kind("net")
    present = address_objects.links() if nets else {}
    for net in nets:
        if net.get("physical") not in present and not links.is_exclusive_ip(zone_config):
            print_error(
                f"WARNING: skipping network interface '{net.get('physical')}' which may not be present/plumbed in the "
                "global zone."
            )
    return True


def verify_file_systems(zone_config: ZoneConfig) -> bool:
    passed = True
    for resource in zone_config.resources_of_kind("fs"):
        if resource.get("type") != "lofs":
            print_error(f"sunlab: fs {resource.get('dir')}: type {resource.get('type')}: not modelled in this lab")
            passed = False
        elif not os.path.exists(resource.get("special")):
            print_error(
                f"could not verify fs {resource.get('dir')}: could not access {resource.get('special')}: No such "
                "file or "
                "directory"
            )
            passed = False
    for resource in zone_config.resources_of_kind("dataset"):
        name = resource.get("name")
        status, source = run(["/usr/sbin/zfs", "get", "-H", "-o", "source", "mountpoint", name])
        if status or source.startswith("inherited") and not here().zone_unavailable:  # zoneadm's zfs.c, verify_datasets
            reason = "dataset does not exist" if status else "mountpoint cannot be inherited"
            print_error(f"could not verify zfs dataset {name}: {reason}")
            passed = False
    return passed
