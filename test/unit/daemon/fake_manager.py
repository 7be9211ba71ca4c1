"""The base of the tests' service managers, which name their units as SMF does, and states given by their labels."""

from sundog import fmris
from sundog.platforms.service_manager import ServiceManager
from sundog.units import Unit, UnitState, UnitStatus

_STATES = {state.label: state for state in UnitState}


def parse_status(label: str) -> UnitStatus:
    """Return the status that replies show as, for example, "online*"."""
    return UnitStatus(_STATES[label.rstrip("*")], label.endswith("*"))


class FakeManager(ServiceManager):
    def name_of(self, unit: Unit) -> str:
        return fmris.fmri_of(unit)

    def unit_of(self, name: str) -> Unit | None:
        if name.startswith(fmris.GROUP_PREFIX):
            return Unit(name.removeprefix(fmris.GROUP_PREFIX))
        type_name, group, resource = fmris.split_fmri(name)
        return Unit(group, resource, type_name) if resource else None

    def set_timeout_multipliers(self, cluster, factors) -> None:
        pass
