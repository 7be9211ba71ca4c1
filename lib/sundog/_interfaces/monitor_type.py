"""The interface of a monitor type: every operation and trait, with its default."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from sundog._plugin_type import PluginType
from sundog.kinds import MONITORS

if TYPE_CHECKING:
    from sundog.monitor.parts.connection import CheckContext


class MonitorType(PluginType):
    """A health check that sends a real request to a service, or examines the host. Each file in sundog/monitor/ is one.

    A type defines `Params` and `probe`, and whatever else differs from the defaults.
    """

    # The check

    #: It runs an operator's command, and finds the command's variables in `call.variables`.
    RUNS_COMMANDS: bool = False
    #: Its server blocks a host after many failed TLS handshakes.
    BLOCKS_FAILED_HANDSHAKES: bool = False
    #: The class of a database client that runs in a process of its own (monitor/parts/sql/worker.py).
    Driver: Any = None

    def probe(self, params: Any, call: CheckContext) -> str:
        """Run one check, and return a short description of a good result.

        All I/O goes through `call`, which enforces the monitor's timeout. Any other result is one of these errors
        (monitor/parts/check_errors.py):

        * `CheckFailed`: the server reports a failure, or nothing listens. The result is bad.
        * `CheckInconclusive`: there is no evidence either way, as after a timeout or a refused login. The result is
          unknown.
        * `TargetMissing`: the server lacks the requested object. The result is bad if the same check has been good
          before, and unknown otherwise.

        Call `call.warn` for anything that an operator should know although the service works. If clients cannot work
        and a restart would not help, call `call.report_unavailable`, or raise `CheckInconclusive` with `unavailable`.
        """
        raise self._report_undefined("probe")

    def count_needed_members(self, params: Any) -> int:
        """Return the number of members that must be good. A type with the key `of` has this in place of `probe`."""
        raise self._report_undefined("count_needed_members")

    # Platforms

    #: The platforms on which it works: "solaris", which includes illumos, and "linux".
    PLATFORMS: tuple[str, ...] = ("solaris", "linux")
    #: Its keys that only Solaris has.
    SOLARIS_KEYS: tuple[str, ...] = ()

    def probe_on_solaris(self, params: Any, call: CheckContext) -> str:
        """Run the check on Solaris and illumos."""
        return self.probe(params, call)

    def probe_on_linux(self, params: Any, call: CheckContext) -> str:
        """Run the check on Linux, which may have other sources."""
        return self.probe(params, call)

    def list_facets(self, params: Any) -> Iterable[str]:
        """Return the optional parts of Sundog's package that these keys need (sundog/_facets.py)."""
        return ()

    # Configuration

    #: The type's own default of the key `every`.
    EVERY_S: float | None = None
    #: Its default of `within`.
    WITHIN_S: float | None = None
    #: Its default of `start_wait`.
    START_WAIT_S: float | None = None
    #: Its default of `recovery.restarts`.
    RESTARTS: int | None = None

    def find_key_conflict(self, params: Any, zone: str) -> str:
        """Describe an invalid combination of keys, or return ""."""
        return ""

    # What a result means

    #: A bad result is compared with those of the other nodes (daemon/monitors/peer_comparison.py).
    IS_COMPARED_WITH_PEERS: bool = False
    #: It is bad at a threshold. Its bad results are no outage until `tries` has confirmed them.
    IS_GAUGE: bool = False
    #: Its timeouts say nothing about the resource's processes (monitord/hang_inspection.py).
    HAS_NO_SERVER: bool = False
    #: The command that shows the cause of a bad result (resource/_callers/inspections.py).
    INSPECT_COMMAND: str = ""

    def is_per_host(self, params: Any) -> bool:
        """Return True if a good result on one host does not verify the monitor on another."""
        return False


def load_monitor_type(name: str) -> MonitorType:
    """Import a monitor type. Raises ConfigProblem if there is none, and SundogError if it is defective."""
    return MonitorType(MONITORS.module(name))
