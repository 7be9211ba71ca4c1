"""The subcommands of zoneadm(8) that change a zone.

Their checks and error messages follow sanity_check in zoneadm.c.
"""

from __future__ import annotations

import os
import sys

from sunlab.platform import here
from sunlab.zones import config, registry, smf_instance, zoneadmd_door
from sunlab.zones import verify as check
from sunlab.zones.boot import bootargs
from sunlab.zones.install import boot_environment, brand_hooks, copying, hostdata, root
from sunlab.zones.install.brand_hooks import ZoneadmError
from sunlab.zones.registry import IndexEntry

DETACHED = "SUNWdetached.xml"
DEFAULT_SHUTDOWN_TIMEOUT_S = 100.0  # the timeout of the stop method of svc:/system/zones
ORDER = ("configured", "incomplete", "unavailable", "installed")
#: The subcommands that accept an unavailable zone (zoneadm(8) of Solaris 11.4).
ALLOWED_WHEN_UNAVAILABLE = ("attach", "uninstall", "mark", "halt")


class ZoneadmUsageError(Exception):
    """zoneadm prints the subcommand's usage and exits with status 2."""


def allowed_states(verb: str, force: bool) -> tuple[str, ...]:
    """Return the states in which a subcommand that needs an installed zone is allowed."""
    return ("installed", "incomplete") if verb == "mount" and force else ("installed",)


def sanity_check(zone: IndexEntry, verb: str, running: bool = False, unsafe: bool = False, force: bool = False) -> None:
    """Check that the subcommand is allowed for this user and this zone state. Raises Refused.

    With `running`, the zone must be up. With `unsafe`, it must not be up.
    """
    if os.geteuid() != 0:
        raise ZoneadmError(f"only a privileged user may {verb} a zone.")
    if zone.name.startswith("SUNW"):
        raise ZoneadmError(f"{verb} operation is invalid for zones starting with SUNW.")
    up = registry.running(zone.name)
    if running:
        if up is None:
            raise ZoneadmError("not running")
        return
    if unsafe and up is not None:
        raise ZoneadmError(f"{verb} operation is invalid for {up.state} zones.")
    if up is not None:
        return
    if zone.state == "unavailable" and verb not in ALLOWED_WHEN_UNAVAILABLE:
        raise ZoneadmError("zone is unavailable; attach required.")
    if verb == "uninstall" and zone.state == "configured":
        raise ZoneadmError("is already in state 'configured'.")
    if verb in ("attach", "clone", "install") and zone.state == "installed":
        raise ZoneadmError("is already installed.")
    if verb in ("attach", "clone", "install", "verify") and zone.state == "incomplete" and not force:
        raise ZoneadmError("zone is incomplete; uninstall required.")
    if verb in ("detach", "move", "ready", "boot", "mount") and zone.state not in allowed_states(verb, force):
        raise ZoneadmError(f"must be installed before {verb}.")
    if verb == "unmount":
        raise ZoneadmError("must be mounted before unmount.")
    if verb == "sysboot" and zone.state != "installed":
        raise ZoneadmError(f"{verb} operation is invalid for {zone.state} zones.")


def require_no_args(args: list[str]) -> None:
    if args:
        raise ZoneadmUsageError


def require_modelled_options(verb: str, args: list[str], *known: str) -> None:
    """Refuse all options except `known`. The real zoneadm passes other options to the brand, but the lab's brands have
    few.

    Raises Refused.
    """
    for arg in args:
        if arg not in known:
            sys.stderr.write(f"sunlab: zoneadm {verb} {arg}: not modelled in this lab\n")
            raise ZoneadmError("")


def require_verified(zone: IndexEntry, verb: str) -> None:
    if not check.verify_zone(zone, verb):
        raise ZoneadmError("")


def verify(zone: IndexEntry, args: list[str]) -> None:
    require_no_args(args)
    sanity_check(zone, "verify")
    require_verified(zone, "verify")


