"""Plans an install, update or uninstall: decides which packages change, and when pkg refuses the operation."""

import glob
import subprocess
from collections.abc import Sequence

from sunlab import platform
from sunlab.ips.installation import Installation
from sunlab.ips.manifest import Fmri, Manifest, PkgError
from sunlab.ips.repository import Repository, find_newest
from sunlab.zones.install._image_publishers import SYSTEM_PUBLISHER

#: Zones of these brands are linked images, children of the global zone (pkg5, client/linkedimage/zone.py).
LINKED_BRANDS = ("lipkg", "sparse", "pkgsrc", "solaris")
INSTALLED_STATES = ("installed", "ready", "mounted", "running", "shutting_down", "down")
#: Every real image has this package. In the lab, it has this version until a test installs another.
BASE_PACKAGE = Fmri(SYSTEM_PUBLISHER, "SUNWcs", "0.5.11-151054.0:20250101T000000Z")


def list_linked_zones() -> list[str]:
    output = subprocess.run(["/usr/sbin/zoneadm", "list", "-cp"], capture_output=True, text=True, check=False).stdout
    rows = (line.replace("\\:", "").split(":") for line in output.splitlines())
    return [row[1] for row in rows if row[1] != "global" and row[2] in INSTALLED_STATES and row[5] in LINKED_BRANDS]


def check_children(installation: Installation, has_temporary_origins: bool) -> None:
    """Raise `PkgError` if linked zones prevent the operation.

    The option -I skips this check (client/linkedimage/common.py: api_recurse_init, pubcheck).
    """
    zones = list_linked_zones()
    if zones and has_temporary_origins:
        raise PkgError(
            "The proposed operation on this parent image can not be performed because\n"
            "temporary origins were specified and this image has children."
        )
    # A Solaris zone gets its publishers from the system repository. An illumos zone has only the operating system's
    # publisher.
    missing = [
        name
        for name, publisher in installation.publishers.items()
        if name != SYSTEM_PUBLISHER and publisher["properties"].get("nochild", "").lower() != "true"
    ]
    if zones and missing and platform.here() is platform.ILLUMOS:
        raise PkgError(
            f"Invalid child image publisher configuration: zone:{zones[0]} lacks the publishers "
            f"{', '.join(missing)} of the parent image."
        )


def list_system_packages() -> list[str]:
    """Return the package names of the node's Python versions."""
    paths = glob.glob("/usr/bin/python3.[0-9]") + glob.glob("/usr/bin/python3.[0-9][0-9]")
    return [f"runtime/python-3{path.rpartition('.')[2]}" for path in paths]


def find_installed(installation: Installation, pattern: str) -> list[Fmri]:
    return [manifest.fmri for manifest in installation.packages.values() if manifest.fmri.matches(pattern)]


def contact_origins(installation: Installation) -> tuple[list[Repository], dict[str, str]]:
    """Return the origins that answer, and the error for each publisher with one that does not."""
    repositories = []
    errors = {}
    for name, publisher in installation.publishers.items():
        for origin in publisher["origins"]:
            try:
                repositories.append(Repository(origin))
            except PkgError as error:
                errors[name] = f"Unable to contact valid package repository: {origin}\n{error}"
    return repositories, errors


