"""The trial's zone, on the trial's pool. It is installed once, and moves by the code of resource/zone.py."""

import glob
import os
import time
from typing import Mapping, NamedTuple, Sequence

from sundog.config.fields import ZoneName
from sundog.errors import SundogError
from sundog.folders import is_own_file
from sundog.kinds import Condition, Permit
from sundog.resource import zone as resource
from sundog.resource.parts import zoneedits
from sundog.resource.parts.zoneattach import let_go
from sundog.resource.parts.zonefile import ZoneFile
from sundog.solaris.host import Host
from sundog.solaris.zone import zones
from sundog.solaris.zone.brands import brand
from sundog.trial.made import FOLDER, NAME, Made, TrialFailed
from sundog.trial.pool import PLACE, synced

PATH = f"{PLACE}/zone"
FILE = f"{FOLDER}/zone.cfg"
PARAMS = resource.Params(ZoneName(NAME), ZoneFile(FILE))
NOTES = f"{PATH}/root/root/{NAME}"
INSTALL_S = 3600.0
UNINSTALL_S = 600.0
ONLINE_S = 300.0
LOGS = (f"/var/tmp/{NAME}.*_log.*", f"/var/log/zones/zoneadm.*.{NAME}.*")


class Way(NamedTuple):
    """How long it takes to install a zone of a brand, and how much it needs."""

    takes: str
    size: int  # of the pool's file, which grows as it is used


#: The quickest first. Those that need an image, or a machine of their own, have to be given that by --zone-install.
WAYS = {
    "sparse": Way("a minute or two, and needs the package repository", 2 << 30),
    "solaris": Way("5 to 20 minutes, and needs the package repository", 8 << 30),
    "lipkg": Way("some minutes, and needs the package repository", 8 << 30),
    "ipkg": Way("some minutes, and needs the package repository", 8 << 30),
    "pkgsrc": Way("some minutes, and needs the Internet", 8 << 30),
}
OTHER = Way("as long as what --zone-install says", 8 << 30)
BARE = 256 << 20  # of a pool without a zone


def brands() -> list[str]:
    """Those that this host has."""
    try:
        return sorted(os.listdir(resource.BRANDS))
    except OSError:
        return []


def quickest(known: Sequence[str]) -> str:
    """ "" for a host that has none of them."""
    return next((name for name in WAYS if name in known), "")


class Zone:
    def __init__(self, host: Host, made: Made) -> None:
        self.host = host
        self.made = made

    def configure(self, brand_name: str) -> None:
        """Write its file, as one of a cluster's configuration."""
        self.made.note("zone")
        with open(FILE, "w", encoding="ascii") as file:
            file.write(
                f"create -b\nset zonepath={PATH}\nset brand={brand_name}\nset autoboot=false\nset ip-type=shared\n"
            )

    def make(self, words: Sequence[str]) -> None:
        """As the manual has it: configured by hand, installed, detached and forgotten. Raises SundogError."""
        zones.configure(self.host.run, NAME, FILE)
        zones.act(self.host.run, NAME, "install", *words, timeout_s=INSTALL_S)
        zones.act(self.host.run, NAME, "detach", timeout_s=UNINSTALL_S)
        zones.forget(self.host.run, NAME)

    def start(self, force: bool = False) -> None:
        """Raises SundogError, TrialFailed."""
        self.made.note("zone")
        resource.start(self.host, PARAMS, Permit(1, force, "a trial"))
        until = time.monotonic() + ONLINE_S
        state = resource.probe(self.host, PARAMS)
        while state.condition is not Condition.ONLINE:
            if time.monotonic() > until:
                raise TrialFailed(f"zone {NAME} has booted and is {state}", f"zlogin -C {NAME}")
            time.sleep(0.5)
            state = resource.probe(self.host, PARAMS)

    def stop(self) -> None:
        resource.stop(self.host, PARAMS)

    def probe(self) -> str:
        return resource.probe(self.host, PARAMS).condition.value

    def known(self) -> dict[str, str]:
        """What another host must have to take it."""
        return resource.known(self.host, PARAMS)

    def preflight(self, known: Mapping[str, str]) -> list[str]:
        return [str(one) for one in resource.preflight(self.host, PARAMS, known)]

    def write(self, text: str) -> None:
        synced(NOTES, text)

    def read(self) -> str:
        with open(NOTES, encoding="utf-8") as file:
            return " ".join(file.read().split())

    def crash(self) -> None:
        """Halted and not detached: the host knows of it what it would know after a reset."""
        zones.act(self.host.run, NAME, "halt", timeout_s=resource.HALT_S)

    def remove(self) -> None:
        """Raises TrialFailed, SundogError."""
        found = zones.zones(self.host.run).get(NAME)
        if found is not None:
            if found.path != PATH:
                raise TrialFailed(
                    f"zone {NAME} is at {found.path}, where no trial makes one", f"zonecfg -z {NAME} info"
                )
            if found.state not in (*resource.AT_REST, "incomplete"):
                zones.act(self.host.run, NAME, "halt", timeout_s=resource.HALT_S)
            if found.state != "configured":
                try:
                    zones.act(self.host.run, NAME, "uninstall", "-F", timeout_s=UNINSTALL_S)
                except SundogError:  # its pool goes next, with all that is in it
                    let_go(self.host, NAME, brand(found.brand))
            zones.forget(self.host.run, NAME)
        own = [path for pattern in LOGS for path in glob.glob(pattern) if is_own_file(path)]
        zoneedits.forget(f"{resource.CONFIGURED}/{NAME}")
        for path in (FILE, f"{resource.CONFIGURED}/{NAME}", *own):
            if os.path.lexists(path):
                os.unlink(path)
        self.made.gone("zone")
