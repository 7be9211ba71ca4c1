"""What a zone needs of a host beside its pool, as told by the one where it runs: its release, and paths of the host."""

import os
from typing import Iterator, Mapping, Optional, Sequence

from sundog.kinds import Problem, accept
from sundog.resource.parts import holding, zonefile, zoneparent
from sundog.resource.parts.zoneattach import has_files
from sundog.solaris import release
from sundog.solaris.host import Host
from sundog.solaris.net import dladm, ipadm
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage.pooldisks import is_below
from sundog.solaris.zone.brands import brand
from sundog.solaris.zone.zones import Zone

ANY = "-"  # release: its packages are its own
LOCAL = ("ufs", "tmpfs", "dev", "devfs")
MOST = 8  # paths; all of it goes into the ledger


def told(host: Host, found: Zone, text: str) -> str:
    """In one line, the release first. Raises CommandFailed."""
    rules = brand(found.brand)
    version = release.release(host.run) if rules.packaged else ANY
    # The zone itself is there only by mistake, or where each host has a copy of its own.
    places = [*([found.path] if rules.files else []), *zonefile.places(text)]
    has_own_parent = zoneparent.is_checked_by(found.brand) and zoneparent.is_hosts_own(host, found.path)
    parent = [zoneparent.parent(found.path)] if has_own_parent else []
    needs = dict.fromkeys([*parent, *own(host, places), *own_datasets(host, zonefile.datasets(text))])
    return " ".join([version, *list(needs)[:MOST]])


def own(host: Host, places: Sequence[str]) -> list[str]:
    """Those that are the host's own. Raises CommandFailed.

    Not those on another pool than its root's, which may move as well, on a server, or on what a resource mounts.
    """
    if not places:
        return []
    mounts = mnttab.mounts(host.run)

    def over(place: str) -> tuple[str, str, str]:
        """Place, kind and pool of the file system that has it."""
        found = [one for one in mounts if one.place == "/" or is_below(place, one.place)]
        top = max(reversed(found), key=lambda one: len(one.place), default=mnttab.Mount("", "/", ""))
        return top.place, top.kind, top.source.partition("/")[0] if top.kind == "zfs" else ""

    local = [place for place in places if over(place)[1:] == over("/")[1:] or over(place)[1] in LOCAL]
    moving = holding.given(host, "mountpoint") if any(over(place)[0] != "/" for place in local) else ()
    return [place for place in local if over(place)[0] not in moving]


def own_datasets(host: Host, names: Sequence[str]) -> list[str]:
    """Those of the pool that the host itself is on, which no group takes along."""
    root = (
        next((one.source for one in mnttab.mounts(host.run) if one.place == "/" and one.kind == "zfs"), "")
        if names
        else ""
    )
    return [name for name in names if root and name.partition("/")[0] == root.partition("/")[0]]


def problems(host: Host, name: str, known: Mapping[str, str], text: str) -> Iterator[Problem]:
    """What of it this host has not, as far as the zone's file still names it. Raises CommandFailed."""
    wanted, _, rest = known.get(thing(name), "").partition(" ")
    if wanted not in ("", ANY):
        here = release.release(host.run)
        if release.is_later(wanted, here):
            yield Problem(
                f"zone {name} has the packages of {wanted}, and this host is older: {here}",
                f"update this host, as a zone does not go back; to have it tried all the same: {accept()}",
            )
    named = zonefile.places(text)
    datasets = zonefile.datasets(text)
    zonepath = zonefile.zonepath(name, text)
    for place in rest.split():
        if place == zonepath and not has_files(place):
            yield Problem(
                f"zone {name} is at {place}, on the disks of the host where it runs, and cannot come here",
                f"move it to the group's pool, and correct its file: zoneadm -z {name} move PATH",
            )
        elif place in named and not os.path.exists(place) or place in datasets and not zfs.exists(host.run, place):
            yield Problem(
                f"zone {name} uses {place}, which this host has not",
                "make it here as well, or keep it on the group's pool",
            )
    yield from lacking_links(host, name, [one for one in zonefile.links(text) if link(one) not in known])
    yield from links_in_use(host, name, [one for one in zonefile.borrowed_links(text) if link(one) not in known])


def parent_problem(host: Host, name: str, known: Mapping[str, str], text: str) -> Optional[Problem]:
    """Would the attach refuse the parent of the zonepath here? Raises CommandFailed.

    A standby cannot see what the pool will mount. So it checks if the owner has reported the parent as its own, if the
    pool is imported here, or if the parent is the root directory.
    """
    zonepath = zonefile.zonepath(name, text)
    if not zonepath.startswith("/"):
        return None
    parent = zoneparent.parent(zonepath)
    if parent != "/" and parent not in known.get(thing(name), "").split() and not has_files(zonepath):
        return None
    # A file that names no brand gets the host's default.
    brand_name = zonefile.settings(text).get("brand") or ("solaris" if release.is_solaris(host.run) else "ipkg")
    return zoneparent.check(host, name, zonepath) if zoneparent.is_checked_by(brand_name) else None


def lacking_links(host: Host, name: str, wanted: Sequence[str]) -> Iterator[Problem]:
    """Of those that no resource makes. One of an IPMP group is an interface alone. Raises CommandFailed."""
    there = {*dladm.links(host.run), *ipadm.interfaces(host.run)} if wanted else set()
    for one in wanted:
        if one not in there:
            yield Problem(
                f"zone {name} has its network on {one}, which this host has not",
                f"dladm show-link names its links; if it is a VNIC: dladm create-vnic -l LINK {one}",
            )


def links_in_use(host: Host, name: str, borrowed: Sequence[str]) -> Iterator[Problem]:
    """A zone does not boot with a link on which the host has an IP interface (vplat.c). Raises CommandFailed."""
    interfaces = ipadm.interfaces(host.run) if borrowed else {}
    for one in borrowed:
        if interfaces.get(one, "disabled") != "disabled":
            yield Problem(
                f"zone {name} needs link {one} for itself, and this host has an IP interface on it",
                f"give the zone a VNIC over {one}; or, if the host does not need it: ipadm delete-ip {one}",
            )


def thing(name: str) -> str:
    """The zone among what is known of a group."""
    return f"zone {name}"


def link(name: str) -> str:
    """A link among what a group brings."""
    return f"link {name}"
