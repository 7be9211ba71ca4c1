"""The interface through which `sundog init` installs and starts Sundog's own services."""

from collections.abc import Sequence
from dataclasses import astuple
from typing import Protocol

from sundog.records import dataclass
from sundog.system.run import Run


@dataclass(frozen=True)
class ServiceChanges:
    """What an installation has done. `written` has paths, and the next three fields have names of services."""

    written: tuple[str, ...] = ()
    enabled: tuple[str, ...] = ()
    started: tuple[str, ...] = ()
    restarted: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()

    def __add__(self, other: "ServiceChanges") -> "ServiceChanges":
        return ServiceChanges(*(own + more for own, more in zip(astuple(self), astuple(other))))

    @property
    def is_change(self) -> bool:
        return bool(self.written or self.enabled or self.started or self.restarted)


class Installation(Protocol):
    """The functions of an implementing module. Each may be repeated, and raises SundogError."""

    #: Where a new witness stores its data.
    WITNESS_DIRECTORY: str

    def prepare_node(self, run: Run, with_console: bool) -> None:
        """Raise the error with which `install_node` would be refused. Changes nothing."""

    def install_node(self, run: Run) -> ServiceChanges:
        """Have the coordinator, failfast and the monitor service run, now and after a boot. Does not wait for them."""

    def require_node_running(self, run: Run) -> None:
        """Raise an error if one of those three has failed."""

    def install_console(self, run: Run) -> ServiceChanges:
        """Have the console run, now and after a boot. Returns when its port is open."""

    def prepare_witness(self, run: Run) -> None:
        """Raise the error with which `install_witness` would be refused. Changes nothing."""

    def install_witness(self, run: Run, config_file: str, directory: str, key_files: Sequence[str]) -> ServiceChanges:
        """Have the witness run with these files, now and after a boot."""
