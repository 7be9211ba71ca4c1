"""zone: a non-global zone that moves with its pool. Its configuration travels in the cluster's own."""

import os
import time
from typing import Annotated, ContextManager, Mapping, NamedTuple, Optional

from sundog.config.fields import ZoneName
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import CARRIED, Activity, Condition, Permit, Problem, State
from sundog.resource.parts import zoneedits, zonefile, zonevnics
from sundog.resource.parts.zoneattach import ATTACH_S, MARK_S, attach, has_files, let_go, without_files
from sundog.resource.parts.zonefile import ZoneFile
from sundog.solaris import lock, smf
from sundog.solaris.host import Host
from sundog.solaris.release import is_solaris
from sundog.solaris.run import CommandFailed
from sundog.solaris.zone import services, zoneroot, zones
from sundog.solaris.zone.brands import Brand, brand
from sundog.solaris.zone.zones import ZoneFailed

TITLE = "zone"
EXAMPLE = "{type: zone, zone: web1, config: zones/web1.cfg}"
METHODS_S = (2400, 1800)
STARTING = "boots"
STOPPING = "shuts down"

CONFIGURED = "/var/sundog/zones"  # what this host's zones were configured from
LOCKS = "/var/run/sundog"
BRANDS = "/usr/lib/brand"
PKILL = "/usr/bin/pkill"
BOOT_S = 300.0
HALT_S = 120.0
#: Whose stop/timeout_seconds zoneadmd waits for any zone to shut down (zone_wait_shutdown), and what it is at first.
ZONES = "svc:/system/zones:default"
ZONES_STOP_S = 100
#: With the halt that may follow this is within the time of a stop method.
SHUTDOWN_MOST_S = 420.0
LOOK_AGAIN_S = 0.5
#: As long as a pool that is busy.
BUSY_PAUSES_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0, 2.0)
#: unavailable (Solaris 11.4): this host crashed with it, and has booted without its pool.
AT_REST = ("configured", "installed", "unavailable")
#: On its way: by its own reboot, or since somebody halts it.
PASSING = ("ready", "shutting_down", "down")
MULTI_USER = "svc:/milestone/multi-user:default"


class Params(NamedTuple):
    zone: Annotated[ZoneName, "the zone's name"]
    config: Annotated[ZoneFile, "a file of zonecfg subcommands, which travels with the configuration"]


def start(host: Host, p: Params, permit: Permit) -> None:
    """Configure, attach and boot, whichever is still to do.

    Raises ConfigProblem, ZoneNotInstalled, ZoneFailed, RootUnknown.
    """
    with turn(p.zone, wait=True):
        bring_up(host, p, permit)


def turn(zone: str, wait: bool) -> ContextManager[bool]:
    """Is it the caller's? A configuration must not be deleted under a start. A full /var/run fails no start."""
    return lock.exclusive(f"{LOCKS}/zone.{zone}.lock", wait)


def bring_up(host: Host, p: Params, permit: Permit) -> None:
    found = zones.zones(host.run).get(p.zone)
    state = found.state if found is not None else "configured"
    wrong = other(p, found)
    if wrong is not None:
        raise ConfigProblem(wrong.what, wrong.remedy)
    if state == "running":
        return
    if found is not None and state == "installed" and left_behind(host, found):
        state = let_go(host, p.zone, brand(found.brand))
    if state == "unavailable" and changed(p):
        # Its configuration can only be deleted when it is detached (zonecfg(8)).
        attach(host, p.zone, permit)
        zones.act(host.run, p.zone, "detach", timeout_s=ATTACH_S)
        state = "configured"
    if state == "configured":
        configure(host, p, found)
    if state not in (*AT_REST, "ready"):
        raise ZoneFailed(f"zone {p.zone} is {state}", ending(p.zone, state))
    with zoneedits.by_zoneadm(host, p.zone, os.path.join(CONFIGURED, p.zone)):
        if state in ("configured", "unavailable"):
            attach(host, p.zone, permit)
        zones.act(host.run, p.zone, "boot", timeout_s=BOOT_S)


