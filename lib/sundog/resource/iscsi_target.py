"""iscsi-target: volumes of the group's pool, served to iSCSI initiators by COMSTAR. After the pool, before the address.

The GUID by which an initiator knows a disk is kept in the volume: import-lu brings it along, so the disk is the same
from each host. Who sees what is in each host's own configuration, and so it is laid down anew at each start.
"""

import re
import time
from typing import Annotated, Mapping, NamedTuple, Optional, Sequence

from sundog.config.fields import Field, Fmri, Word, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State, accept
from sundog.resource import service
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed, Done
from sundog.solaris.storage import units, zfs
from sundog.solaris.storage.units import ITADM, STMFADM, change

TITLE = "iSCSI target"
EXAMPLE = "{type: iscsi-target, target: 'iqn.2026-01.com.example:shop', volumes: [shopweb/disk1]}"
METHODS_S = (300, 300)
STARTING = "is being served"
STOPPING = "is being withdrawn"

SERVICES = ("svc:/system/stmf:default", "svc:/network/iscsi/target:default")
THERE = "already exists"
CONFIGURED = "already configured"
NONE = "not found"
PAUSES_S = (0.1, 0.2, 0.5, 1.0, *[2.0] * 20)


class OtherUnit(SundogError):
    """The volume has another GUID than the group's initiators know."""


class IscsiName(Field):
    """The name of an initiator or a target (RFC 7143, 4.2.7). It is spelt as COMSTAR lists it."""

    kind = "the name of an iSCSI node"
    example = "iqn.2026-01.com.example:shop"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("eui."):
            return "" if re.fullmatch("[0-9A-F]{16}", text[4:]) else "it has not 16 hexadecimal digits, in capitals"
        if not text.startswith("iqn.") or text != text.lower():
            return "it does not begin with 'iqn.', or has a capital"
        return strangers(text, ".-:") or ("it is longer than 223 characters" if len(text) > 223 else "")


class TargetName(IscsiName):
    """One that the group has for itself."""

    exclusive = "iSCSI target"
    before_address = True

    @property
    def refusal(self) -> str:
        """libiscsit.c, validate_iscsi_name. stmfadm takes the name of an initiator without a date."""
        if self.startswith("eui.") or re.match(r"iqn\.[0-9]{4}-(0[0-9]|1[0-2])\.", self):
            return ""
        return "it does not begin with 'iqn.YYYY-MM.', a year and a month"


class Volume(Field):
    """A volume of a pool (zfs create -V)."""

    kind = "the name of a volume"
    example = "shopweb/disk1"
    exclusive = "volume"

    @classmethod
    def objection(cls, text: str) -> str:
        return "it is not POOL/NAME" if "/" not in text or "" in text.split("/") else strangers(text, "/_-.:")

    @property
    def file(self) -> str:
        return units.VOLUMES[0] + self

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        return (("pool", self.partition("/")[0]),)


class Sync(Word):
    """The property sync of a volume."""

    allowed = ("always", "standard")


class Params(NamedTuple):
    target: Annotated[TargetName, "its name, the same on each host"]
    volumes: Annotated[tuple[Volume, ...], "what it serves, as logical units 0, 1, …"]
    initiators: Annotated[Optional[tuple[IscsiName, ...]], "who sees them", "every initiator"] = None
    sync: Annotated[
        Optional[Sync], "`always`: a write is on disk before it is confirmed; `standard`: it may be cached", "`always`"
    ] = None


class View(NamedTuple):
    """Who sees a unit, through which targets, under which number; as list-view spells it."""

    hosts: str
    targets: str
    number: str


def thing(volume: str) -> str:
    """A volume among what is known of a group."""
    return f"volume {volume}"


def patient(host: Host) -> Host:
    """The same host, where a refusal that passes is waited out: targets start and stop at the same time."""

    def run(argv: Sequence[str], *, timeout_s: float) -> Done:
        for pause_s in PAUSES_S:
            done = host.run(argv, timeout_s=timeout_s)
            if not any(words in done.err for words in units.PASSING):
                return done
            time.sleep(pause_s)
        return host.run(argv, timeout_s=timeout_s)

    return Host(run)


