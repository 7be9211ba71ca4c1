"""zpool: a ZFS pool that moves between hosts. Imported by permit, forced only if the permit says so.

It is known by its GUID from its first good import on (Permit.known), so another pool of its name is never taken for it.
A pool with a mirror is not imported from stale devices alone (parts/poolcheck.py).
"""

import contextlib
import time
from typing import TYPE_CHECKING, Annotated, Mapping, NamedTuple, Optional, Sequence

from sundog.config.fields import PoolName
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import RESET, Activity, Condition, Permit, Problem, State, accept
from sundog.resource.parts import mounts, poolmounts, restored
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import pooldisks, zfs, zpool

if TYPE_CHECKING:
    from sundog.resource.parts.poolcheck import PoolCheck

TITLE = "ZFS pool"
EXAMPLE = "{type: zpool, pool: shopweb}"
METHODS_S = (1800, 1800)
STARTING = "is being imported"
STOPPING = "is being exported"
CARRIES = CLUSTER_WIDE = True

#: An import may wait for the activity check of multihost (25 s a pool and more) and mount a thousand file systems.
IMPORT_S = 1700.0
#: As long as a stop may take (daemon/groups/doing.py), less what it takes to say why: shares and mounts go one by one.
STOP_S = 580.0
BUSY_PAUSES_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0, 2.0)
WORKING = zpool.WORKING
#: Oracle's advice: below 90 %, up to 95 % where data is mostly added (Storage Pool Practices for Performance, 11.4).
FULL = (98, 95, 90)
DD = "/usr/bin/dd"
READ_S = 5.0
READ_MOST = 4  # of a pool's disks are read when ZFS does not answer


class Params(NamedTuple):
    pool: Annotated[PoolName, "the pool, on disks that all nodes of the group see"]


def thing(p: Params) -> str:
    """The pool's name among what is known of a group."""
    return f"pool {p.pool}"


def device_check(host: Host, p: Params, known: Mapping[str, str]) -> Optional["PoolCheck"]:
    """None unless the ledger records the pool's current devices (core/ledger/devices.py)."""
    if f"current {thing(p)}" not in known:
        return None
    from sundog.resource.parts.poolcheck import PoolCheck  # here: a pool without redundancy starts sooner without it

    return PoolCheck(host.run, p.pool, known)


def start(host: Host, p: Params, permit: Permit) -> None:
    """Import the pool, and verify that its file systems are mounted: the exit status of the import does not tell.

    Raises PoolInUse, PoolNotFound, PoolForeign, PoolSuspended, PoolStale, PoolDiverged, PlaceTaken, CommandFailed.
    """
    permit = restored.checked_permit(host, p.pool, permit)
    guid = permit.known.get(thing(p), "")
    here = zpool.pools(host.run).get(p.pool)
    if here is None:
        brought(host, p, permit, guid)
    elif guid and here.guid not in ("", guid):
        raise foreign(p, here.guid, guid)
    else:
        refuse_broken(p.pool, "SUSPENDED" if is_suspended(host, p, zpool.trouble(host.run)) else here.health)
        # An import that was cut short, or could not mount everything, left the pool here; or who created it did.
        zpool.uncache_pool(host.run, p.pool)
    check = device_check(host, p, permit.known)
    if check is not None:
        check.verify_imported()
    unlocked(host, p)
    mount_all(host, p)


def unlocked(host: Host, p: Params) -> bool:
    """Load the keys that its import has not; is there more to mount for that?"""
    if not zpool.encrypts(host.run, p.pool):
        return False
    from sundog.resource.parts import poolkeys  # here: most pools have none

    return poolkeys.load(host, p.pool)


def mount_all(host: Host, p: Params) -> None:
    """And share it: a share that is wrong keeps nobody from the data."""
    poolmounts.forget(p.pool)
    mounted = mounts.complete(host.run, p.pool)
    try:
        wanted = zfs.wanted_shares(host.run, p.pool)
        poolmounts.record(p.pool, poolmounts.Expected(mounted, wanted))
        wrong = zfs.share_missing(host.run, wanted)
    except SundogError as error:
        wrong = [str(error)]
    for text in wrong:
        log(f"sundog: pool {p.pool} is mounted, and not all of it shared: {text}")