def ending(zone: str, state: str) -> str:
    """What ends a state in which the cluster cannot use a zone. No halt takes one that is incomplete (zoneadmd.c)."""
    if state == "incomplete":
        return f"if its install was broken off: zoneadm -z {zone} uninstall -F, which deletes its files, and install it"
    return f"zoneadm -z {zone} halt; uninstall would delete its files"


def left_behind(host: Host, found: zones.Zone) -> bool:
    """This host crashed with it: another one may have run it since, and which root is the newest only attach knows."""
    rules = brand(found.brand)
    return rules.let_go == brand("solaris").let_go or rules.roots and bool(zoneroot.roots(host.run, found.path))


def carried(p: Params) -> str:
    """The path of the zone's file on this host."""
    return os.path.join(CARRIED, p.config)


def wanted(p: Params) -> Optional[str]:
    """The text of the zone's file, as zonecfg is given it; None if the file is not on this host."""
    text = zonefile.text_of(carried(p))
    return None if text is None else zonefile.normalized(text)


def versions(p: Params) -> list[str]:
    """The text of the zone's file, and the text that this host's zone was configured from."""
    return [text for text in (wanted(p), zonefile.text_of(os.path.join(CONFIGURED, p.zone))) if text]


def other(p: Params, found: Optional[zones.Zone]) -> Optional[Problem]:
    """Why the zone that this host has of that name is not the group's, unless it will be configured anew."""
    text = wanted(p)
    if found is None or text is None or zonefile.text_of(os.path.join(CONFIGURED, p.zone)) not in (None, text):
        return None
    return zonefile.objection(p.zone, text, found)


def changed(p: Params) -> bool:
    """Is the zone's file another one than this host's zone was configured from?"""
    before = zonefile.text_of(os.path.join(CONFIGURED, p.zone))
    return before is not None and before != wanted(p)


def configure(host: Host, p: Params, found: Optional[zones.Zone]) -> None:
    """Make the zone's configuration what the cluster's file says, unless a person has made one by hand."""
    path = carried(p)
    copy = os.path.join(CONFIGURED, p.zone)
    text = wanted(p)
    before = zonefile.text_of(copy)
    if text is None:
        raise ConfigProblem(f"zone {p.zone}: {path} is not there", "sundog apply the configuration again")
    by_hand = found is not None and before is None
    if zonefile.sets_autoboot(text) or by_hand and zones.boots_by_itself(host.run, p.zone):
        raise autoboot(p.zone)
    if found is not None and before in (None, text):
        return
    for what, remedy in zonefile.mistakes(text):
        raise ConfigProblem(f"zone {p.zone}: {what}", remedy)
    zoneedits.forget(copy)
    if found is not None:
        zonevnics.delete(host, p.zone, versions(p))  # the brand would use one of the old configuration as it is
        zones.forget(host.run, p.zone)
    try:
        zones.configure(host.run, p.zone, file_with(text, path, f"{copy}~"))
    except CommandFailed:
        # zonecfg(8) keeps what stood before the mistake: half a configuration, which would pass for one made by hand.
        if p.zone in zones.zones(host.run):
            zones.forget(host.run, p.zone)
        raise
    os.makedirs(CONFIGURED, 0o700, exist_ok=True)
    with open(copy, "w", encoding="utf-8") as file:
        file.write(text)


