"""pkg(1): the commands for packages, catalogs, publishers and facets (pkg5, client.py)."""

import fcntl
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

from sunlab.ips import _facets, plan
from sunlab.ips._new_boot_environment import install_into_clone
from sunlab.ips.actuators import Actuators
from sunlab.ips.command import USAGE, Options, dispatch, parse
from sunlab.ips.installation import Installation
from sunlab.ips.manifest import Manifest, PkgError
from sunlab.ips.repository import Repository

PARTIAL = 3
NOTHING_TO_DO = 4
LOCKED = 7
#: These options are accepted and ignored. No package needs a reboot, and the lab has no licences to accept, catalogue
#: to refresh or search index.
IGNORED_OPTIONS = ("deny-new-be", "no-backup-be", "no-index")
#: If a node has this program, pkg runs it after each phase, with "removal", "install" or "update". A test can so act
#: in the seconds that the real pkg spends there. If the program fails, pkg fails.
PHASE_HOOK = "/etc/sunlab-pkg-phase"


@contextmanager
def _lock_image() -> Iterator[Installation]:
    """Lock the image and yield its installation. Raise `PkgError` if the user is not root or the image is locked."""
    if os.geteuid() != 0:
        raise PkgError("Could not operate on /var/pkg/lock because of insufficient permissions.")
    os.makedirs("/var/pkg", exist_ok=True)
    with open("/var/pkg/lock", "a", encoding="ascii") as lock:
        try:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            raise PkgError(
                "The image cannot be modified as it is currently in use by another package client.", LOCKED
            ) from None
        lock.truncate(0)  # the holder names itself, as in pkg5's lockfile.py
        lock.write(f"{os.getpid()}\npkg\n{os.uname().nodename}\n{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}\n")
        lock.flush()
        try:
            yield Installation()
        finally:
            lock.truncate(0)


def install_or_update(is_update: bool, argv: list[str]) -> int:
    options, patterns = parse(argv, "Ifg:nqv", (*IGNORED_OPTIONS, "accept", "no-refresh", "require-new-be", "be-name="))
    if not patterns and not is_update:
        raise PkgError("at least one package name required", USAGE)
    with _lock_image() as installation:
        if "-I" not in options:
            plan.check_children(installation, "-g" in options)
        planner = plan.Planner(installation, options.get("-g", []))
        for pattern in patterns or ["*"]:
            if is_update:
                planner.update(pattern)
            else:
                planner.install(pattern)
        for error in planner.origin_errors.values():
            _print_unless_quiet(options, f"WARNING: {error}")
        if not planner.chosen:
            _print_unless_quiet(options, f"No updates {'available' if is_update else 'necessary'} for this image.")
            return NOTHING_TO_DO
        return _execute(installation, options, list(planner.chosen.values()), [], planner.payload)


def _refresh(argv: list[str]) -> int:
    """A publisher without an origin counts as updated."""
    parse(argv, "q")
    with _lock_image() as installation:
        repositories, errors = plan.contact_origins(installation)
    total = len(installation.publishers)
    if errors:
        summary = f"{total - len(errors)}/{total} catalogs successfully updated:"
        raise PkgError("\n".join([summary, *errors.values()]), PARTIAL if repositories or len(errors) < total else 1)
    return 0


def uninstall(argv: list[str]) -> int:
    options, patterns = parse(argv, "Inqv", IGNORED_OPTIONS)
    if not patterns:
        raise PkgError("at least one package name required", USAGE)
    with _lock_image() as installation:
        if "-I" not in options:
            plan.check_children(installation, has_temporary_origins=False)
        return _execute(installation, options, [], plan.plan_uninstall(installation, patterns), lambda _: b"")


