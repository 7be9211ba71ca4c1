"""The assumptions in the order of their checks, each with the features that rely on it.

They come last in a self-test, because they fill the pool with copies and leave the zone at another path.
"""

from functools import partial

from sundog.messages import msg
from sundog.trial.steps import Assumption, FeatureAbsent, TrialHost, TrialStep

_REPLICAS = msg("zfs-replica resources")
_REPLICATED_ZONES = msg("zones on a replicated dataset")

POOL_IN_USE = Assumption(
    "pool-in-use",
    msg("zpool import refuses a pool of another host in words that Sundog knows"),
    msg("the error and the advice for a pool that another host has"),
)
#: Each assumption, and the resources and earlier assumptions that its check needs.
_CHECKS = {
    Assumption("zfs-usage", msg("the usage text of zfs shows the options of zfs send"), _REPLICAS): "",
    Assumption(
        "zfs-errors",
        msg("zfs and zpool report a missing dataset or pool in words that Sundog knows"),
        msg("the start, stop and checks of pools and datasets"),
    ): "pool",
    Assumption(
        "ipadm-errors",
        msg("ipadm reports a missing or existing object in words that Sundog knows"),
        msg("the start and stop of floating-ip resources"),
    ): "",
    Assumption(
        "svcprop-errors",
        msg("svcprop reports a missing property or instance in words that Sundog knows"),
        msg("the SMF instances of groups"),
    ): "",
    Assumption(
        "zone-attach-options",
        msg("zoneadm attach takes -x twice"),
        msg("the failover of zones, which may leave a clone of the boot environment at each move"),
    ): "zone pool",
    Assumption(
        "zone-delete",
        msg("zonecfg delete -F removes an installed zone, and keeps its files"),
        msg("the removal of a zone's copy after a drill"),
    ): "zone pool",
    Assumption(
        "key-at-import",
        msg("an encrypted dataset is unlocked and mounted when its pool starts"),
        msg("encrypted datasets in zpool resources"),
    ): "pool",
    Assumption(
        "nfs-state",
        msg("the NFS server has its directories of NFSv4 clients in /var/nfs"),
        msg("the locks of NFSv4 clients after a failover"),
    ): "pool",
    Assumption(
        "key-without-mount",
        msg("after zpool import -N, a key can be loaded without mounting its dataset"),
        msg("standbys and drills of encrypted replicas"),
    ): "zfs-usage pool",
    Assumption("replica", msg("a replica is sent, verified, drilled and taken over"), _REPLICAS): "zfs-usage pool",
    Assumption(
        "encrypted-replica",
        msg("an encrypted replica is sent as stored, and unlocked for a drill and a takeover"),
        msg("encrypted datasets in zfs-replica resources"),
    ): "replica pool",
    Assumption(
        "drill-shares",
        msg("neither a standby's copy nor a drill's clone publishes the shares of its origin"),
        msg("standbys and drills of shared datasets"),
    ): "replica pool",
    Assumption(
        "zone-mountpoints", msg("the replica of a running zone keeps the zone's mount points"), _REPLICATED_ZONES
    ): "replica zone pool",
    Assumption(
        "zone-drill", msg("a drill boots the clone of a replicated zone, and removes it"), msg("drills of zones")
    ): "zone-mountpoints zone pool",
    Assumption(
        "zone-takeover", msg("a zone boots from its replica after a crash, with its data"), _REPLICATED_ZONES
    ): "zone-mountpoints zone pool",
}


def assumption_steps(here: TrialHost, brand: str, has_second_host: bool = False) -> list[TrialStep]:
    """Return a step for each assumption. The steps of two hosts check POOL_IN_USE themselves."""

    def build(assumption: Assumption, needs: list[str], absent: str | None = None) -> TrialStep:
        if "zone" in needs and not brand:
            absent = msg("--no-zone was given")
        if absent:
            return TrialStep([assumption.code], assumption.text, partial(_skip, absent), assumption)
        check = partial(here.do, "check_assumption", code=assumption.code, brand=brand)
        return TrialStep([assumption.code, *needs], assumption.text, check, assumption)

    steps = [] if has_second_host else [build(POOL_IN_USE, [], msg("this needs a second host: --with HOST"))]
    return [*steps, *(build(assumption, needs.split()) for assumption, needs in _CHECKS.items())]


def _skip(reason: str) -> None:
    raise FeatureAbsent(reason)