# --- the zone's files


def install(zone: IndexEntry, args: list[str]) -> None:
    dataset = args != ["-x", "nodataset"]
    if dataset:
        require_modelled_options("install", args)
    sanity_check(zone, "install", unsafe=True)
    require_verified(zone, "install")
    with registry.ZoneLock(zone.name):
        if os.path.exists(f"{zone.path}/root"):
            raise ZoneadmError(f"{zone.path}/root is there already; attach that zone, or remove it")
        if dataset and root.make_dataset(zone.path):
            sys.stdout.write("A ZFS file system has been created for this zone.\n")
            sys.stdout.flush()
        brand_hooks.install(zone)
        registry.set_state(zone.name, "incomplete")
        boot_environment.create(zone.name, zone.path)
        root.create_root(zone.path, zone.name)
        if (config.load(zone.name) or config.blank()).get("brand") in root.LINKED_BRANDS:
            root.link_image(zone.path)
        if (config.load(zone.name) or config.blank()).get("brand") == hostdata.BRAND:
            hostdata.write(config.load(zone.name) or config.blank(), os.uname().nodename)
        registry.set_state(zone.name, "installed")
        smf_instance.add(zone.name)


def uninstall(zone: IndexEntry, args: list[str]) -> None:
    require_modelled_options("uninstall", args, "-F")
    sanity_check(zone, "uninstall", unsafe=True)
    if "-F" not in args and not confirm(f"Are you sure you want to uninstall zone {zone.name}"):
        return
    with registry.ZoneLock(zone.name):
        below = root.mounts_below(f"{zone.path}/root")
        if below:
            raise ZoneadmError(mounted_message(zone, f"{zone.path}/root", below))
        registry.set_state(zone.name, "incomplete")
        boot_environment.destroy(zone.path)
        warning = root.clean_up(zone.path)
        if warning:
            sys.stderr.write(f"{warning}\n")
        registry.set_state(zone.name, "configured")
        smf_instance.remove(zone.name)


def confirm(question: str) -> bool:
    """Ask a yes/no question. Raises Refused if there is no terminal."""
    if not os.isatty(0):
        raise ZoneadmError("Input not from terminal and -F not specified: uninstall not done.")
    while True:
        sys.stdout.write(f"{question} (y/[n])? ")
        sys.stdout.flush()
        answer = sys.stdin.readline().lower()
        if answer[:1] in ("", "\n", "n", "y"):
            return answer[:1] == "y"


def mounted_message(zone: IndexEntry, place: str, below: list[str]) -> str:
    return "\n".join(
        [
            f"These file systems are mounted on subdirectories of {place}.\n",
            *(f"zoneadm: zone '{zone.name}':   {mount_point}\n" for mount_point in below),
        ]
    ).rstrip("\n")


def attach(zone: IndexEntry, args: list[str]) -> None:
    """Attach a zone. -F skips the checks and the brand's hook. -U is like -u, but also accepts an incomplete zone."""
    if "-n" in args:
        dry_run(args)
        return
    extended = brand_hooks.extended_options(args)
    require_modelled_options("attach", args, "-F", "-u", "-U", *brand_hooks.accepted_extended_args(zone, extended))
    sanity_check(zone, "attach", unsafe=True, force="-U" in args)
    require_verified(zone, "attach")
    with registry.ZoneLock(zone.name):
        if "-F" not in args:
            brand_hooks.attach(zone, "-u" in args or "-U" in args, extended)
        if not check.verify_zonepath(zone, zone.path, "attach"):
            sys.stderr.write(f"could not verify zonepath {zone.path} because of the above errors.\n")
            raise ZoneadmError("")
        detached = f"{zone.path}/{DETACHED}"
        if os.path.exists(detached):
            if "-F" in args:
                os.replace(detached, f"{zone.path}/SUNWattached.xml")
            else:
                os.unlink(detached)
        registry.set_state(zone.name, "installed")
        smf_instance.add(zone.name)


