"""The self-test's zone, which lives on the test pool.

It is installed once, and then moved by the code of resource/zone.py.
"""

import glob
import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog import polling
from sundog.config.fields import ZoneName
from sundog.config.model import Resource
from sundog.directories import is_own_file
from sundog.drill.zone_copy import copy_name
from sundog.errors import SundogError
from sundog.kinds import Condition, Permit
from sundog.messages import msg
from sundog.resource import zone as resource
from sundog.resource._callers.check_kinds import CheckKind
from sundog.resource._callers.preflight import run_hook
from sundog.resource.parts._zone import host_config
from sundog.resource.parts._zone.zone_attach import release_zone
from sundog.resource.parts._zone.zone_file import ZoneFile
from sundog.solaris.host import Host
from sundog.solaris.zone import zones
from sundog.solaris.zone.brands import get_brand
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, CreatedObjects, TrialFailed
from sundog.trial.pool import MOUNT_POINT, append_synced

PATH = f"{MOUNT_POINT}/zone"
FILE = f"{TRIAL_DIRECTORY}/zone.cfg"
PARAMS = resource.Params(ZoneName(NAME), ZoneFile(FILE))
NOTES = f"{PATH}/root/root/{NAME}"
INSTALL_S = 3600.0
UNINSTALL_S = 600.0
ONLINE_S = 300.0
LOGS = (f"/var/tmp/{NAME}.*_log.*", f"/var/log/zones/zoneadm.*.{NAME}.*")


class BrandRequirements(NamedTuple):
    """The time and space that the installation of a zone of one brand needs."""

    takes: str
    size: int  # the size of the pool's sparse file


#: The fastest brand comes first. Brands that need an image or a virtual machine require --zone-install.
BRAND_REQUIREMENTS = {
    # Below 2 GiB, where pread(2) ends on a kernel without 32-bit support.
    "sparse": BrandRequirements(msg("a minute or two, and needs the package repository"), 2000 << 20),
    "solaris": BrandRequirements(msg("5 to 20 minutes, and needs the package repository"), 8 << 30),
    "lipkg": BrandRequirements(msg("some minutes, and needs the package repository"), 8 << 30),
    "ipkg": BrandRequirements(msg("some minutes, and needs the package repository"), 8 << 30),
    "pkgsrc": BrandRequirements(msg("some minutes, and needs the Internet"), 8 << 30),
}
OTHER_BRAND = BrandRequirements(msg("a time that depends on --zone-install"), 8 << 30)
POOL_ONLY_SIZE = 256 << 20  # the size of a pool without a zone


def notes_path(zonepath: str) -> str:
    """Return the file with the test data of a zone that is not at its usual path."""
    return zonepath + NOTES.removeprefix(PATH)


def brands() -> list[str]:
    """Return the brands that are installed on this host."""
    try:
        return sorted(set(os.listdir(resource.BRANDS_DIR)) - {"shared"})  # that has the scripts common to all brands
    except OSError:
        return []


def fastest_brand(known: Sequence[str]) -> str:
    """Return the brand in `known` that installs fastest, or "" if none is suitable."""
    return next((name for name in BRAND_REQUIREMENTS if name in known), "")