class Planner:
    """Plans without the origins that do not answer. pkg uses their old catalogs, which the lab does not keep."""

    def __init__(self, installation: Installation, temporary_origins: Sequence[str]) -> None:
        self.installation = installation
        repositories, self.origin_errors = contact_origins(installation)
        self.sources = {
            fmri: repository
            for repository in [*repositories, *map(Repository, temporary_origins)]
            for fmri in repository.fmris()
        }
        self.chosen: dict[str, Manifest] = {}

    def install(self, pattern: str) -> None:
        known = [*self.sources, *(manifest.fmri for manifest in self.installation.packages.values())]
        candidates = find_newest(known, pattern)
        if not candidates:
            raise PkgError(f"The following pattern(s) did not match any allowable packages:\n\t{pattern}")
        if len(candidates) > 1 and "*" not in pattern:
            raise PkgError(
                f"'{pattern}' matches multiple packages\n"
                + "\n".join(f"\t{candidate.name}" for candidate in candidates)
            )
        for fmri in candidates:
            installed = self.installation.packages.get(fmri.name)
            if installed and fmri.order < installed.fmri.order:
                raise PkgError(
                    f"No matching version of {fmri.name} can be installed:\n  Reject:  {fmri}\n"
                    f"  Reason:  Newer version {installed.fmri} is already installed"
                )
            self._choose_allowed(pattern, fmri)

    def update(self, pattern: str) -> None:
        """Plan an update. Only a pattern with a version can select an earlier one."""
        name, _, version = pattern.partition("@")
        installed = find_installed(self.installation, name)
        if not installed and pattern != "*":
            raise PkgError(f"'{pattern}' matches no installed packages")
        for fmri in installed:
            candidates = find_newest([*self.sources, fmri], f"/{fmri.name}@{version}")
            if not candidates:
                raise PkgError(f"The following pattern(s) did not match any allowable packages:\n\t{pattern}")
            self._choose_allowed(pattern, candidates[0])

    def _choose_allowed(self, pattern: str, newest: Fmri) -> None:
        """Choose the newest version that matches and whose origin dependencies are met, which may be the installed one.

        The solver drops the other versions without a word, unless none is left (client/pkg_solver.py).
        """
        installed = self.installation.packages.get(newest.name)
        version = pattern.partition("@")[2]
        known = {*self.sources, *([installed.fmri] if installed else [])}
        matching = [newest] if version == "latest" else [f for f in known if f.matches(f"/{newest.name}@{version}")]
        for fmri in sorted(matching, key=lambda fmri: fmri.order, reverse=True):
            if (installed and installed.fmri == fmri) or not self._find_unmet_origin(fmri):
                self._choose(fmri)
                return
        raise PkgError(
            f"No matching version of {newest.name} can be installed:\n  Reject:  {newest}\n"
            "  Reason:  Installed version in image being upgraded is too old for origin dependency "
            f"{self._find_unmet_origin(newest)}"
        )

    def _find_unmet_origin(self, fmri: Fmri) -> str:
        """Return an origin dependency of which an earlier version is installed. One that is not installed is met."""
        for dependency in self.sources[fmri].manifest(fmri).actions_of_type("depend"):
            needed = Fmri.parse(dependency.get("fmri"))
            installed = self.installation.packages.get(needed.name)
            is_checked = dependency.get("type") == "origin" and needed.version
            if is_checked and installed and installed.fmri.order < needed.order:
                return f"{needed.name}@{needed.version}"
        return ""

    def _choose(self, fmri: Fmri) -> None:
        installed = self.installation.packages.get(fmri.name)
        if installed and installed.fmri == fmri:
            return
        manifest = self.chosen[fmri.name] = self.sources[fmri].manifest(fmri)
        for dependency in manifest.actions_of_type("depend"):
            if dependency.get("type") == "origin":
                continue
            if dependency.get("type") not in ("require", "require-any"):
                raise PkgError(f"sunlab: dependencies of type {dependency.get('type')} are not modelled in this lab")
            names = [Fmri.parse(value).name for value in dependency.values("fmri")]
            if set(names) & {*self.installation.packages, *self.chosen, *list_system_packages()}:
                continue
            candidates = [candidate for name in names for candidate in find_newest(self.sources, f"/{name}")]
            if not candidates:
                raise PkgError(
                    f"No matching version of {fmri.name} can be installed:\n  Reject:  {fmri}\n"
                    f"  Reason:  No version for '{dependency.get('type')}' dependency on "
                    f"{', '.join(names)} can be found"
                )
            self._choose_allowed(candidates[0].name, candidates[0])

    def payload(self, digest: str) -> bytes:
        for manifest in self.chosen.values():
            try:
                return self.sources[manifest.fmri].payload(digest)
            except (KeyError, FileNotFoundError):
                continue
        raise PkgError(f"no origin has the file {digest}")


def plan_uninstall(installation: Installation, patterns: Sequence[str]) -> list[str]:
    names: set[str] = set()
    for pattern in patterns:
        matching = find_installed(installation, pattern)
        if not matching:
            raise PkgError(f"'{pattern}' matches no installed packages")
        names.update(fmri.name for fmri in matching)
    for name, manifest in installation.packages.items():
        required = {
            Fmri.parse(dependency.get("fmri")).name
            for dependency in manifest.actions_of_type("depend")
            if dependency.get("type") == "require"
        }
        if name not in names and required & names:
            raise PkgError(
                f"Unable to remove '{min(required & names)}' due to the following packages that depend "
                f"on it:\n  {manifest.fmri}"
            )
    return sorted(names)
