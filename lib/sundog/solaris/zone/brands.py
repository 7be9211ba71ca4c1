"""What each brand of zone asks for when it moves between hosts, in one table.

Sources: omniosorg/pkg5, src/brand; illumos-gate, zoneadmd.c and lib/brand; Oracle's manuals of 11.4, as its own cluster
attaches zones (Updating Solaris Branded Failover Zones). docs/reference/resources.md tells what of it was tried where.
"""

from typing import NamedTuple

Words = tuple[str, ...]

_PLAIN: Words = ()
_UPDATED: Words = ("-u",)
#: Else each host would go on with a clone of its own, and with old data when the zone comes back to it.
_LAST: Words = ("-x", "attach-last-booted-zbe")
_SAME: Words = (*_LAST, "-x", "deny-zbe-clone")
_NO_SMF = (
    "whether its services run is not seen from the host",
    "give the group a monitor that asks them, as one of type tcp",
)


class Brand(NamedTuple):
    attach: tuple[Words, ...] = (_PLAIN, _UPDATED)  # options, one after the other until the brand takes them
    force: Words = ()  # instead, after a crash: the last owner cannot write any more
    stale: str = ""  # below its root: removed before an attach, as a detach does
    let_go: Words = ("-F", "configured")  # `zoneadm mark` of a zone that is not detached
    roots: bool = False  # a file system for each boot environment (zoneroot.py)
    files: bool = True  # it is installed at its zonepath
    packaged: bool = False  # its packages must be the host's, or older ones
    refreshes: bool = False  # each attach fetches the catalogs of the host's publishers
    stop_s: float = 120.0  # to shut down; the host's own limit is 100 s
    machine: str = ""  # the process that a halt would wait for, for half an hour
    smf: bool = True  # its services are seen from the global zone
    ipadm: bool = True  # it tells of its addresses by zlogin ZONE ipadm
    cannot: tuple[tuple[str, str], ...] = ()  # what `sundog check` says, and what to do


BRANDS: dict[str, Brand] = {
    "solaris": Brand((_SAME, (*_UPDATED, *_SAME), _LAST, (*_UPDATED, *_LAST)), let_go=("unavailable",), packaged=True),
    "solaris-kz": Brand(
        (_PLAIN,),
        force=("-x", "force-takeover"),
        let_go=("unavailable",),
        files=False,
        smf=False,
        ipadm=False,
        cannot=(_NO_SMF,),
    ),
    "solaris10": Brand(let_go=("unavailable",), ipadm=False),
    "ipkg": Brand(stale="var/pkg/linked", roots=True, packaged=True, refreshes=True),
    "lipkg": Brand(stale="var/pkg/linked", roots=True, packaged=True, refreshes=True),
    "sparse": Brand(roots=True, packaged=True, refreshes=True),
    "pkgsrc": Brand(roots=True, packaged=True, refreshes=True),
    "illumos": Brand((_PLAIN,)),
    "lx": Brand((_PLAIN,), smf=False, ipadm=False, cannot=(_NO_SMF,)),
    "bhyve": Brand((_PLAIN,), stop_s=420.0, machine="bhyve", smf=False, ipadm=False, cannot=(_NO_SMF,)),
    "kvm": Brand((_PLAIN,), stop_s=180.0, smf=False, ipadm=False, cannot=(_NO_SMF,)),
}
#: Of a brand that is not in the table: as all were treated at first.
OTHER = Brand(roots=True, refreshes=True)


def brand(name: str) -> Brand:
    return BRANDS.get(name, OTHER)
