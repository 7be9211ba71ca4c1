"""Brings the packages of an illumos zone to the versions of its host.

On OmniOS, `attach -u` updates only the package `entire`, so a move leaves a zone unpatched. An update inside the zone
would need a new boot environment, and lose what is written until its boot. The host therefore updates the halted zone
with `pkg -R`, between its attach and its boot. That happens only in a restart for which an operator has prepared it,
so that no failover waits for it.

The download takes place while the zone runs. pkg must not touch that image (solaris/zone/_package_data.py), so it plans
the update on a copy of the package data. The manifests and files that it fetches become a repository on the host,
because an image keeps them in the same layout (pkg5, doc/on-disk-format.txt).
"""

import contextlib
import os
import time
from collections.abc import Mapping, Sequence

from sundog import atomic_files
from sundog.errors import SundogError
from sundog.messages import join, msg, strerror
from sundog.resource.parts._zone import root_snapshot, zone_attach, zone_file
from sundog.solaris.storage.zfs import QUERY_TIMEOUT_S
from sundog.solaris.zone import _core_packages, _package_data, root_datasets, zones
from sundog.solaris.zone.brands import get_brand
from sundog.system import _untrusted
from sundog.system.log import log
from sundog.system.run import CommandFailed, Run
from sundog.text import clean

PKG = "/usr/bin/pkg"
PKGREPO = "/usr/bin/pkgrepo"
DOWNLOADS_DIR = "/var/cache/sundog/zones"  # not in /var/sundog, whose small file system holds the votes
NOTHING_TO_DO = 4  # an exit status of pkg
DOWNLOAD_TIMEOUT_S = 3600.0
UPDATE_TIMEOUT_S = 900.0
#: A later start is not the restart for which the download was made.
MAX_DOWNLOAD_AGE_S = 900.0
#: pkg refuses a sparse zone's image without these files (pkg5, src/brand/sparse/pkgcreatezone).
_KEY_FILES = ("lib/svc/.org.opensolaris,pkgkey", "usr/lib/fm/.org.opensolaris,pkgkey")
_MAX_REASON_LENGTH = 600


def is_updated_by_host(brand: str) -> bool:
    """Return whether this module updates the brand's zones. On Solaris, the attach does."""
    return get_brand(brand).packaged and get_brand(brand).roots


def download(run: Run, name: str, zonepath: str) -> bool:
    """Download the zone's updates for its next start here. Return False if there are none. Raises SundogError."""
    discard_download(name)
    image = f"{DOWNLOADS_DIR}/{name}/image"
    repository = f"{DOWNLOADS_DIR}/{name}/repository"
    try:
        os.makedirs(f"{DOWNLOADS_DIR}/{name}", 0o700)
        _package_data.copy_package_data(f"{zonepath}/root", image)
        for path in _KEY_FILES:
            os.makedirs(os.path.dirname(f"{image}/{path}"))
            open(f"{image}/{path}", "x").close()
        versions = _select_versions(run, image)
        # Without a server, an update would use the old catalogs, and might find nothing to do.
        _run_checked(run, [PKG, "-R", image, "refresh", "-q"], DOWNLOAD_TIMEOUT_S)
        if not _run_checked(run, _build_update(image, versions, "--stage=plan"), DOWNLOAD_TIMEOUT_S):
            return False
        _run_checked(run, _build_update(image, versions, "--stage=prepare"), DOWNLOAD_TIMEOUT_S)
        _run_checked(run, [PKGREPO, "create", repository], QUERY_TIMEOUT_S)
        os.rename(f"{image}/var/pkg/publisher", f"{repository}/publisher")
        _run_checked(run, [PKGREPO, "rebuild", "-s", repository, "--no-index"], DOWNLOAD_TIMEOUT_S)
        open(_ready_path(name), "x").close()
    except (SundogError, OSError) as error:
        raise SundogError(
            msg("the updates of zone {zone} could not be downloaded: {error}", zone=name, error=_describe(error)),
            msg("the zone runs unchanged; correct that, and try again"),
        ) from None
    finally:
        if not os.path.exists(_ready_path(name)):
            discard_download(name)
    return True


