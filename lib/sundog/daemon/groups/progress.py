"""Progress text for resources that start or stop, and the time limits of a stop. Pure."""

from sundog.config.model import Resource
from sundog.config.start_stop_timeouts import DEFAULT_STOP_S
from sundog.messages import join, msg
from sundog.resource import hook, trait

_MARGIN_S = 30.0
_EXCLUSIVE_LABELS = {
    "address": msg("address {name}"),
    "pool": msg("pool {name}"),
    "zone": msg("zone {name}"),
    "service": msg("service {name}"),
    "dataset": msg("dataset {name}"),
    "iSCSI target": msg("iSCSI target {name}"),
    "volume": msg("volume {name}"),
    "vnic": msg("vnic {name}"),
    "MAC address": msg("MAC address {name}"),
    "name": msg("name {name}"),
    "mountpoint": msg("mountpoint {name}"),
    "SMB share": msg("SMB share {name}"),
    "SMB folder": msg("SMB folder {name}"),
    "disk": msg("disk {name}"),
}
_UNIT_STATE_WORDS = {
    "disabled": msg("disabled"),
    "offline": msg("offline"),
    "online": msg("online"),
    "degraded": msg("degraded"),
    "maintenance": msg("maintenance"),
}


def describe_unit_state(label: str) -> str:
    """Return a `UnitStatus.label` as a message."""
    state, mark, _ = label.partition("*")
    return _UNIT_STATE_WORDS.get(state, state) + mark


def describe_exclusive(key: str) -> str:
    """Return the label of an exclusive resource, whose key consists of its kind and its name."""
    for kind, label in _EXCLUSIVE_LABELS.items():
        if key.startswith(f"{kind} "):
            return label.format(name=key.removeprefix(f"{kind} "))
    return key


def describe_resource(resource: Resource) -> str:
    """Return a label such as "pool tank" or "zone web1", or the resource's name if it holds no exclusive resource."""
    return join(", ", map(describe_exclusive, resource.local_holds)) or resource.name


def describe_stop(resource: Resource) -> str:
    return msg("{resource} {activity}", resource=describe_resource(resource), activity=trait(resource.type, "STOPPING"))


def describe_start(resource: Resource) -> str:
    return msg("{resource} {activity}", resource=describe_resource(resource), activity=trait(resource.type, "STARTING"))


def kill_timeout_s(resource: Resource) -> float:
    """Return the seconds from the start of the stop method until the method and any remaining processes are killed."""
    type_timeout = hook(resource.type, "stopped_within_s")
    return DEFAULT_STOP_S if type_timeout is None else float(type_timeout(resource.params))


def stop_timeout_s(resource: Resource) -> float:
    """Return the seconds after which a stop counts as hung, even if the service manager is still waiting."""
    return kill_timeout_s(resource) + _MARGIN_S