def _change_facet(argv: list[str]) -> int:
    options, settings = parse(argv, "Ig:nqv", (*IGNORED_OPTIONS, "accept", "no-refresh"))
    values = {"true": True, "false": False, "none": None}
    if not settings or any(setting.partition("=")[2].lower() not in values for setting in settings):
        raise PkgError("facets must to be of the form 'facet....=[True|False|None]'", USAGE)
    with _lock_image() as installation:
        if "-I" not in options:
            plan.check_children(installation, "-g" in options)
        for name, _, word in (setting.partition("=") for setting in settings):
            name = _facets.PREFIX + name.removeprefix(_facets.PREFIX)
            installation.planned_facets.pop(name, None)
            if (value := values[word.lower()]) is not None:
                installation.planned_facets[name] = value
        if installation.planned_facets == installation.facets:
            _print_unless_quiet(options, "No updates necessary for this image.")
            return NOTHING_TO_DO
        planner = plan.Planner(installation, options.get("-g", []))
        planner.chosen = dict(installation.packages)
        changed = [manifest for manifest in planner.chosen.values() if any(installation.difference([manifest], []))]
        # pkg downloads all files before it changes any.
        added = [action.payload for action in installation.difference(changed, []).added if action.kind == "file"]
        payloads = {digest: planner.payload(digest) for digest in added}
        return _execute(installation, options, changed, [], payloads.__getitem__)


def _list_facets(argv: list[str]) -> int:
    options, patterns = parse(argv, "Hai")
    installation = Installation()
    names = set() if "-i" in options else set(installation.facets)
    if "-a" in options or "-i" in options:
        actions = (action for manifest in installation.packages.values() for action in manifest.actions)
        names |= {name for action in actions for name, _ in action.pairs if name.startswith(_facets.PREFIX)}
    if patterns:
        wanted = [_facets.PREFIX + pattern.removeprefix(_facets.PREFIX) for pattern in patterns]
        names = {name for name in names if any(fnmatchcase(name, pattern) for pattern in wanted)}
        names |= {name for name in wanted if not set(name) & set("*?")}
        if not names:
            raise PkgError("no matching facets found")
    if "-H" not in options:
        sys.stdout.write(f"{'FACET':64} VALUE SRC\n")
    for name in sorted(names):
        is_on, source = _facets.look_up(name, installation.facets)
        sys.stdout.write(f"{name.removeprefix(_facets.PREFIX):64} {is_on!s:5} {source}\n")
    return 0


def _execute(
    installation: Installation,
    options: Options,
    install: Sequence[Manifest],
    remove: Sequence[str],
    payload: Callable[[str], bytes],
) -> int:
    """Print the plan and, unless -n is given, apply it with its actuators. Return the exit status."""
    updates = sum(manifest.fmri.name in installation.packages for manifest in install)
    for verb, count in (("remove", len(remove)), ("install", len(install) - updates), ("update", updates)):
        if count:
            _print_unless_quiet(options, f"{f'Packages to {verb}':>30}: {count}")
    if "-n" in options:
        return 0
    if "--require-new-be" in options or "--be-name" in options:
        name = options.get("--be-name", [""])[-1]
        _print_unless_quiet(options, install_into_clone(installation, name, install, payload))
        return 0
    actuators = Actuators(installation.difference(install, remove))
    actuators.run_before()
    try:
        salvaged = installation.change(install, remove, payload, _run_phase_hook)
    except BaseException:
        actuators.run_after_failure()
        raise
    actuators.run_after()
    if salvaged:
        _print_unless_quiet(options, "The following unexpected or editable files and directories were salvaged:")
    for path, destination in salvaged:
        _print_unless_quiet(options, f"  {path} -> {destination}")
    return 0


def _run_phase_hook(phase: str) -> None:
    if os.path.exists(PHASE_HOOK) and subprocess.run([PHASE_HOOK, phase], check=False).returncode:
        raise PkgError(f"sunlab: {PHASE_HOOK} has failed after the {phase} phase")


def _print_unless_quiet(options: Options, text: str) -> None:
    if "-q" not in options:
        sys.stdout.write(f"{text}\n")


def _select_installed(patterns: Sequence[str], subcommand: str, image: str = "/") -> tuple[list[Manifest], int]:
    """Return the installed packages that match the patterns, with only their settings, and the exit status."""
    installation = Installation(Path(image), only_settings=True)
    if patterns:
        base = Manifest.parse(f"set name=pkg.fmri value={plan.BASE_PACKAGE}")
        installation.packages.setdefault(base.fmri.name, base)
    matches = {pattern: plan.find_installed(installation, pattern) for pattern in patterns or ["*"]}
    names = sorted({fmri.name for fmris in matches.values() for fmri in fmris})
    unmatched = [pattern for pattern, fmris in matches.items() if not fmris]
    if unmatched:
        sys.stderr.write(
            f"pkg {subcommand}: no packages matching the following patterns are installed:\n  "
            + "\n  ".join(unmatched)
            + "\n"
        )
    status = 0
    if unmatched:
        status = PARTIAL if names else 1
    return [installation.packages[name] for name in names], status