def _select_versions(run: Run, image: str) -> dict[str, str]:
    """Return the host's versions of the image's core packages. Raises SundogError."""
    on_host = _core_packages.list_on_host(run)
    return {name: on_host[name] for name in _core_packages.list_in_image(run, image) if name in on_host}


def _build_update(image: str, versions: Mapping[str, str], *options: str) -> list[str]:
    """Return the command that selects these versions, even older ones, and the newest of all other packages."""
    pinned = [f"pkg:/{name}@{version}" for name, version in versions.items()]
    return [PKG, "-R", image, "update", "-q", "-f", "--accept", "--no-refresh", *options, "*", *pinned]


def _run_checked(run: Run, argv: Sequence[str], timeout_s: float) -> bool:
    """Return False if pkg had nothing to do. Raises CommandFailed."""
    result = run(_untrusted.Report(argv), timeout_s=timeout_s)
    if not result.ok and result.rc != NOTHING_TO_DO:
        raise CommandFailed(result)
    return result.ok


def _describe(error: SundogError | OSError) -> str:
    if isinstance(error, OSError):
        return msg("{filename}: {error}", filename=clean(str(error.filename)), error=strerror(error))
    if isinstance(error, CommandFailed) and error.done.said and not error.done.timed_out:
        return clean(error.done.said, _MAX_REASON_LENGTH)
    return error.what


def _ready_path(name: str) -> str:
    return f"{DOWNLOADS_DIR}/{name}/ready"


def _failure_path(name: str) -> str:
    return f"{DOWNLOADS_DIR}/{name}/failure"


def discard_download(name: str) -> None:
    import shutil  # imported late, because it loads the compression libraries

    shutil.rmtree(f"{DOWNLOADS_DIR}/{name}", ignore_errors=True)


def finish(name: str) -> None:
    """Delete the download after the restart. Raises SundogError if it has not been applied."""
    failure = zone_file.read_text(_failure_path(name))
    if os.path.exists(_ready_path(name)):
        failure = msg("it was not restarted on this host in time")
    discard_download(name)
    if failure is not None:
        raise SundogError(msg("zone {zone} was not updated: {error}", zone=name, error=failure))


def apply_download(run: Run, name: str, zonepath: str) -> None:
    """Update the attached and halted zone, if a download waits. If that fails, the zone keeps its old packages."""
    try:
        if not 0 <= time.time() - os.path.getmtime(_ready_path(name)) < MAX_DOWNLOAD_AGE_S:
            return
        atomic_files.rename(_ready_path(name), _failure_path(name))  # no later start tries again
    except OSError:
        return
    try:
        _update(run, name, zonepath)
        os.unlink(_failure_path(name))
    except (SundogError, OSError) as error:
        log(f"sundog: zone {name} was not updated: {_describe(error)}")
        undo_problem = undo_unfinished(run, zonepath)
        with contextlib.suppress(OSError), open(_failure_path(name), "w", encoding="utf-8") as file:
            file.write(join("; ", filter(None, (_describe(error), undo_problem))))


def _update(run: Run, name: str, zonepath: str) -> None:
    root = f"{zonepath}/root"
    link = _package_data.find_escaping_link(root)
    if link:
        raise SundogError(msg("pkg would follow the link {path} out of the zone", path=clean(link)))
    zonepath_dataset, root_dataset = root_datasets.find_datasets(run, zonepath)
    if root_dataset == zonepath_dataset:
        raise SundogError(msg("{path} is not a ZFS file system", path=root))
    versions = _select_versions(run, root)
    snapshot = root_snapshot.take(run, zonepath, root_dataset)
    update = _build_update(root, versions, "-g", f"{DOWNLOADS_DIR}/{name}/repository")
    _run_checked(run, [zones.ENV, *zone_attach.SHORT_PKG_TIMEOUTS, *update], UPDATE_TIMEOUT_S)
    root_snapshot.commit(run, zonepath, snapshot)
    _core_packages.write_record(zonepath, versions)


def undo_unfinished(run: Run, zonepath: str) -> str:
    """Roll a halted zone back if its update has failed, or its host has crashed during it. Return any problem."""
    try:
        root_snapshot.undo(run, zonepath)
    except (SundogError, OSError) as error:
        problem = msg("{zonepath} may be partly updated: {error}", zonepath=zonepath, error=error)
        log(f"sundog: {problem}")
        return problem
    return ""