def start(host: Host, p: Params, permit: Permit) -> None:
    """Raises OtherUnit, ConfigProblem, CommandFailed."""
    for one in SERVICES:
        service.start(host, service.Params(Fmri(one)), permit)
    host = patient(host)
    # Online is not enough: as COMSTAR starts it takes up what a crash has left, as that was then.
    online = probe(host, p).condition is Condition.ONLINE
    wrong = in_other_groups(host, p)
    if wrong:
        raise ConfigProblem(wrong[0].what, wrong[0].remedy)
    for volume in set(p.volumes) - set(units.served(host.run)):
        bring(host, volume)
    served = units.served(host.run)
    for volume in p.volumes:
        wanted = permit.known.get(thing(volume), "")
        if wanted and served.get(volume) != wanted:
            raise OtherUnit(
                f"{volume} has the GUID {served.get(volume)}, and the group's initiators know {wanted}",
                f"if it was replaced on purpose: {accept()}",
            )
    set_sync(host, p)
    hide_others(host, p, [served[volume] for volume in p.volumes])
    if online and all(
        set(views(host, served[volume]).values()) == wanted_views(p, number) for number, volume in enumerate(p.volumes)
    ):
        return
    change(host.run, ITADM, "create-target", "-n", p.target, fine=CONFIGURED)
    # A target joins a group only while it is offline, and without a group it would serve what others are to serve.
    if units.targets(host.run).get(p.target) != "Offline":
        change(host.run, STMFADM, "offline-target", p.target)
    change(host.run, STMFADM, "create-tg", p.target, fine=THERE)
    change(host.run, STMFADM, "add-tg-member", "-g", p.target, p.target, fine=THERE)
    for one in p.initiators or ():
        change(host.run, STMFADM, "create-hg", one, fine=THERE)
        change(host.run, STMFADM, "add-hg-member", "-g", one, one, fine=THERE)
    for number, volume in enumerate(p.volumes):
        show(host, p, served[volume], number)
    change(host.run, STMFADM, "online-target", p.target)


def in_other_groups(host: Host, p: Params) -> list[Problem]:
    """A name is in one group only. To add it to a second one "already exists" too, and its views show nothing."""
    return [
        Problem(
            f"{name} is in COMSTAR's group {group} on this host, and needs one of its own",
            f"stmfadm remove-{kind}-member -g {group} {name}",
        )
        for kind, names in (("tg", (p.target,)), ("hg", p.initiators))
        if names
        for name, group in units.groups(host.run, kind).items()
        if name in names and group != name
    ]


def bring(host: Host, volume: Volume) -> None:
    try:
        change(host.run, STMFADM, "import-lu", volume.file)
    except CommandFailed as failed:
        failed.remedy = (
            f"have the resource need its pool's; if it never was a logical unit: stmfadm create-lu {volume.file}"
        )
        raise


def set_sync(host: Host, p: Params) -> None:
    """An initiator outlives the host that has cached its writes, and does not send them again.

    The unit's own switch (wcd) would not do: initiators turn the cache on again.
    """
    wanted = p.sync or "always"
    for volume in p.volumes:
        if host.run([zfs.ZFS, "get", "-H", "-o", "value", "sync", volume], timeout_s=zfs.LOOK_S).out.strip() != wanted:
            change(host.run, zfs.ZFS, "set", f"sync={wanted}", volume)


def views(host: Host, unit: str) -> dict[str, View]:
    """By the number of their entry. For a unit without any the command fails."""
    listed = host.run([STMFADM, "list-view", "-l", unit], timeout_s=units.LOOK_S).out
    found = re.findall(r"View Entry: *(\d+)\s+Host group *: (.*)\s+Target group *: (.*)\s+LUN *: (.*)", listed, re.I)
    return {entry: View(*view) for entry, *view in found}


def wanted_views(p: Params, number: int) -> set[View]:
    return {View(one, p.target, str(number)) for one in (("All",) if p.initiators is None else p.initiators)}


