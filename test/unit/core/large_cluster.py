"""A cluster of 500 groups on 32 nodes. Each group has a pool, a zone and an address, and a tenth have constraints."""

from dataclasses import replace
from random import Random

from simulation.group_rules import with_rules
from sundog.config.fields import Cidr, PoolName, ZoneName
from sundog.config.model import Cluster, NodeSpec, Resource
from sundog.core.cause.codes import NODE_SILENT, Cause
from sundog.core.group import pool_device_records
from sundog.core.ledger import formats
from sundog.core.ledger.device_tags import join_tags
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.placement import forecast, state_transitions

HOSTS = tuple(f"n{number}" for number in range(1, 33))
GROUPS = 500
_KINDS = ("shop", "crm", "mail", "wiki", "billing", "ldap", "build", "files", "proxy", "erp")


def cluster():
    draw = Random(1)
    groups = {}
    for number in range(GROUPS):
        related = {draw.choice(("together", "apart", "after")): [list(groups)[-1]]} if number % 10 == 9 else {}
        groups[f"{draw.choice(_KINDS)}-{number}"] = {
            "nodes": "any",
            "uses": {"memory": draw.choice((2, 4, 8, 16)) << 30, "cpu": draw.randint(1, 4)},
            "priority": draw.randrange(4),
            **related,
        }
    bare = Cluster("large", "key", {name: NodeSpec(name, ()) for name in HOSTS}, {}, {})
    made = with_rules(bare, groups, {"memory": 160 << 30, "cpu": 56})
    return replace(
        made,
        groups={
            name: replace(
                group,
                resources=(
                    Resource("data", "zpool", (), (PoolName(name),)),
                    Resource("zone", "zone", (), (ZoneName(name),)),
                    Resource("ip", "floating-ip", (), (Cidr(f"10.0.{1 + number // 250}.{1 + number % 250}/16"),)),
                ),
            )
            for number, (name, group) in enumerate(made.groups.items())
        },
    )


def empty(large):
    draw = Random(2)
    members = {name: Member(f"{draw.getrandbits(128):032x}", 1, f"{draw.getrandbits(32):08x}") for name in HOSTS}
    return Ledger(1, 1, large.digest, members, format=formats.NEWEST)


def running(large):
    """Return a ledger with all groups online, a GUID for each pool, and as many mirror records as fit."""
    draw = Random(3)
    ledger = with_mirrors(forecast.stable_ledger(large, empty(large)))
    return ledger.with_groups(
        {
            name: replace(entry, epoch=draw.randint(1, 40), identities={f"pool {name}": str(draw.getrandbits(64))})
            for name, entry in ledger.groups.items()
        }
    )


def with_mirrors(ledger):
    draw = Random(4)
    names = list(ledger.groups)[: pool_device_records.max_devices(ledger) // 2]
    records = {name: PoolDevices((join_tags(draw.getrandbits(64) for _ in range(2)),)) for name in names}
    return ledger.with_groups(
        {name: replace(ledger.groups[name], devices={f"pool {name}": record}) for name, record in records.items()}
    )


def without(ledger, hosts):
    """Return the ledger at the moment when these nodes are declared lost."""
    return ledger.with_groups(
        {
            name: state_transitions.release_from_owner(entry, Cause(NODE_SILENT, entry.owner, detail="2 s"))
            for name, entry in ledger.groups.items()
            if entry.owner in hosts
        }
    )
