"""The cluster.yaml of a scenario. It has only keys that every compared release knows."""

from virtual import shapes
from virtual.comparison.scenario import (
    ADDRESSED,
    DISK,
    REPLICATED,
    TIMEOUT_S,
    UNWATCHED,
    WITNESS,
    ZONES,
    Scenario,
)

#: The names that `shapes.DISK` and `shapes.WITNESS` give to the devices.
DISK_FILE = "c0t5d0s6"
WITNESS_NAME = "w1"
#: Every group has this resource, which has the group's stop habit.
APPLICATION = "app"
STORAGE = "data"
_QUORUMS = {DISK: shapes.DISK, WITNESS: shapes.WITNESS, "": ""}
_SCRIPT = "type: exec, start: /opt/{name} start, stop: /opt/{name} stop"
_POOL = "type: zpool, pool: tank-{name}"
_ADDRESS = "type: floating-ip, address: 192.0.2.{host}/24"
RESOURCES = {
    ADDRESSED: {STORAGE: _POOL, "ip": _ADDRESS, APPLICATION: _SCRIPT + ", needs: [data, ip]"},
    UNWATCHED: {APPLICATION: _SCRIPT},
    ZONES: {
        STORAGE: _POOL,
        APPLICATION: "type: zone, zone: {name}-shop, critical: false, needs: [data]",
        "wiki": "type: zone, zone: {name}-wiki, critical: false, needs: [data]",
    },
    REPLICATED: {
        STORAGE: "type: zfs-replica, dataset: tank/db, max_loss: {max_loss_s:g}s",
        "ip": _ADDRESS,
        APPLICATION: _SCRIPT + ", needs: [data, ip]",
    },
}


def build_source(scenario: Scenario) -> str:
    groups = "\ngroups:\n"
    for host, group in enumerate(scenario.groups, 101):
        values = {"name": group.name, "host": host, "max_loss_s": group.max_loss_s}
        resources = {name: keys.format(**values) for name, keys in RESOURCES[group.kind].items()}
        groups += shapes.format_group(group.name, group.nodes, resources)
    return shapes.Shape(len(scenario.nodes), _QUORUMS[scenario.device]).build(groups, TIMEOUT_S)