def hide_others(host: Host, p: Params, own: Sequence[str]) -> None:
    """The view of a unit that the target had before a crash outlives the unit, and keeps its number taken."""
    for unit in re.findall(r"LU Name: (\w+)", change(host.run, STMFADM, "list-lu").out):
        for entry, view in ({} if unit in own else views(host, unit)).items():
            if view.targets == p.target:
                change(host.run, STMFADM, "remove-view", "-l", unit, entry)


def show(host: Host, p: Params, unit: str, number: int) -> None:
    """Let those see it who may, and nobody besides: what a crash has left says who might once."""
    if host.run([STMFADM, "list-view", "-l", unit], timeout_s=units.LOOK_S).ok:
        change(host.run, STMFADM, "remove-view", "-l", unit, "-a")
    for one in ("",) if p.initiators is None else p.initiators:
        change(host.run, STMFADM, "add-view", "-n", str(number), "-t", p.target, *(["-h", one] if one else []), unit)


def stop(host: Host, p: Params) -> None:
    """Withdraw the target, then its volumes, so that the pool can be exported. Raises CommandFailed."""
    # Also where the service is disabled, as in a shutdown: its units are offline then, and hold their pool.
    if SERVICES[0] not in smf.states(host.run, SERVICES[0]):
        return
    host = patient(host)
    if p.target in units.targets(host.run):
        change(host.run, STMFADM, "offline-target", p.target, fine=NONE)
        change(host.run, ITADM, "delete-target", "-f", p.target, fine=NONE)
    served = units.served(host.run)
    for volume in p.volumes:
        if volume in served:
            change(host.run, STMFADM, "delete-lu", served[volume], fine=NONE)


def runs(host: Host) -> bool:
    """Does COMSTAR? Where it does not, nothing is served."""
    seen = smf.states(host.run, SERVICES[0]).get(SERVICES[0])
    return seen is not None and seen.state in service.RUNNING


def probe(host: Host, p: Params) -> State:
    """As COMSTAR says, by two commands for all targets of the host."""
    state = units.targets(host.run).get(p.target, "")
    if not state:
        return State(Condition.OFFLINE, f"there is no target {p.target} on this host")
    served = units.served(host.run, online=True)
    lacking = [volume for volume in p.volumes if volume not in served]
    if state != "Online" or lacking:
        return State(Condition.FAILED, f"{lacking[0]} is not served" if lacking else f"{p.target} is {state.lower()}")
    return State(Condition.ONLINE, f"{p.target} is online")


def known(host: Host, p: Params) -> dict[str, str]:
    """The GUIDs by which initiators know the volumes."""
    served = units.served(host.run)
    return {thing(volume): served[volume] for volume in p.volumes if volume in served}


def came_up(host: Host, p: Params) -> bool:
    """A crash leaves the target in the host's configuration, without its volumes: it answers, and has nothing."""
    if runs(host) and p.target in units.targets(host.run):
        change(host.run, ITADM, "delete-target", "-f", p.target, fine=NONE)
    return False


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Is one of its volumes served here? A target without volumes is what a crash leaves, and serves nothing."""
    served = units.served(host.run) if runs(host) else {}
    volume = next((one for one in p.volumes if one in served), None)
    if volume is None:
        return None
    return Activity(f"volume {volume} is served by COMSTAR", f"stmfadm delete-lu {served[volume]}", adoptable=True)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Has this host COMSTAR, with its iSCSI part, and are the names free?"""
    there = smf.states(host.run, *SERVICES)
    lacking = [
        Problem(f"this host has no {one}", "pkg install storage-server, or network/iscsi/target")
        for one in SERVICES
        if one not in there
    ]
    return lacking or (in_other_groups(host, p) if runs(host) else [])


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    return preflight(host, p, known)


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises ConfigProblem."""
    for volume in p.volumes:
        if not zfs.exists(host.run, volume):
            raise ConfigProblem(
                f"this host has no volume {volume}",
                f"correct its name, or: zfs create -V SIZE {volume}; stmfadm create-lu {volume.file}",
            )
