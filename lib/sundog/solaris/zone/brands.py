"""The table of what each zone brand requires when a zone moves between hosts.

Sources: omniosorg/pkg5, src/brand; illumos-gate, zoneadmd.c and lib/brand; and Oracle's manuals for 11.4, which show
how Solaris Cluster attaches zones (Updating Solaris Branded Failover Zones). docs/tested.md states which
brands were tested where.
"""

from typing import NamedTuple

from sundog.messages import msg

AttachOptions = tuple[str, ...]

_NO_OPTIONS: AttachOptions = ()
_UPDATE: AttachOptions = ("-u",)
#: Without this, each host would continue with its own clone, and with old data when the zone returns to that host.
_LAST_BOOTED: AttachOptions = ("-x", "attach-last-booted-zbe")
_LAST_BOOTED_NO_CLONE: AttachOptions = (*_LAST_BOOTED, "-x", "deny-zbe-clone")
_NO_SMF = (
    msg("the state of its services is not visible from the host"),
    msg("add a monitor that checks them to the group, such as one of type tcp"),
)


class Brand(NamedTuple):
    """How the zones of one brand are attached, stopped and checked."""

    attach: tuple[AttachOptions, ...] = (_NO_OPTIONS, _UPDATE)  # sets of options, tried in order until one succeeds
    force_options: AttachOptions = ()  # used instead after a crash, when the last owner can no longer write
    stale_path: str = ""  # a path below the zone's root that is removed before an attach
    mark_args: AttachOptions = ("-F", "configured")  # arguments of `zoneadm mark` for a zone that is not detached
    roots: bool = False  # one root file system for each boot environment (solaris/zone/root_datasets.py)
    files: bool = True  # the zone is installed at its zonepath
    packaged: bool = False  # the zone's packages must not be newer than the host's
    refreshes_catalogs: bool = False  # each attach fetches the catalogs of the host's publishers
    stop_timeout_s: float = 120.0  # time allowed for a shutdown; the host's own limit is 100 s
    vm_process: str = ""  # the process for which a halt would wait half an hour
    smf: bool = True  # the zone's services are visible from the global zone
    ipadm: bool = True  # `zlogin ZONE ipadm` reports the zone's addresses
    limitations: tuple[tuple[str, str], ...] = ()  # warnings of `sundog check`, each with its remedy
    moves_between_pools: bool = False  # `zoneadm move` copies the dataset at the zonepath to another pool


#: pkg keeps data about the host in these zones, by which it may refuse the next attach, even on the same host. Only the
#: detach of ipkg and lipkg removes that data.
_IPS_BRAND = Brand(stale_path="var/pkg/linked", roots=True, packaged=True, refreshes_catalogs=True)
BRANDS: dict[str, Brand] = {
    "solaris": Brand(
        (_LAST_BOOTED_NO_CLONE, (*_UPDATE, *_LAST_BOOTED_NO_CLONE), _LAST_BOOTED, (*_UPDATE, *_LAST_BOOTED)),
        mark_args=("unavailable",),
        packaged=True,
        moves_between_pools=True,
    ),
    "solaris-kz": Brand(
        (_NO_OPTIONS,),
        force_options=("-x", "force-takeover"),
        mark_args=("unavailable",),
        files=False,
        smf=False,
        ipadm=False,
        limitations=(_NO_SMF,),
    ),
    "solaris10": Brand(mark_args=("unavailable",), ipadm=False, moves_between_pools=True),
    "ipkg": _IPS_BRAND,
    "lipkg": _IPS_BRAND,
    "sparse": _IPS_BRAND,
    "pkgsrc": _IPS_BRAND,
    "illumos": Brand((_NO_OPTIONS,)),
    "lx": Brand((_NO_OPTIONS,), smf=False, ipadm=False, limitations=(_NO_SMF,)),
    "bhyve": Brand(
        (_NO_OPTIONS,), stop_timeout_s=420.0, vm_process="bhyve", smf=False, ipadm=False, limitations=(_NO_SMF,)
    ),
    "kvm": Brand((_NO_OPTIONS,), stop_timeout_s=180.0, smf=False, ipadm=False, limitations=(_NO_SMF,)),
    "emu": Brand(
        (_NO_OPTIONS,), stop_timeout_s=420.0, vm_process="qemu-system", smf=False, ipadm=False, limitations=(_NO_SMF,)
    ),
}
#: The settings for a brand that is not in the table.
DEFAULT_BRAND = Brand(roots=True, refreshes_catalogs=True)


def get_brand(name: str) -> Brand:
    return BRANDS.get(name, DEFAULT_BRAND)
