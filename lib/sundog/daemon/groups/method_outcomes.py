"""The outcomes that one group's methods have reported on this host, and their possible leftovers. Pure."""

from collections.abc import Iterable, Mapping

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.daemon.groups.leftover_resources import DESCRIPTIONS, METHOD_FAILED, START_FAILED
from sundog.units import Unit


class MethodOutcomes:
    """The permits, refusals and errors of a group's methods, all by unit."""

    def __init__(self, units: Iterable[Unit]) -> None:
        # Units that had a start permit, possibly from an earlier run of the daemon, and have not stopped cleanly
        # since.
        self.permitted: set[Unit] = set(units)
        self.refusals: dict[Unit, str] = {}  # starts without a permit, which have left nothing behind
        self.leftover_codes: dict[Unit, str] = {}  # from daemon/groups/leftover_resources.py
        self.start_errors: dict[Unit, str] = {}  # the text for START_FAILED
        self.stop_errors: dict[Unit, str] = {}

    def reset_errors(self, left: Mapping[Unit, str]) -> None:
        """Forget all errors except the leftovers in `left`, because a new order begins."""
        self.leftover_codes = dict(left)
        self.start_errors = {unit: error for unit, error in self.start_errors.items() if unit in left}
        self.stop_errors = {}

    def record_permit(self, unit: Unit) -> None:
        self.permitted.add(unit)
        self.refusals.pop(unit, None)

    def record_start(self, unit: Unit, ok: bool, error: str, refused: bool) -> None:
        # A group adopts what an operator has started, which is then active without a permit. It adopts no command.
        may_be_adopted = bool(unit.resource) and not load_type_or_defaults(unit.type).RUNS_COMMANDS
        if refused and unit not in self.permitted and not may_be_adopted:
            self.refusals[unit] = error
            self._forget_leftover(unit)
        elif ok:
            self._forget_leftover(unit)
        elif self.leftover_codes.get(unit) != METHOD_FAILED:
            self.leftover_codes[unit] = START_FAILED
            self.start_errors[unit] = error

    def record_stop(self, unit: Unit, ok: bool, error: str) -> None:
        if not ok:
            self.stop_errors[unit] = error
            return
        self.permitted.discard(unit)
        self._forget_leftover(unit)
        self.stop_errors.pop(unit, None)

    def _forget_leftover(self, unit: Unit) -> None:
        self.leftover_codes.pop(unit, None)
        self.start_errors.pop(unit, None)

    def start_failures(self) -> dict[Unit, str]:
        """Return a text for each unit whose start was refused, or may have failed."""
        texts = {unit: DESCRIPTIONS.get(code) or self.start_errors[unit] for unit, code in self.leftover_codes.items()}
        return {**self.refusals, **texts}

    def leftovers(self) -> dict[Unit, str]:
        """Return the units that may be active although disabled, each with the code of its reason."""
        return {**self.leftover_codes, **dict.fromkeys(self.stop_errors, METHOD_FAILED)}