def file_with(text: str, path: str, plain: str) -> str:
    """`path` if that file has exactly this text, so that zonecfg's errors name it; else `plain`, written with it."""
    with open(path, "rb") as file:
        if file.read() == text.encode():
            return path
    os.makedirs(os.path.dirname(plain), 0o700, exist_ok=True)
    with open(os.open(plain, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as copy:
        copy.write(text)
    return plain


def autoboot(zone: str) -> ConfigProblem:
    return ConfigProblem(
        f"zone {zone} has autoboot=true, so the host would boot it on its own",
        f"set autoboot=false in the zone's file, or: zonecfg -z {zone} set autoboot=false",
    )


def stop(host: Host, p: Params) -> None:
    """Shut down, halt what does not end in time, and detach. Raises ZoneFailed, which names who holds it."""
    found = zones.zones(host.run).get(p.zone)
    if found is not None and found.state not in ("configured", "unavailable", "incomplete"):
        take_down(host, p, found)
    zonevnics.delete(host, p.zone, versions(p))


def take_down(host: Host, p: Params, found: zones.Zone) -> None:
    rules = brand(found.brand)
    if found.state == "running":
        shut_down(host, p.zone, rules)
    empty = rules.files and not has_files(found.path)
    if found.state != "installed" or not empty:
        try:
            # Also when it has shut down: it counts as installed before its brand's last script has ended (zoneadmd.c).
            patiently(host, p, found.path, "halt", HALT_S)
        except ZoneFailed:
            if is_up(host, p.zone):
                raise
    if empty:
        let_go(host, p.zone, rules)
        return
    try:
        patiently(host, p, found.path, "detach", ATTACH_S)
    except ZoneFailed as failed:
        if failed.busy:
            raise
        # A detach writes into the zone's pool, which may be full; its next owner attaches it without that as well.
        let_go(host, p.zone, rules)


def shut_down(host: Host, zone: str, rules: Brand) -> None:
    """Give it its time, whoever has told it first; then it may be halted, as the group must be able to move."""
    waits_s = zones_stop_s(host)
    within_s = min(rules.stop_s + max(waits_s - ZONES_STOP_S, 0), SHUTDOWN_MOST_S)
    until = time.monotonic() + within_s * host.stretch
    try:
        zones.act(host.run, zone, "shutdown", timeout_s=within_s)
        return
    except ZoneFailed as failed:
        # svc:/system/zones shuts all zones down with the host. Without a time of its own zoneadmd does not wait at all.
        while (failed.ending or not waits_s) and time.monotonic() < until and is_up(host, zone):
            time.sleep(LOOK_AGAIN_S)
    if rules.machine and is_up(host, zone):
        host.run([PKILL, "-KILL", "-z", zone, rules.machine], timeout_s=MARK_S)


def zones_stop_s(host: Host) -> int:
    """How long this host lets a zone shut down: an administrator may have given its databases more."""
    try:
        said = smf.values(host.run, ZONES, "stop/timeout_seconds")
    except SundogError:
        said = ""
    return int(said) if said.isdigit() else ZONES_STOP_S


def is_up(host: Host, zone: str) -> bool:
    found = zones.zones(host.run).get(zone)
    return found is not None and found.state not in AT_REST


def is_at_rest(zone: str, found: Optional[zones.Zone]) -> bool:
    """Is it neither up on this host nor about to be? A zone that boots counts as installed until it is ready."""
    return found is None or found.state in AT_REST and not zones.attended(zone)


def patiently(host: Host, p: Params, path: str, command: str, within_s: float) -> None:
    """Again and again while it is busy: who was told to end a moment ago may not be gone yet."""
    for pause_s in (*BUSY_PAUSES_S, None):
        try:
            zones.act(host.run, p.zone, command, timeout_s=within_s)
            return
        except ZoneFailed as failed:
            if pause_s is None:
                from sundog.resource.parts import holding

                failed.what += holding.sentence(host, holding.below(host, path))
            if pause_s is None or not failed.busy:
                raise
        time.sleep(pause_s)


def end(host: Host, p: Params, fmri: str) -> None:
    """What runs of the instance is the zone's own zoneadmd."""
    stop(host, p)


def came_up(host: Host, p: Params) -> bool:
    """Nothing has. But a host that crashed with it on illumos shows it installed, and `pkg update` fails for that."""
    found = zones.zones(host.run).get(p.zone)
    if is_at_rest(p.zone, found):
        zonevnics.delete(host, p.zone, versions(p))
    if found is not None and found.state == "installed" and brand(found.brand).files and not has_files(found.path):
        let_go(host, p.zone, brand(found.brand))
    return False


def tidy(host: Host, p: Params) -> None:
    """Delete the VNICs that the zone has left here, and configure it anew if its administrators have changed.

    zonecfg(8) keeps their rights on the host.
    """
    text = wanted(p)
    before = zonefile.text_of(os.path.join(CONFIGURED, p.zone))
    new_admins = text is not None and before is not None and zonefile.admins(text) != zonefile.admins(before)
    if not new_admins and not zonevnics.existing(host, p.zone, versions(p)):
        return
    with turn(p.zone, wait=False) as mine:
        if not mine:
            return
        found = zones.zones(host.run).get(p.zone)
        if is_at_rest(p.zone, found):
            zonevnics.delete(host, p.zone, versions(p))
        if new_admins and found is not None and found.state == "configured":
            configure(host, p, found)


def probe(host: Host, p: Params) -> State:
    """Does it run, and does its own SMF run its services? On illumos, two commands for all zones of the host."""
    found = zones.zones(host.run).get(p.zone)
    if found is not None and found.state == "installed" and zones.attended(p.zone):
        return State(Condition.UNKNOWN, f"zone {p.zone} is halted, or between its end and its next start")
    if found is None or found.state in AT_REST:
        return State(Condition.OFFLINE, f"zone {p.zone} is {found.state if found else 'not configured'}")
    if found.state in PASSING:
        return State(Condition.UNKNOWN, f"zone {p.zone} is {found.state}")
    if found.state != "running":
        return State(Condition.FAILED, f"zone {p.zone} is {found.state}")
    if brand(found.brand).smf and lowered(host, p.zone):
        return State(Condition.FAILED, f"zone {p.zone} runs without its services: {MULTI_USER} is disabled in it")
    return State(Condition.ONLINE, found.state, warning=edits(host, p))


def edits(host: Host, p: Params) -> str:
    """The warning of a zonecfg by hand; "" where there was none."""
    copy = os.path.join(CONFIGURED, p.zone)
    if not zoneedits.edited(host, p.zone, copy):
        return ""
    return (
        f"zone {p.zone} was changed by zonecfg on this host, and would move without that: write it into {p.config} "
        f"and sundog apply, or undo it; 'zonecfg -z {p.zone} export | diff {copy}{zoneedits.EXPORT} -' shows it"
    )


def lowered(host: Host, zone: str) -> bool:
    """Has somebody taken the zone below multi-user, as `init s` does? What its file has it boot to is as wanted."""
    try:
        return services.state(host.run, zone, MULTI_USER) == smf.DISABLED and services.temporary_milestone(
            host.run, zone
        ) not in ("", "all")
    except SundogError:
        return False  # one zone that does not answer says nothing against the others


def second_look(host: Host, p: Params) -> State:
    """Ask the zone's own SMF, where zoneadm has told nothing."""
    text = zonefile.text_of(carried(p)) or ""
    if not brand(zonefile.settings(text).get("brand", "")).smf:
        return State(Condition.UNKNOWN, "a zone of its brand has no SMF to ask")
    responding = services.is_responding(host.run, p.zone)
    if responding is None:
        return State(Condition.UNKNOWN, f"svcs could not be run for zone {p.zone}")
    if responding:
        return State(Condition.ONLINE, "its svc.configd answers")
    return State(Condition.FAILED, f"zone {p.zone} does not answer: zlogin {p.zone} svcs")


def holders(host: Host, p: Params) -> list[str]:
    """Who of the host itself uses the zone's files."""
    from sundog.resource.parts import holding

    found = zones.zones(host.run).get(p.zone)
    return [] if found is None else holding.processes(host, holding.below(host, found.path))


def known(host: Host, p: Params) -> dict[str, str]:
    """What it needs of a host beside its pool, if it runs here."""
    from sundog.resource.parts import zoneneeds

    found = zones.zones(host.run).get(p.zone)
    if found is None or found.state != "running":
        return {}
    return {zoneneeds.thing(p.zone): zoneneeds.told(host, found, zonefile.text_of(carried(p)) or "")}


def brings(host: Host, p: Params) -> dict[str, str]:
    """The ip-type that it would have here, on which depends what its address needs of the host."""
    from sundog.resource.parts import zoneaddress

    found = zones.zones(host.run).get(p.zone)
    text = wanted(p) or ""
    kind = found.ip if found is not None and not changed(p) else zonefile.ip_type(text)
    kind = kind or zones.template_ip_type(zonefile.template(text))
    return {zoneaddress.stack(p.zone): kind or ("exclusive" if is_solaris(host.run) else "shared")}


def links_down(host: Host, p: Params) -> list[str]:
    """The links of this host that the zone's network is on, and that are down. Raises CommandFailed."""
    from sundog.resource import vnic

    wanted = zonefile.links(zonefile.text_of(carried(p)) or "")
    present = vnic.links(host) if wanted else {}
    return [name for name in wanted if name in present and present[name].state == "down"]


def lacks(p: Params, files: Mapping[str, str]) -> list[Problem]:
    problem = brand_problem(p.zone, files.get(p.config, ""))
    return [problem] if problem is not None else []


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    """The zone's new file, the links that it names, and a zone of its name that was made by hand."""
    from sundog.resource.parts import zoneneeds

    text = zonefile.normalized(files[p.config])
    found = zones.zones(host.run).get(p.zone)
    links = [one for one in zonefile.links(text) if zoneneeds.link(one) not in known]
    problems = [Problem(f"zone {p.zone}: {what}", remedy) for what, remedy in zonefile.mistakes(text)]
    problems += zoneneeds.lacking_links(host, p.zone, links)
    if found is not None and zonefile.text_of(os.path.join(CONFIGURED, p.zone)) is None:
        problems += filter(None, [zonefile.objection(p.zone, text, found)])
    if not zonefile.zonepath(p.zone, text) and zonefile.template(text).startswith("SUNW") and not is_solaris(host.run):
        problems.append(Problem(f"zone {p.zone}: its file sets no zonepath, which illumos requires", zonefile.EXPORT))
    return problems


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Has it been installed at the zonepath of its file? Raises ZoneNotInstalled."""
    text = zonefile.normalized(files[p.config])
    path = zonefile.zonepath(p.zone, text)
    if (
        path.startswith("/")
        and "%" not in path
        and brand(zonefile.settings(text).get("brand", "")).files
        and not has_files(path)
    ):
        raise without_files(p.zone, path, None)


def brand_problem(zone: str, text: str) -> Optional[Problem]:
    """Has this host the brand that a zone's file names? `create` alone takes the host's own."""
    name = zonefile.settings(text).get("brand", "")
    if not name or not os.path.isdir(BRANDS) or os.path.isdir(os.path.join(BRANDS, name)):
        return None
    return Problem(
        f"zone {zone}: this host has no brand {name}",
        "'pkg list -a \"*brand*\"' names its package, pkg install brings it",
    )


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is the zone up here, or on its way? Another zone with its name is not the group's."""
    found = zones.zones(host.run).get(p.zone)
    if found is None or found.state in (*AT_REST, "incomplete") or other(p, found) is not None:
        return None
    return Activity(f"zone {p.zone} is {found.state}", f"zoneadm -z {p.zone} halt", adoptable=found.state == "running")


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Could the zone be configured and attached here, and will the host leave it alone?"""
    from sundog.resource.parts import zoneneeds

    text = zonefile.text_of(carried(p))
    if text is None:
        return [Problem(f"zone {p.zone}: {carried(p)} is not there", "sundog apply the configuration again")]
    problems = []
    found = zones.zones(host.run).get(p.zone)
    if zonefile.sets_autoboot(text) or found is not None and zones.boots_by_itself(host.run, p.zone):
        refused = autoboot(p.zone)
        problems.append(Problem(refused.what, refused.remedy))
    problems += [wrong for wrong in (brand_problem(p.zone, text), other(p, found)) if wrong is not None]
    if not problems:  # it can be configured here, so the attach comes next
        parent = zoneneeds.parent_problem(host, p.zone, known, text)
        problems += [parent] if parent is not None else []
    problems += zoneneeds.problems(host, p.zone, known, text)
    if is_at_rest(p.zone, found):
        problems += zonevnics.problems(host, p.zone, versions(p))
    if found is not None and found.state not in AT_REST:
        problems.append(
            Problem(
                f"zone {p.zone} is {found.state} here although its group does not run here", ending(p.zone, found.state)
            )
        )
    return problems
