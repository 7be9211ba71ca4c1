"""The clusters on which the judge of effects runs. No two resources have the same name, even in different groups."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import NamedTuple

from virtual.shapes import DISK, WITNESS, Shape, format_group

SHAPES = {
    "two nodes and a disk": Shape(2, DISK),
    "two nodes, a witness and fencing": Shape(2, WITNESS, has_fencing=True),
    "three nodes": Shape(3),
}
TIMEOUT_S = 10.0
SHUTDOWN_S = 60.0
TRANSIENT_SERVICE = "svc:/site/alias:default"
#: The group that `group remove --keep-running` accepts.
RELEASABLE = "erp"
_SCRIPT = "type: exec, start: /opt/{0} start, stop: /opt/{0} stop, stop_timeout: 8s"
_RESOURCES = {
    "shop": {
        "data": "type: zpool, pool: data",
        "probed": _SCRIPT.format("probed") + ", probe: /opt/probed ping",
        "script": _SCRIPT.format("script"),
        "oneshot": _SCRIPT.format("oneshot") + ", oneshot: true, probe: /opt/oneshot ping",
        "plain": "type: exec, start: /opt/plain, stop_timeout: 8s",
        "database": "type: postgresql, data: /shop/pg",
        "tenant": _SCRIPT.format("tenant") + ", zone: shop",
    },
    RELEASABLE: {
        "pool": "type: zpool, pool: books",
        "transient": f"type: service, fmri: '{TRANSIENT_SERVICE}'",
        "daemon": "type: service, fmri: 'svc:/site/daemon:default'",
    },
}
_ZONE = {"zone": "type: zone, zone: shop"}
_WATCH = "{every: 5s}"
_POOLS = ("data", "pool")
#: Sundog promises to find these if an operator starts them on a standby.
DETECTABLE = ("data", "probed", "oneshot", "database", "zone", "pool", "transient", "daemon")


class GroupLayout(NamedTuple):
    name: str
    nodes: Sequence[str]
    resources: Sequence[str]  # dependencies first


def draw_resources(random: Random) -> dict[str, list[str]]:
    """Return one or two applications for each group, with or without a pool."""
    drawn = {}
    for group, (pool, *applications) in _RESOURCES.items():
        chosen = random.sample(applications, random.randint(1, 2))
        drawn[group] = [*random.choice([[], [pool]]), *(_ZONE if "tenant" in chosen else ()), *chosen]
    return drawn


def build_source(shape: str, resources: Mapping[str, Sequence[str]]) -> str:
    groups = {name: GroupLayout(name, SHAPES[shape].list_nodes(), names) for name, names in resources.items()}
    protection = f"protection: {{shutdown: {SHUTDOWN_S:g}s}}\n"
    return SHAPES[shape].build(protection + format_groups(groups), TIMEOUT_S, has_private_link=False)


def format_groups(groups: Mapping[str, GroupLayout]) -> str:
    """`groups` has each group by its first name."""
    text = "groups:\n"
    for first_name, group in groups.items():
        definitions = {**_RESOURCES[first_name], **_ZONE}
        resources = {}
        for name in group.resources:
            needs = "".join(f", needs: [{pool}]" for pool in _POOLS if pool in group.resources and pool != name)
            resources[name] = f"{definitions[name]}{needs}, watch: {_WATCH}"
        text += format_group(group.name, group.nodes, resources)
    return text
