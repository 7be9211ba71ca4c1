"""What the scripts of a zone's brand do at attach and detach: its root, its packages, and their complaints.

Of illumos: omniosorg/pkg5, src/brand. Of Solaris 11.4: Oracle's manuals.
"""

from __future__ import annotations

import os
import sys

from sunlab.platform import here
from sunlab.spawn import run
from sunlab.zones import config, registry
from sunlab.zones.install import environment, hostdata, publishers, root, zbe
from sunlab.zones.registry import Zone

OUT_OF_SYNC = """                Global zone version: {host}
            Non-Global zone version: {zone}
                         Evaluation: Packages in zone {name} are out of sync with the global zone. To proceed, retry \
with the -u flag.
                             Result: Attach Failed.
"""


NO_DATASET = (
    "ERROR: the zonepath must be a ZFS dataset.\nThe parent directory of the zonepath must be a ZFS dataset "
    "so that the\nzonepath ZFS dataset can be created properly.\n"
)


class Refused(Exception):
    """Exit 1 with `zoneadm: zone 'N': TEXT`; without a text all is said already."""


def extended(words: list[str]) -> list[str]:
    """The options of -x, which may be given several times."""
    return [words[at + 1] for at, word in enumerate(words[:-1]) if word == "-x"]


def known(zone: Zone, options: list[str]) -> tuple[str, ...]:
    """The words by which a zone of this brand may be given them."""
    own = config.load(zone.name) or config.blank()
    own_options = {"solaris": zbe.OPTIONS, hostdata.BRAND: (hostdata.FORCE,)}.get(own.get("brand"), ())
    return ("-x", *options) if not set(options) - set(own_options) else ()


def needs_datasets(zone: Zone) -> bool:
    """Do the brand's scripts look for datasets? A zone on the node's root, which is no pool, goes without them."""
    own = config.load(zone.name) or config.blank()
    return not here().zone_unavailable and own.get("brand") in environment.BRANDS and not root.on_node_root(zone.path)


def install(zone: Zone) -> None:
    """create_active_ds wants the zonepath to be a dataset, and does not look at its parent. Raises Refused."""
    if needs_datasets(zone) and not root.dataset_at(zone.path):
        sys.stderr.write(NO_DATASET)
        raise Refused("")


def attach(zone: Zone, update: bool, options: list[str]) -> None:
    """Raises Refused; everything is as before then."""
    own = config.load(zone.name) or config.blank()
    if own.get("brand") == hostdata.BRAND:
        take(zone, own, options)
        return
    if not os.path.isdir(zone.path):
        return  # said when the zonepath is verified
    if needs_datasets(zone) and not root.dataset_at(os.path.dirname(zone.path)):
        raise complaint(zone, NO_DATASET)
    try:
        undo = environment.attach(zone.path, options)
    except environment.NoRoot as broken:
        raise complaint(zone, f"{broken}\n") from broken
    try:
        fit(zone, update)
    except Refused:
        for command in undo:
            run(command)
        raise


def take(zone: Zone, own: config.ZoneConfig, options: list[str]) -> None:
    """A kernel zone's system is on its own disk. Raises Refused; the zone is unavailable then."""
    wrong = hostdata.objection(zone.name, own)
    if wrong and not (hostdata.FORCE in options and "in use by host" in wrong):
        registry.set_state(zone.name, "unavailable")
        raise complaint(zone, wrong)
    if not root.present(zone.path):
        root.lay_down(zone.path, zone.name)
    hostdata.write(own, os.uname().nodename)


def fit(zone: Zone, update: bool) -> None:
    """Are there packages, and as the host's? `update`: bring them up to those. Raises Refused."""
    if not root.present(zone.path):
        raise complaint(zone, f"ERROR: Missing /etc at {zone.path}/root.\n")
    own = config.load(zone.name) or config.blank()
    if own.get("brand") not in root.PACKAGED:
        return
    if root.linked_elsewhere(zone.path):
        raise complaint(zone, "pkg: what the zone's image knows of its host is another host's\n")
    if not here().zone_unavailable:
        publishers.refresh()
    has = root.release(zone.path)
    host = here().version
    if has != host:
        if not update:
            raise complaint(zone, OUT_OF_SYNC.format(host=host, zone=has, name=zone.name))
        if numbers(has) > numbers(host):
            raise complaint(zone, "ERROR: Could not update attaching zone\n")
        root.set_release(zone.path)
    if own.get("brand") in root.LINKING:
        root.link(zone.path)


def numbers(version: str) -> list[int]:
    return [int(number) for number in "".join(c if c.isdigit() else " " for c in version).split()]


def complaint(zone: Zone, text: str) -> Refused:
    """On illumos these scripts write into a log file alone (shared/log.ksh)."""
    if here().zone_unavailable:
        sys.stderr.write(text)
    else:
        with open(f"/var/tmp/{zone.name}.attach_log.{os.getpid()}", "a") as file:
            file.write(text)
    return Refused("")


def sysboot(zone: Zone) -> None:
    """ipkg/prestate: a zone whose pool is not there has that told in its zonepath, on the host's own file system."""
    own = config.load(zone.name) or config.blank()
    if here().zone_unavailable or own.get("brand") not in environment.BRANDS or root.dataset_at(zone.path):
        return
    os.makedirs(f"{zone.path}/log", exist_ok=True)
    with open(f"{zone.path}/log/zone.log", "a") as file:
        file.write("ERROR: No zonepath dataset; the zonepath must be a ZFS dataset.\n")


def detach(zone: Zone, last_script: bool) -> None:
    """`last_script`: the one that follows a halt still mounts and unmounts the root. Raises Refused, NoRoot."""
    own = config.load(zone.name) or config.blank()
    if own.get("brand") == hostdata.BRAND:
        hostdata.write(own, "-")
        return
    above = environment.top(zone.path)
    if last_script and above:
        sys.stderr.write(f"ERROR: Failed to configure dataset {above}: could not set zoned=off.\n")
        raise Refused("")
    environment.detach(zone.path)
    root.unlink(zone.path)
