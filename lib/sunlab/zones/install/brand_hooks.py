"""The brand scripts that zoneadm runs, mainly at attach and detach: root datasets, package checks and error messages.

Sources: omniosorg/pkg5, src/brand for illumos, and Oracle's manuals for Solaris 11.4.
"""

from __future__ import annotations

import os
import sys

from sunlab.platform import here
from sunlab.spawn import run
from sunlab.zones import config, registry
from sunlab.zones.install import _image_publishers, boot_environment, hostdata, publishers, root, zbe
from sunlab.zones.registry import IndexEntry

OUT_OF_SYNC = """                Global zone version: {host}
            Non-Global zone version: {zone}
                         Evaluation: Packages in zone {name} are out of sync with the global zone. To proceed, retry \
with the -u flag.
                             Result: Attach Failed.
"""
UPDATE_FAILED = "ERROR: Could not update attaching zone\n"


NO_DATASET = (
    "ERROR: the zonepath must be a ZFS dataset.\nThe parent directory of the zonepath must be a ZFS dataset "
    "so that the\nzonepath ZFS dataset can be created properly.\n"
)


class ZoneadmError(Exception):
    """zoneadm prints `zoneadm: zone 'N': TEXT` and exits with status 1.

    An empty text means that the error is already printed.
    """


def extended_options(args: list[str]) -> list[str]:
    """Return the values of -x, which may be given several times."""
    return [args[at + 1] for at, word in enumerate(args[:-1]) if word == "-x"]


def accepted_extended_args(zone: IndexEntry, options: list[str]) -> tuple[str, ...]:
    """Return -x and the given options if the zone's brand supports all of them, and otherwise ()."""
    zone_config = config.load(zone.name) or config.blank()
    own_options = {"solaris": zbe.OPTIONS, hostdata.BRAND: (hostdata.FORCE,)}.get(zone_config.get("brand"), ())
    return ("-x", *options) if not set(options) - set(own_options) else ()


def needs_datasets(zone: IndexEntry) -> bool:
    """Return whether the brand's scripts require datasets.

    They do not for a zone on the node's root, which is not a pool.
    """
    zone_config = config.load(zone.name) or config.blank()
    return (
        not here().zone_unavailable
        and zone_config.get("brand") in boot_environment.BRANDS
        and not root.is_on_node_root(zone.path)
    )


def install(zone: IndexEntry) -> None:
    """Require the zonepath to be a dataset, as create_active_ds does. Its parent is not checked. Raises Refused."""
    if needs_datasets(zone) and not root.dataset_at(zone.path):
        sys.stderr.write(NO_DATASET)
        raise ZoneadmError("")


def attach(zone: IndexEntry, update: bool, options: list[str]) -> None:
    """Run the brand's attach script. On failure, undo the changes and raise Refused."""
    zone_config = config.load(zone.name) or config.blank()
    if zone_config.get("brand") == hostdata.BRAND:
        attach_kernel_zone(zone, zone_config, options)
        return
    if not os.path.isdir(zone.path):
        return  # The verification of the zonepath reports this.
    if needs_datasets(zone) and not root.dataset_at(os.path.dirname(zone.path)):
        raise report_error(zone, NO_DATASET)
    try:
        undo = boot_environment.attach(zone.path, options, zone_config.get("brand"))
    except boot_environment.RootDatasetError as error:
        raise report_error(zone, f"{error}\n") from error
    try:
        sync_packages(zone, update)
    except ZoneadmError:
        for command in undo:
            run(command)
        raise


def attach_kernel_zone(zone: IndexEntry, zone_config: config.ZoneConfig, options: list[str]) -> None:
    """Attach a kernel zone, whose system is on its own disk.

    On failure, mark the zone unavailable and raise Refused.
    """
    error = hostdata.ownership_error(zone.name, zone_config)
    if error and not (hostdata.FORCE in options and "in use by host" in error):
        registry.set_state(zone.name, "unavailable")
        raise report_error(zone, error)
    if not root.is_present(zone.path):
        root.create_root(zone.path, zone.name)
    hostdata.write(zone_config, os.uname().nodename)