def list_packages(argv: list[str], image: str = "/") -> int:
    options, patterns = parse(argv, "Hqv", ("no-refresh",))
    manifests, status = _select_installed(patterns, "list", image)
    if manifests and "-H" not in options:
        _print_unless_quiet(
            options, f"{'FMRI':<76} IFO" if "-v" in options else f"{'NAME (PUBLISHER)':<49} {'VERSION':<26} IFO"
        )
    for fmri in (manifest.fmri for manifest in manifests):
        name = f"{fmri.name} ({fmri.publisher})" if fmri.publisher else fmri.name
        columns = f"{fmri!s:<76}" if "-v" in options else f"{name:<49} {fmri.version.partition(':')[0]:<26}"
        _print_unless_quiet(options, f"{columns} i--")
    return status


def info(argv: list[str]) -> int:
    options, patterns = parse(argv, "lq")
    manifests, status = _select_installed(patterns, "info")
    for manifest in manifests:
        fmri = manifest.fmri
        release, _, branch = fmri.version.partition(":")[0].partition("-")
        for label, value in (
            ("Name", fmri.name),
            ("Summary", manifest.settings.get("pkg.summary")),
            ("Description", manifest.settings.get("pkg.description")),
            ("State", "Installed"),
            ("Publisher", fmri.publisher),
            ("Version", release),
            ("Branch", branch),
            ("FMRI", fmri),
        ):
            if value:
                _print_unless_quiet(options, f"{label:>17}: {value}")
    return status


def publisher(argv: list[str]) -> int:
    options, names = parse(argv, "H")
    publishers = Installation().publishers
    for name in names:
        if name not in publishers:
            raise PkgError(f"Unknown publisher '{name}'.")
    if "-H" not in options:
        _print_unless_quiet(options, "PUBLISHER                   TYPE     STATUS P LOCATION")
    for name in names or publishers:
        for location in [f"origin   online F {origin}" for origin in publishers[name]["origins"]] or [""]:
            _print_unless_quiet(options, f"{name:<27} {location}".rstrip())
    return 0


def set_publisher(argv: list[str]) -> int:
    options, names = parse(argv, "g:", ("set-property=", "no-refresh"))
    if len(names) != 1:
        raise PkgError("requires one publisher name", USAGE)
    if not all("=" in setting for setting in options.get("--set-property", ())):
        raise PkgError("properties to be set must be of the form '<name>=<value>'", USAGE)
    with _lock_image() as installation:
        entry = installation.publishers.setdefault(names[0], {"origins": [], "properties": {}})
        # A server's URL is only recorded. A zone attach contacts the server, but nothing is installed from it.
        servers = ("http://", "https://") if "--no-refresh" in options else ()
        added = [
            origin if origin.startswith(servers) else f"file://{Repository(origin).path}"
            for origin in options.get("-g", ())
        ]
        entry["origins"] = list(dict.fromkeys([*entry["origins"], *added]))
        entry["properties"].update(setting.split("=", 1) for setting in options.get("--set-property", ()))
        installation.save()
    return 0


def unset_publisher(argv: list[str]) -> int:
    _, names = parse(argv, "")
    if not names:
        raise PkgError("at least one publisher must be specified", USAGE)
    with _lock_image() as installation:
        for name in names:
            if installation.publishers.pop(name, None) is None:
                raise PkgError(f"Unknown publisher '{name}'.")
        installation.save()
    return 0


def main(argv: list[str]) -> int:
    if argv[:1] == ["-R"] and argv[2:3] == ["list"]:
        return dispatch("pkg", {"list": partial(list_packages, image=argv[1])}, argv[2:])
    if argv[:1] == ["-R"] and len(argv) > 1:
        from sunlab.ips import _zone_image

        return _zone_image.main(argv[1], argv[2:])
    return dispatch(
        "pkg",
        {
            "install": partial(install_or_update, False),
            "update": partial(install_or_update, True),
            "uninstall": uninstall,
            "refresh": _refresh,
            "change-facet": _change_facet,
            "facet": _list_facets,
            "list": list_packages,
            "info": info,
            "publisher": publisher,
            "set-publisher": set_publisher,
            "unset-publisher": unset_publisher,
        },
        argv,
    )