def dry_run(args: list[str]) -> None:
    """Check whether a zone with the manifest after -n could be attached.

    The zone need not be configured on this node.
    """
    if "-F" in args:
        raise ZoneadmError("-F and -n flags are mutually exclusive")
    manifest = args[args.index("-n") + 1 :][:1]
    if not manifest:
        raise ZoneadmUsageError
    try:
        if manifest[0] == "-":
            text = sys.stdin.buffer.read()
        else:
            with open(manifest[0], "rb") as file:
                text = file.read()
    except OSError as error:
        raise ZoneadmError(f"could not open manifest path {manifest[0]}: {error.strerror}") from error
    try:
        zone_config = config.read(text)
    except ValueError:
        message = "Input is not a valid XML file" if manifest[0] == "-" else f"{manifest[0]} is not an XML file"
        raise ZoneadmError(message) from None
    if zone_config.get("brand") not in config.brands():
        raise ZoneadmError("missing or invalid brand")


def detach(zone: IndexEntry, args: list[str]) -> None:
    require_modelled_options("detach", args, "-n", "-F")
    if "-F" in args and not here().zone_unavailable:
        raise ZoneadmUsageError
    zone_config = config.load(zone.name) or config.blank()
    if "-n" in args:
        sys.stdout.write(config.to_xml(zone.name, zone_config))
        return
    sanity_check(zone, "detach", unsafe=True)
    with registry.ZoneLock(zone.name):
        below = [point for point in root.mounts_below(zone.path) if point != f"{zone.path}/root"]
        if zone_config.get("brand") in ("ipkg", "lipkg", "sparse"):
            brand_hooks.refuse_busy_root(zone, below)
        elif below:  # zoneadm itself checks only for a brand without a detach script
            sys.stderr.write(
                f"These file systems are mounted on subdirectories of {zone.path}.\n"
                + "".join(f"zoneadm: zone '{zone.name}':   {mount_point}\n\n" for mount_point in below)
            )
            raise ZoneadmError("")
        brand_hooks.detach(zone, registry.is_poststate_running(zone.name))
        registry.write_atomically(f"{zone.path}/{DETACHED}", config.to_xml(zone.name, zone_config))
        registry.set_state(zone.name, "configured")
        smf_instance.remove(zone.name)


def mark(zone: IndexEntry, args: list[str]) -> None:
    """Set the zone's state. Most states other than incomplete need -F, which is for brand scripts and absent in Solaris
    11.4.
    """
    wanted = [arg for arg in args if arg != "-F"]
    free = ("incomplete", "unavailable") if here().zone_unavailable else ("incomplete",)
    if (
        len(wanted) != 1
        or wanted[0] not in ORDER
        or wanted[0] not in free
        and ("-F" not in args or here().zone_unavailable)
    ):
        raise ZoneadmUsageError
    sanity_check(zone, "mark", unsafe=True)
    with registry.ZoneLock(zone.name):
        registry.set_state(zone.name, wanted[0])


def clone(zone: IndexEntry, args: list[str]) -> None:
    method, snapshot, source = copying.parse_clone_args(args)
    if not source:
        raise ZoneadmUsageError
    sanity_check(zone, "clone", unsafe=True)
    require_verified(zone, "clone")
    other = registry.index().get(source)
    if source == "global":
        raise ZoneadmError("clone operation is invalid for the global zone.")
    if other is None:
        sys.stderr.write(f"zoneadm: {source}: could not get state: No such zone configured\n")
        raise ZoneadmError("")
    up = registry.running(source)
    if up is not None:
        raise ZoneadmError(f"clone operation is invalid for {up.state} zones.")
    if other.state != "installed":
        sys.stderr.write(f"zoneadm: zone {source} is {other.state}; installed is required.\n")
        raise ZoneadmError("")
    with registry.ZoneLock(zone.name):
        registry.set_state(zone.name, "incomplete")
        copying.clone(other.path, zone, method == "copy", snapshot)
        registry.set_state(zone.name, "installed")
        smf_instance.add(zone.name)