def sync_packages(zone: IndexEntry, update: bool) -> None:
    """Check that the zone's packages exist and match the host's.

    With `update`, update them to match. Raises Refused.
    """
    if not root.is_present(zone.path):
        raise report_error(zone, f"ERROR: Missing /etc at {zone.path}/root.\n")
    zone_config = config.load(zone.name) or config.blank()
    if zone_config.get("brand") not in root.PACKAGED_BRANDS:
        return
    if zone_config.get("brand") in root.UNLINKING_BRANDS and root.is_linked_to_other_host(zone.path):
        raise report_error(zone, "pkg: what the zone's image knows of its host is another host's\n")
    if not here().zone_unavailable:
        _check_publishers(zone, update)
    zone_version = root.release(zone.path)
    host_version = here().version
    if zone_version != host_version:
        if not update:
            raise report_error(zone, OUT_OF_SYNC.format(host=host_version, zone=zone_version, name=zone.name))
        if version_numbers(zone_version) > version_numbers(host_version):
            raise report_error(zone, f"pkg install: No matching version of entire can be installed\n{UPDATE_FAILED}")
        root.set_release(zone.path)
    if zone_config.get("brand") in root.UNLINKING_BRANDS:
        root.link_image(zone.path)


def _check_publishers(zone: IndexEntry, update: bool) -> None:
    """Give the zone the host's publishers, and check them. Only pkg's progress reaches stdout. Raises ZoneadmError."""
    image = f"{zone.path}/root"
    sys.stdout.write(_image_publishers.PROGRESS)
    sys.stdout.flush()
    lock_image(zone)
    _image_publishers.copy_from_host(image)
    publishers.refresh()
    refusal = _image_publishers.find_refusal(image)
    if refusal:
        versions = {"host": here().version, "zone": root.release(zone.path), "name": zone.name}
        raise report_error(zone, refusal + (UPDATE_FAILED if update else OUT_OF_SYNC.format(**versions)))


def lock_image(zone: IndexEntry) -> None:
    """Write the lock file of the zone's image, as pkg does even for a dry run. Raises ZoneadmError."""
    try:
        os.makedirs(f"{zone.path}/root/var/pkg", exist_ok=True)
        with open(f"{zone.path}/root/var/pkg/lock", "w") as file:
            file.write(f"{os.getpid()}\n")
    except OSError as error:
        raise report_error(zone, f"pkg: {error}\n") from error


def version_numbers(version: str) -> list[int]:
    return [int(number) for number in "".join(c if c.isdigit() else " " for c in version).split()]


def report_error(zone: IndexEntry, text: str) -> ZoneadmError:
    """Report a brand script's error, and return the exception to raise.

    On illumos it goes only to a log file (shared/log.ksh).
    """
    if here().zone_unavailable:
        sys.stderr.write(text)
    else:
        with open(f"/var/tmp/{zone.name}.attach_log.{os.getpid()}", "a") as file:
            file.write(text)
    return ZoneadmError("")


def sysboot(zone: IndexEntry) -> None:
    """Log a missing pool in the zonepath, which is then on the host's own file system (ipkg/prestate)."""
    zone_config = config.load(zone.name) or config.blank()
    if here().zone_unavailable or zone_config.get("brand") not in boot_environment.BRANDS or root.dataset_at(zone.path):
        return
    os.makedirs(f"{zone.path}/log", exist_ok=True)
    with open(f"{zone.path}/log/zone.log", "a") as file:
        file.write("ERROR: No zonepath dataset; the zonepath must be a ZFS dataset.\n")


def refuse_busy_root(zone: IndexEntry, mount_points: list[str]) -> None:
    """Raise ZoneadmError if a mount keeps the detach script of ipkg from unmounting the zone's root."""
    zone_root = f"{zone.path}/root"
    if any(point.startswith(f"{zone_root}/") for point in mount_points):
        sys.stderr.write(
            f"cannot unmount '{zone_root}': Device busy\n"
            f"ERROR: Failed to configure dataset {root.dataset_at(zone_root)}: could not set zoned=off.\n"
        )
        raise ZoneadmError("")


def detach(zone: IndexEntry, last_script: bool) -> None:
    """Run the brand's detach script. Raises Refused or RootDatasetError.

    `last_script` is true while the script that follows a halt is still mounting and unmounting the root.
    """
    zone_config = config.load(zone.name) or config.blank()
    if zone_config.get("brand") == hostdata.BRAND:
        hostdata.write(zone_config, "-")
        return
    parent_dataset = boot_environment.roots_dataset(zone.path)
    if last_script and parent_dataset:
        sys.stderr.write(f"ERROR: Failed to configure dataset {parent_dataset}: could not set zoned=off.\n")
        raise ZoneadmError("")
    boot_environment.detach(zone.path, zone_config.get("brand"))
    if zone_config.get("brand") in root.UNLINKING_BRANDS:
        root.unlink_image(zone.path)