class TrialZone:
    def __init__(self, host: Host, made: CreatedObjects) -> None:
        self.host = host
        self.made = made

    def configure(self, brand_name: str, path: str = PATH) -> None:
        """Write the zone's configuration file, as a cluster's configuration would contain it."""
        self.made.note("zone")
        with open(FILE, "w", encoding="ascii") as file:
            file.write(
                f"create -b\nset zonepath={path}\nset brand={brand_name}\nset autoboot=false\nset ip-type=shared\n"
            )

    def make(self, words: Sequence[str]) -> None:
        """Create the zone as the manual describes: configure, install, detach and unconfigure it.

        Raises SundogError.
        """
        zones.configure(self.host.run, NAME, FILE)
        zones.run_zoneadm(self.host.run, NAME, "install", *words, timeout_s=INSTALL_S)
        zones.run_zoneadm(self.host.run, NAME, "detach", timeout_s=UNINSTALL_S)
        zones.delete_config(self.host.run, NAME)

    def start(self, force: bool = False) -> None:
        """Start the zone, and wait until it is online. Raises SundogError, TrialFailed."""
        self.made.note("zone")
        resource.start(self.host, PARAMS, Permit(1, force, msg("a trial")))
        for _ in polling.attempts(ONLINE_S, 0.5):
            state = resource.probe(self.host, PARAMS)
            if state.condition is Condition.ONLINE:
                return
        raise TrialFailed(
            msg("zone {name} has booted and is {state}", name=NAME, state=state),
            f"zlogin -C {NAME}",
        )

    def stop(self) -> None:
        resource.stop(self.host, PARAMS)

    def probe(self) -> str:
        return resource.probe(self.host, PARAMS).condition.value

    def known(self) -> dict[str, str]:
        """Return the prerequisites that another host needs to run the zone."""
        return resource.read_identities(self.host, PARAMS)

    def preflight(self, known: Mapping[str, str]) -> list[str]:
        return [
            finding.advice
            for finding in run_hook(self.host, Resource("zone", "zone", (), PARAMS), CheckKind.PREFLIGHT, known)
        ]

    def write(self, text: str) -> None:
        append_synced(NOTES, text)

    def read(self) -> str:
        with open(NOTES, encoding="utf-8") as file:
            return " ".join(file.read().split())

    def crash(self) -> None:
        """Halt the zone without detaching it, which leaves the host in the same state as after a reset."""
        zones.run_zoneadm(self.host.run, NAME, "halt", timeout_s=resource.HALT_TIMEOUT_S)

    def unconfigure(self, name: str, existing: zones.Zone) -> None:
        """Remove a copy of the zone from the host, and leave its files. Raises SundogError."""
        if existing.state not in (*resource.INACTIVE_STATES, "incomplete"):
            zones.run_zoneadm(self.host.run, name, "halt", timeout_s=resource.HALT_TIMEOUT_S)
        if existing.state not in ("configured", "unavailable"):
            try:
                zones.run_zoneadm(self.host.run, name, "detach", timeout_s=UNINSTALL_S)
            except SundogError:
                release_zone(self.host, name, get_brand(existing.brand))
        zones.delete_config(self.host.run, name)

    def remove(self) -> None:
        """Remove the zone if it belongs to the self-test, and its files. Raises TrialFailed, SundogError."""
        existing = zones.list_zones(self.host.run).get(NAME)
        if existing is not None:
            if not existing.path.startswith(f"{MOUNT_POINT}/"):
                raise TrialFailed(
                    msg("zone {name} is at {path}, so no trial has created it", name=NAME, path=existing.path),
                    f"zonecfg -z {NAME} info",
                )
            if existing.state not in (*resource.INACTIVE_STATES, "incomplete"):
                zones.run_zoneadm(self.host.run, NAME, "halt", timeout_s=resource.HALT_TIMEOUT_S)
            if existing.state != "configured":
                try:
                    zones.run_zoneadm(self.host.run, NAME, "uninstall", "-F", timeout_s=UNINSTALL_S)
                except SundogError:  # the pool is destroyed next, with the zone's files
                    release_zone(self.host, NAME, get_brand(existing.brand))
            zones.delete_config(self.host.run, NAME)
        patterns = [pattern.replace(NAME, name) for pattern in LOGS for name in (NAME, copy_name(NAME))]
        logs = [path for pattern in patterns for path in glob.glob(pattern) if is_own_file(path)]
        host_config.delete_baseline(host_config.copy_path(NAME))
        for path in (FILE, host_config.copy_path(NAME), *logs):
            if os.path.lexists(path):
                os.unlink(path)
        self.made.forget("zone")
