"""Features that some releases or installations lack, each with the probe that detects it on a real host."""

from collections.abc import Callable
from functools import lru_cache
from typing import NamedTuple

import pytest

from conformance.target import QUIET, LabTarget, Target, fmri


class Feature(NamedTuple):
    name: str  # completes "this host lacks ..."
    probe: Callable[[Target], bool]


def succeeds(command: str) -> Callable[[Target], bool]:
    return lambda host: host.run(command).status == 0


def can_degrade(host: Target) -> bool:
    """Return whether svc.startd acts on `svcadm mark degraded`. Older releases accept the request and ignore it."""
    name = "probe-degraded"
    host.load(name, QUIET)
    try:
        host.reaches(name, "online")
        # Requests are handled in order, so the end of the refresh shows that the mark has been handled.
        host.do(f": > `svcs -L {fmri(name)}`; svcadm mark degraded {fmri(name)}; svcadm refresh {fmri(name)}")
        host.until(f"grep 'Treating as :true' `svcs -L {fmri(name)}`")
        return host.state(name).startswith("degraded")
    finally:
        host.unload(name)


def brand(name: str) -> Feature:
    return Feature(f"the zone brand {name}", succeeds(f"test -f /usr/lib/brand/{name}/config.xml"))


def smf_service(name: str) -> Feature:
    return Feature(f"the service {name}", succeeds(f"svcs svc:/{name}:default"))


DEGRADED = Feature("the state degraded in svc.startd", can_degrade)
CREATE_IP = Feature("ipadm create-ip", succeeds("! ipadm create-ip 2>&1 | grep 'unknown subcommand'"))
CREATE_IPMP = Feature("ipadm create-ipmp", succeeds("! ipadm create-ipmp 2>&1 | grep 'unknown subcommand'"))
BARE_IPADM = Feature("a default subcommand of ipadm", succeeds("! ipadm 2>&1 | grep '^usage'"))
IPS = Feature("the package system pkg(7)", succeeds("command -v pkg && command -v pkgrepo"))
OD = Feature("od(1), which illumos has in the package developer/linker", succeeds("command -v od"))
GLOBAL_NIC = Feature("the zone property global-nic", succeeds("grep global-nic /usr/share/lib/xml/dtd/zonecfg.dtd.1"))
SHORT_TEMPLATE_NAMES = Feature(
    "zone templates that are named after a brand",
    succeeds("! zonecfg -z conf-probe 'create -t sparse; exit -F' 2>&1 | grep '^sparse: No such zone'"),
)
FAULT_MANAGER = smf_service("system/fmd")
COMSTAR = smf_service("system/stmf")
ISCSI_TARGET = smf_service("network/iscsi/target")
NFS_SERVER = smf_service("network/nfs/server")
NFS_CLIENT = Feature("the NFS client", succeeds("test -x /usr/lib/fs/nfs/mount"))
SMB_SERVER = smf_service("network/smb/server")
# The panic of illumos flushes nothing. The lab's does, because a late write is the worse case for fencing.
PANIC_FLUSH = Feature("a flush of UFS during a panic", lambda host: host.platform != "illumos")
# The lab provides these by hooks of its own, which no real host has.
POWER_CONTROL = Feature("a controller that outlives its reboot", lambda host: False)
OTHER_RELEASE = Feature("a zone whose packages are of another release", lambda host: False)
HANGING_GUEST = Feature("a bhyve guest that ignores its power button", lambda host: False)


@lru_cache(None)
def has_feature(host: Target, feature: Feature) -> bool:
    """A lab host is not probed: if it loses a feature, its cases must fail."""
    return isinstance(host, LabTarget) or feature.probe(host)


def require(host: Target, *features: Feature) -> None:
    """Skip the case if the host lacks one of the features."""
    for feature in features:
        if not has_feature(host, feature):
            pytest.skip(f"this host lacks {feature.name}")