def move(zone: IndexEntry, args: list[str]) -> None:
    if len(args) != 1 or args[0].startswith("-"):
        raise ZoneadmUsageError
    sanity_check(zone, "move", unsafe=True)
    require_verified(zone, "move")
    if not check.verify_zonepath(zone, args[0], "move"):
        raise ZoneadmError("")
    if os.listdir(args[0]):
        sys.stderr.write(f"could not move zone to {args[0]}: directory not empty\n")
        raise ZoneadmError("")
    below = [point for point in root.mounts_below(zone.path) if point != f"{zone.path}/root"]
    if below:
        raise ZoneadmError(mounted_message(zone, zone.path, below))
    with registry.ZoneLock(zone.name):
        copying.move(zone.path, args[0])
        zone_config = config.load(zone.name) or config.blank()
        zone_config.scalars["zonepath"] = args[0]
        config.save(zone.name, zone_config)
        with registry.IndexUpdate() as zones:
            zones[zone.name].path = args[0]


# --- state changes


def call_zoneadmd(zone: IndexEntry, verb: str, fails: bool, *args: str) -> None:
    """Have zoneadmd run the subcommand, and print its output. Raises Refused.

    If `fails` is true, zoneadm adds its own message to a failure.
    """
    from sunlab.zones.zoneadmd import ZoneadmdError

    if zone.state in ("configured", "incomplete", "unavailable") and "-f" not in args:
        sys.stderr.write(f"zone '{zone.name}': cannot manage a zone which is in state '{zone.state}'\n")
        raise ZoneadmError("could not start zoneadmd")
    try:
        status, text = zoneadmd_door.call(zone.name, verb, *args)
    except ZoneadmdError as error:
        raise ZoneadmError(str(error)) from error
    sys.stderr.write(text)
    if status:
        raise ZoneadmError("call to zoneadmd failed" if fails else "")


def parse_boot_arguments(args: list[str], own: str) -> str:
    """Return the boot arguments that follow zoneadm's own options, whose letters are in `own`. Raises Misused.

    The option -s is an old way to pass the boot argument -s.
    """
    args = list(args)
    single_user = ""
    while args and args[0].startswith("-") and args[0] != "--":
        arg = args.pop(0)
        if set(arg[1:]) - set(own):
            raise ZoneadmUsageError
        if "s" in arg:
            single_user = "-s"
    text = " ".join([single_user, *(args[1:] if args[:1] == ["--"] else args)]).strip()
    if len(text) > bootargs.MAX_LENGTH:
        raise ZoneadmError("Boot argument list too long")
    return text


def require_storage(zone: IndexEntry) -> None:
    """Mark an installed zone unavailable if its storage is missing (Solaris 11.4). Raises Refused in that case."""
    if here().zone_unavailable and registry.running(zone.name) is None and not boot_environment.is_reachable(zone.path):
        registry.set_state(zone.name, "unavailable")
        raise ZoneadmError(f"{zone.path}/root cannot be reached; the zone is unavailable.")
    zone_config = config.load(zone.name) or config.blank()
    error = hostdata.ownership_error(zone.name, zone_config) if zone_config.get("brand") == hostdata.BRAND else ""
    if error and registry.running(zone.name) is None:
        registry.set_state(zone.name, "unavailable")
        raise brand_hooks.report_error(zone, error)


def boot(zone: IndexEntry, args: list[str]) -> None:
    arguments = parse_boot_arguments(args, "s")
    sanity_check(zone, "boot")
    require_storage(zone)
    require_verified(zone, "boot")
    with smf_instance.ZoneadmInProgress(zone.name):
        call_zoneadmd(zone, "boot", True, arguments)