def brought(host: Host, p: Params, permit: Permit, guid: str) -> None:
    """Import the pool, from the disks where this host has seen it last if they still have it."""
    own = pooldisks.folder(guid)
    check = device_check(host, p, permit.known)
    pooldisks.forget(p.pool)
    if own and (check is None or check.is_complete_in(own)):
        try:
            zpool.import_pool(host.run, p.pool, force=permit.force, timeout_s=IMPORT_S, guid=guid, folder=own)
            pooldisks.imported(guid)
            return
        except zpool.PoolNotFound:
            pass
        except CommandFailed as failed:
            if failed.done.timed_out:
                raise
    try:
        if check is None:
            zpool.import_pool(host.run, p.pool, force=permit.force, timeout_s=IMPORT_S, guid=guid)
        else:
            check.import_pool(permit.force, IMPORT_S)
    except zpool.PoolNotFound:
        other = next((one for one in zpool.found(host.run) if one.name == p.pool), None) if guid else None
        if other is None:
            raise
        raise foreign(p, other.guid, guid) from None


def foreign(p: Params, guid: str, wanted: str) -> zpool.PoolForeign:
    return zpool.PoolForeign(
        f"the pool {p.pool} that this host sees is another one: its GUID is {guid}, the group's is {wanted}",
        f"connect the disks of the right one; if it was replaced on purpose: {accept()}",
    )


def came_up(host: Host, p: Params) -> bool:
    """Is the pool imported where no start has been? The host's kernel has done that at boot; not again at the next."""
    if zpool.health(host.run, p.pool) is None:
        return False
    with contextlib.suppress(SundogError):  # an export takes it out of the cache file as well
        zpool.uncache_pool(host.run, p.pool)
    return True


def refuse_broken(pool: str, health: str) -> None:
    if health not in WORKING:
        raise zpool.PoolSuspended(
            f"pool {pool} is {health} on this host",
            f"zpool status {pool}; a suspended pool needs a reboot of this host",
        )


def is_suspended(host: Host, p: Params, trouble: zpool.Trouble) -> bool:
    """During a resilver `zpool status` hides a suspension: then the kernel is asked, or else the disks are read."""
    if p.pool in trouble.suspended:
        return True
    if p.pool not in trouble.resilvering:
        return False
    refuses = zpool.refuses_io(host.run, p.pool)
    return second_look(host, p).condition is Condition.FAILED if refuses is None else refuses


def stop(host: Host, p: Params) -> None:
    """Export the pool; success if it is not imported. Raises PoolBusy, which names who holds it, PoolSuspended."""
    health = zpool.health(host.run, p.pool)
    if health is None:
        return
    if is_suspended(host, p, zpool.trouble(host.run)) or health == "SUSPENDED":
        refuse_broken(p.pool, "SUSPENDED")
    until = time.monotonic() + STOP_S
    for pause_s in (*BUSY_PAUSES_S, None):
        try:
            zpool.export_pool(host.run, p.pool, timeout_s=until - time.monotonic())
            return
        except zpool.PoolBusy as busy:
            if pause_s is None:
                busy.what += held_by(host, p)
                raise
        # Processes that were told to end a moment ago may not be gone yet.
        time.sleep(pause_s)


def held_by(host: Host, p: Params) -> str:
    """Who holds the pool, as the end of an error's sentence; "" if that is nobody."""
    try:
        named = holders(host, p, everybody=True)
    except SundogError as error:
        # Busy is what the operator must know first.
        return f" (by whom could not be found out: {error.what})"
    return f" ({', '.join(named)})" if named else ""


def probe(host: Host, p: Params) -> State:
    """Its health, mounts and shares. Four commands for all pools of the host; none touches a disk of a healthy pool."""
    here = zpool.pools(host.run).get(p.pool)
    if here is None:
        return State(Condition.OFFLINE, f"pool {p.pool} is not imported")
    trouble = zpool.trouble(host.run)
    health = "SUSPENDED" if is_suspended(host, p, trouble) else here.health
    if health not in WORKING:
        # Not even an export works then: it waits for a write that never ends.
        return State(Condition.FAILED, f"pool {p.pool} is {health} on this host", RESET)
    found = poolmounts.check(host.run, p.pool)
    if found.failure:
        return State(Condition.FAILED, found.failure)
    warnings = (found.warning, warning(host, p, health, bool(trouble.suspended)))
    return State(Condition.ONLINE, health, warning="; ".join(filter(None, warnings)))


