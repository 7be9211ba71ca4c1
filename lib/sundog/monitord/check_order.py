"""The definition of a health check, and the order to run it once. Times and durations are monotonic seconds."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults
from sundog.errors import SundogError
from sundog.monitord.retry_rules import RetryRules


class CheckSpec(NamedTuple):
    """The definition of a check, as the coordinator sends it.

    For a resource, `params` are the properties of its SMF instance. A monitor has its resource in `needs`, and also has
    `tries` and `start_wait_s`.
    """

    type: str
    params: Mapping[str, str]
    every_s: float
    within_s: float
    needs: tuple[str, ...]
    tries: int = 2
    start_wait_s: float | None = None
    zone: str = ""
    unit: str = ""  # the host's name of the resource's unit; empty for a monitor
    question: str = ""  # the monitor's key (monitord/check_fingerprints.py); empty for a resource
    variables: Mapping[str, str] = {}  # for an operator's command
    #: Where the processes of a monitor's resource are: in this zone, or else in this SMF instance.
    resource_zone: str = ""
    resource_instance: str = ""
    surroundings: Mapping[str, Any] = {}  # see resource/parts/group_surroundings.py
    retry_rules: RetryRules | None = None
    #: For a monitor that uses a host name: those processes are the server's only if it leads into these networks.
    resource_networks: tuple[str, ...] | None = None
    service_zone: str = ""  # the zone whose failed service would explain a monitor's bad result
    is_suspended: bool = False  # only for a type whose `maintain_resource` would undo an operator's work

    def is_own_server(self, addresses: Sequence[str]) -> bool:
        """Return whether a check whose host name has led to one of `addresses` has reached the resource's processes."""
        if self.resource_networks is None:
            return True
        from ipaddress import ip_address, ip_network

        networks = [ip_network(network) for network in self.resource_networks]
        try:
            parsed = [ip_address(address) for address in addresses]
        except ValueError:  # the text comes from a zone
            return False
        return bool(parsed) and all(any(address in network for network in networks) for address in parsed)

    @property
    def confirms_timeouts(self) -> bool:
        return self.retry_rules is None or self.retry_rules.confirms_timeouts

    @property
    def is_timeout_a_failure(self) -> bool:
        """Whether a timeout shows that the server does not answer, because no secondary check asks it again."""
        if self.retry_rules is not None and not self.confirms_timeouts:
            return self.retry_rules.on_timeout != "warn"
        return not self.is_monitor and "probe" in self.params and load_type_or_defaults(self.type).RUNS_COMMANDS

    @property
    def subject(self) -> tuple[str, Mapping[str, str], str]:
        """The part of the definition that determines what is checked, without the timing."""
        return self.type, self.params, self.zone

    @property
    def is_monitor(self) -> bool:
        return self.start_wait_s is not None

    @property
    def runs_alone(self) -> bool:
        """Whether the check does its own work, and shares no command results with other checks."""
        return self.is_monitor or load_type_or_defaults(self.type).HAS_UNSHARED_PROBE

    @property
    def can_be_inspected(self) -> bool:
        """Whether the processes of the checked server can be found."""
        if self.is_monitor:
            return bool(self.resource_zone or self.resource_instance)
        try:
            return load_type(self.type).defines(ResourceType.find_stopped_server)
        except SundogError:  # the type is missing or defective, which its check reports
            return False


class CheckOrder(NamedTuple):
    """A check to run now. A cached command result may be used if the command began later than `after`.

    `identify` requests that the resource identity is read again, and `known` is its previous value.
    """

    group: str
    resource: str
    spec: CheckSpec
    kind: str
    after: float
    at: float
    identify: bool
    identity: Mapping[str, str] = {}
    overdue: bool = False
    verified: bool = False


def parse_spec(definition: Mapping[str, Any]) -> CheckSpec:
    """Parse the definition of a resource or monitor from the control operation `watched`."""
    wait_s = definition.get("start_wait_s")
    tries = int(definition.get("tries", 2))
    retry_s = definition.get("retry_every_s")
    location = definition.get("named_server", definition)
    return CheckSpec(
        str(definition["type"]),
        dict(definition["params"]),
        float(definition["every_s"]),
        float(definition["within_s"]),
        tuple(definition["needs"]),
        tries,
        None if wait_s is None else float(wait_s),
        str(definition.get("zone", "")),
        str(definition.get("unit", "")),
        str(definition.get("question", "")),
        dict(definition.get("variables", {})),
        str(location.get("resource_zone", "")),
        str(location.get("resource_instance", "")),
        dict(definition.get("surroundings", {})),
        None if retry_s is None else RetryRules(tries, float(retry_s), str(definition["on_timeout"])),
        tuple(location["networks"]) if "named_server" in definition else None,
        str(definition.get("service_zone", "")),
        bool(definition.get("suspended")),
    )
