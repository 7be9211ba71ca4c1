"""The table of what each zone brand requires when a zone moves between hosts.

Sources: omniosorg/pkg5, src/brand; illumos-gate, zoneadmd.c and lib/brand; and Oracle's manuals for 11.4, which show
how Solaris Cluster attaches zones (Updating Solaris Branded Failover Zones). docs/reference/resources.md states which
brands were tested where.
"""

from typing import NamedTuple

Words = tuple[str, ...]

_PLAIN: Words = ()
_UPDATED: Words = ("-u",)
#: Without this, each host would continue with its own clone, and with old data when the zone returns to that host.
_LAST: Words = ("-x", "attach-last-booted-zbe")
_SAME: Words = (*_LAST, "-x", "deny-zbe-clone")
_NO_SMF = (
    "the state of its services is not visible from the host",
    "add a monitor that checks them to the group, such as one of type tcp",
)


class Brand(NamedTuple):
    """How the zones of one brand are attached, stopped and checked."""

    attach: tuple[Words, ...] = (_PLAIN, _UPDATED)  # sets of options, tried in order until one succeeds
    force: Words = ()  # used instead after a crash, when the last owner can no longer write
    stale: str = ""  # a path below the zone's root that is removed before an attach, as a detach does
    let_go: Words = ("-F", "configured")  # arguments of `zoneadm mark` for a zone that is not detached
    roots: bool = False  # one root file system for each boot environment (solaris/zone/zoneroot.py)
    files: bool = True  # the zone is installed at its zonepath
    packaged: bool = False  # the zone's packages must not be newer than the host's
    refreshes: bool = False  # each attach fetches the catalogs of the host's publishers
    stop_s: float = 120.0  # time allowed for a shutdown; the host's own limit is 100 s
    machine: str = ""  # the process for which a halt would wait half an hour
    smf: bool = True  # the zone's services are visible from the global zone
    ipadm: bool = True  # `zlogin ZONE ipadm` reports the zone's addresses
    cannot: tuple[tuple[str, str], ...] = ()  # warnings of `sundog check`, each with its remedy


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
#: The settings for a brand that is not in the table.
OTHER = Brand(roots=True, refreshes=True)


def brand(name: str) -> Brand:
    return BRANDS.get(name, OTHER)