def warning(host: Host, p: Params, health: str, others_hang: bool) -> str:
    """In steps, so that a pool that fills up is told of three times and not with each percent."""
    percent = 0
    if not others_hang:  # `zfs get` goes through all pools, and would wait for them
        with contextlib.suppress(SundogError):
            percent = zfs.filled(host.run).get(p.pool, 0)
    level = next((level for level in FULL if percent >= level), 0)
    if level:
        return f"pool {p.pool} is {f'more than {level} % ' if percent < 100 else ''}full: free space, or add a disk"
    return f"pool {p.pool} is DEGRADED, not all its disks work: zpool status {p.pool}" if health == "DEGRADED" else ""


def lost(host: Host, p: Params) -> str:
    """Why only a reset of this host ends it; "" if it can be stopped. Raises SundogError."""
    try:
        state = probe(host, p)
    except SundogError:
        state = second_look(host, p)
    return state.detail if state.condition is Condition.FAILED and state.cure == RESET else ""


def second_look(host: Host, p: Params) -> State:
    """Past ZFS, which does not answer as long as one pool of the host hangs in an export: are the disks there?"""
    disks: Sequence[str] = pooldisks.raw(p.pool)
    step = max(1, len(disks) // READ_MOST)
    asked = disks[::step][:READ_MOST]
    if not asked:
        return State(Condition.UNKNOWN, f"it is not known on which disks pool {p.pool} is")
    lost = [
        disk
        for disk in asked
        if not host.run([DD, f"if={disk}", "of=/dev/null", "bs=8k", "count=1"], timeout_s=READ_S).ok
    ]
    if 2 * len(lost) > len(asked):
        return State(Condition.FAILED, f"pool {p.pool}: this host cannot read {', '.join(lost)}", RESET)
    return State(Condition.ONLINE, "zpool does not answer, and the disks can be read")


def known(host: Host, p: Params) -> dict[str, str]:
    """The GUID of the pool, if it is imported here. Notes where its disks are and where it is mounted, for later."""
    from sundog.resource.parts import poolkeys

    here = zpool.pools(host.run).get(p.pool)
    if here is None or not here.guid or here.health not in WORKING:
        return {}
    pooldisks.note_imported(host.run, p.pool, here.guid)
    if pooldisks.mounts_are_old(here.guid):
        pooldisks.note_mounts(here.guid, [one.mountpoint for one in zfs.file_systems(host.run, p.pool) if one.wanted])
    return {thing(p): here.guid, **poolkeys.told(host, p.pool)}


def is_other(host: Host, p: Params, known: Mapping[str, str]) -> bool:
    """Has it another GUID than it was known by? The probe has asked the same command."""
    here = zpool.pools(host.run).get(p.pool)
    return here is not None and here.guid not in ("", known.get(thing(p), here.guid))


def holders(host: Host, p: Params, everybody: bool = False) -> list[str]:
    """Who uses the pool's file systems, and what is mounted in them; `everybody`: the cluster's own, too."""
    from sundog.resource.parts import holding

    places = holding.of_pool(host, p.pool)
    return [
        *holding.processes(host, places, everybody),
        *holding.mounts(host, places, p.pool, everybody),
        *holding.volumes(host, p.pool, everybody),
    ]


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is the group's pool imported here, under any name? Another pool with its name does not count."""
    guid = known.get(thing(p), "")
    for name, here in zpool.pools(host.run).items():
        if here.guid == guid if guid and here.guid else name == p.pool:
            try:
                unusual = how_imported(host, p, name, here.health, known)
            except SundogError:
                unusual = ["and cannot be checked"]
            return Activity(
                " ".join([f"pool {p.pool} is imported", *unusual]),
                f"zpool export {name}",
                adoptable=not unusual,
                writes=f"with {zpool.READ_ONLY}" not in unusual,
            )
    return None


def how_imported(host: Host, p: Params, name: str, health: str, known: Mapping[str, str]) -> list[str]:
    """What keeps a start from adopting the pool that is imported as `name`. Raises SundogError."""
    renamed = [f"as {name}"] if name != p.pool else []
    if health not in WORKING:
        return [*renamed, f"and {health}"]
    unusual = [*renamed, *(f"with {option}" for option in zpool.import_options(host.run, name))]
    check = None if unusual else device_check(host, p, known)
    return ["from stale devices alone"] if check is not None and check.judge_imported().stale else unusual


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Is the group's own pool to be seen from here, and would this host be known by its own hostid?"""
    from sundog.resource.parts import poolkeys

    problems = [*poolkeys.problems(p.pool, known)]
    if int(host.hostid(), 16) == 0:
        problems.append(
            Problem(
                "this host has no hostid, by which a pool knows its owner",
                "svcadm restart svc:/system/hostid, then reboot",
            )
        )
    if zpool.health(host.run, p.pool) is not None:
        return [
            *problems,
            Problem(
                f"pool {p.pool} is imported here although its group does not run here",
                f"zpool export {p.pool}; but if another host has it too, both write to it: end this "
                "one at once, by 'uadmin 5 1'",
            ),
        ]
    check = device_check(host, p, known)
    try:
        if check is not None and check.select().has_outsiders:
            # A listing would show the pool as a former device remembers it.
            return [*problems, *taken(host, p, known.get(thing(p), ""))]
    except ConfigProblem as refused:
        return [*problems, Problem(refused.what, refused.remedy)]
    try:
        listed = zpool.found(host.run)
    except CommandFailed as failed:
        # With multihost=on a listing takes 25 s for each pool that is imported elsewhere.
        if failed.done.timed_out:
            return problems
        raise
    problems += restored.problems(p.pool, listed, known)
    return [*problems, *unseen(p, listed, known.get(thing(p), "")), *taken(host, p, known.get(thing(p), ""))]


def unseen(p: Params, listed: Sequence[zpool.Importable], guid: str) -> list[Problem]:
    """What is wrong with the pool as `zpool import` lists it. Notes its disks."""
    named = [one for one in listed if one.name == p.pool]
    mine = [one for one in listed if one.guid == guid] if guid else named
    if not mine and named:
        other = foreign(p, named[0].guid, guid)
        return [Problem(other.what, other.remedy)]
    if not mine:
        return [
            Problem(
                f"pool {p.pool} is on no device that this host sees",
                "compare 'zpool import' and 'format' here with a host that sees it",
            )
        ]
    if len(mine) > 1:
        return [
            Problem(
                f"this host sees {len(mine)} pools {p.pool}, and which is the group's is not known yet: "
                + ", ".join(one.guid for one in mine),
                "give the others another name: zpool import ID NEWNAME && zpool export NEWNAME",
            )
        ]
    pooldisks.note(mine[0])
    for one in listed:
        spare = next((disk for disk in mine[0].spares if disk in one.spares and one is not mine[0]), None)
        if spare is not None:
            return [
                Problem(
                    f"disk {spare} is a spare of pool {p.pool} and of pool {one.name}: two hosts could use it "
                    "at once, and a pool that uses it cannot be exported",
                    f"zpool remove {p.pool} {spare}, where the pool is imported",
                )
            ]
    if mine[0].newer:
        return [
            Problem(
                f"pool {p.pool} has been upgraded, and the ZFS of this host is too old for it",
                "update this host; 'zpool import' names the features that it lacks",
            )
        ]
    if mine[0].state not in WORKING and not mine[0].elsewhere:
        return [
            Problem(
                f"pool {p.pool} would be {mine[0].state or 'unreadable'} here: {mine[0].status}",
                "zpool import tells which devices are missing",
            )
        ]
    return []


def taken(host: Host, p: Params, guid: str) -> list[Problem]:
    """Is something in the places where the pool was mounted on this host?"""
    problems = []
    for place in pooldisks.mounts(guid):
        try:
            mounts.refuse_taken(host.run, p.pool, place)
        except mounts.PlaceTaken as wrong:
            problems.append(Problem(wrong.what, wrong.remedy))
    return problems