def ready(zone: IndexEntry, args: list[str]) -> None:
    require_no_args(args)
    sanity_check(zone, "ready")
    require_storage(zone)
    require_verified(zone, "ready")
    with smf_instance.ZoneadmInProgress(zone.name):
        call_zoneadmd(zone, "ready", True)


def halt(zone: IndexEntry, args: list[str]) -> None:
    require_no_args(args)
    sanity_check(zone, "halt")
    with smf_instance.ZoneadmInProgress(zone.name):
        call_zoneadmd(zone, "halt", False)


def reboot(zone: IndexEntry, args: list[str]) -> None:
    """Reboot the zone. Unlike `shutdown -r`, this does not run the stop methods of its services."""
    arguments = parse_boot_arguments(args, "")
    sanity_check(zone, "reboot", running=True)
    require_verified(zone, "reboot")
    with smf_instance.ZoneadmInProgress(zone.name):
        call_zoneadmd(zone, "reboot", False, arguments)


def shutdown(zone: IndexEntry, args: list[str]) -> None:
    """Let the zone's SMF stop its services, then halt the zone. With -r, boot it again."""
    arguments = parse_boot_arguments(args, "r")
    again = "-r" in args[:1]
    if arguments and not again:
        raise ZoneadmUsageError
    sanity_check(zone, "shutdown", running=True)
    run_state = registry.running(zone.name)
    if run_state is not None and run_state.state in ("ready", "mounted"):
        sys.stderr.write(f"zone '{zone.name}': shutdown operation is invalid for zones in state '{run_state.state}'\n")
        raise ZoneadmError("")
    with smf_instance.ZoneadmInProgress(zone.name), registry.ShutdownLock(zone.name) as first:
        if not first:
            sys.stderr.write(f"zone '{zone.name}': shutdown already in progress\n")
            raise ZoneadmError("")
        shut_down_gracefully(zone)
        if again:
            sanity_check(zone, "boot")
            call_zoneadmd(zone, "boot", False, arguments)


def shutdown_timeout() -> float:
    """Return the stop timeout of svc:/system/zones (zone_wait_shutdown in zoneadmd.c)."""
    from sunlab.smf import client

    answer = client.call("svcprop", ["-p", "stop/timeout_seconds", "svc:/system/zones:default"]) or []
    text = "".join(output for kind, output in answer if kind == "out").strip()
    return float(text) if text.isdigit() else DEFAULT_SHUTDOWN_TIMEOUT_S


def shut_down_gracefully(zone: IndexEntry) -> None:
    from sunlab.zones import graceful_shutdown

    if not graceful_shutdown.shut_down_zone(
        zone.name, DEFAULT_SHUTDOWN_TIMEOUT_S if here().zone_instances else shutdown_timeout()
    ):
        sys.stderr.write(f"zone '{zone.name}': unable to shutdown zone\n")
        raise ZoneadmError("")
    if registry.running(zone.name) is not None:  # A guest powers itself off.
        call_zoneadmd(zone, "poweroff", False)


def sysboot(zone: IndexEntry, args: list[str]) -> None:
    """Run the brand's boot-time hook. The zones service calls this for each zone that it does not boot."""
    sanity_check(zone, "sysboot", unsafe=True)
    brand_hooks.sysboot(zone)


# --- private: for programs that update a zone's software


def mount(zone: IndexEntry, args: list[str]) -> None:
    """Mount the zone's file systems under ZONEPATH/lu/a. -f also accepts an incomplete zone."""
    if set(args) - {"-f"}:
        raise ZoneadmUsageError
    sanity_check(zone, "mount", force="-f" in args)
    require_verified(zone, "mount")
    call_zoneadmd(zone, "mount", True, *args)


def unmount(zone: IndexEntry, args: list[str]) -> None:
    require_no_args(args)
    sanity_check(zone, "unmount")
    call_zoneadmd(zone, "unmount", True)
