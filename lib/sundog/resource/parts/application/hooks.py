"""The operations of a resource type (`ResourceType`) for a subclass of `Application`.

Each operation imports the module that does its work, because reading a configuration or running one method needs few
of them.
"""

from collections.abc import Mapping
from math import ceil
from typing import Any

from sundog.kinds import CARRIED, Activity, Permit, Problem, State
from sundog.platforms._ratings import FailsBecauseOf, rating_errors
from sundog.platforms.processes import StoppedProcesses
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import COMMAND_TIMEOUT_S, ServerShell
from sundog.solaris.host import Host

#: The time that a method needs besides its timeouts, for SIGKILL and for its own commands.
METHOD_MARGIN_S = 60
#: A path that only causes a warning may be on a file server that hangs.
STANDBY_WARNINGS_S = 5.0


class ApplicationHooks:
    def __init__(self, application: type[Application]) -> None:
        self._application = application

    def _server(self, host: Host, params: Any, timeout_s: float = COMMAND_TIMEOUT_S) -> Application:
        return self._application(ServerShell(host, params.zone or "", timeout_s), params)

    def start(self, host: Host, params: Any, permit: Permit) -> None:
        from sundog.resource.parts.application.start import start_server

        start_server(self._server(host, params))

    def stop(self, host: Host, params: Any) -> None:
        from sundog.resource.parts.application import supervisor

        self.stop_directly(host, params, supervisor.current_unit())

    def stop_directly(self, host: Host, params: Any, fmri: str) -> None:
        from sundog.resource.parts.application import supervisor
        from sundog.resource.parts.application.stop import stop_server

        try:
            stop_server(self._server(host, params))
        finally:
            supervisor.kill_remaining(host, fmri)

    def has_ended(self, host: Host, params: Any) -> bool:
        from sundog.resource.parts.application import supervisor

        return self.is_restarted_on_exit(params) and not supervisor.has_processes(host, supervisor.current_unit())

    def probe(self, host: Host, params: Any) -> State:
        from sundog.resource.parts.application.health import check_server

        server = self._server(host.uncached(), params, host.check_timeout_s)
        return check_server(server, host.check_timeout_s, False, host)

    def run_secondary_check(self, host: Host, params: Any) -> State:
        from sundog.monitor import PATIENT
        from sundog.resource.parts.application.health import check_server

        timeout_s = PATIENT * host.check_timeout_s
        return check_server(self._server(host.uncached(), params, timeout_s), timeout_s, True)

    def find_stopped_server(self, host: Host, params: Any) -> StoppedProcesses | None:
        from sundog.resource.parts.application.health import find_stopped

        return find_stopped(self._server(host.uncached(), params, host.check_timeout_s))

    def read_identities(self, host: Host, params: Any) -> dict[str, str]:
        from sundog.resource.parts.application._identity import latest_hint
        from sundog.resource.parts.application.standby import describe_requirements
        from sundog.resource.parts.application.survey.schedule import latest_record

        server = self._server(host.uncached(), params)
        return {**describe_requirements(server), **latest_record(server), **latest_hint(server)}

    def has_other_identity(self, host: Host, params: Any, known: Mapping[str, str]) -> bool:
        from sundog.resource.parts.application._identity import latest_hint
        from sundog.resource.parts.application.survey.schedule import latest_record

        server = self._server(host, params)
        latest = {**latest_record(server), **latest_hint(server, known)}
        return any(known.get(key) != text for key, text in latest.items())

    def list_standby_warnings(self, host: Host, params: Any, known: Mapping[str, str]) -> list[Problem]:
        from sundog.resource.parts.application._identity import check_hint
        from sundog.resource.parts.application.standby import find_taken_ports
        from sundog.resource.parts.application.survey.host_paths import find_missing

        server = self._server(host, params, STANDBY_WARNINGS_S)
        missing = find_missing(server, known, is_essential=False)
        return check_hint(server, known) + missing + find_taken_ports(server, known)

    def preflight(self, host: Host, params: Any, known: Mapping[str, str] = {}) -> list[Problem]:
        from sundog.resource.parts.application.standby import check_standby

        return check_standby(self._server(host, params), known)

    def check_start(self, host: Host, params: Any, files: Mapping[str, str]) -> None:
        """Check that the user, the data and the programs exist. None of the programs is run. Raises SundogError."""
        from sundog.resource.parts.application import discovery

        server = self._server(host.uncached(), params)
        # A distributed file is written only after this check.
        if params.zone or server.owned_path not in (f"{CARRIED}/{name}" for name in files):
            discovery.find_user(server)
        with rating_errors(FailsBecauseOf(server.subject)):
            server.require_data()
        directories = server.DIRECTORIES if server.program_directory is None else [server.program_directory]
        with rating_errors(FailsBecauseOf(*directories)):
            discovery.find_programs(server)

    def check_next_start(self, host: Host, params: Any, known: Mapping[str, str]) -> list[Problem]:
        from sundog.resource.parts.application._next_start import find_problems

        return find_problems(self._server(host, params))

    def find_activity(self, host: Host, params: Any, known: Mapping[str, str]) -> Activity | None:
        from sundog.resource.parts.application.standby import find_stray

        return find_stray(self._server(host, params))

    def is_active_in_zone(self, host: Host, params: Any) -> bool:
        from sundog.resource.parts.application.stop import is_running_in_zone

        return is_running_in_zone(self._server(host, params))

    def is_restarted_on_exit(self, params: Any) -> bool:
        return params.zone is None

    def get_stop_limit_s(self, params: Any) -> int:
        return int(ceil(params.stop_timeout.seconds)) + METHOD_MARGIN_S

    def get_start_limit_s(self, params: Any) -> int:
        """A start may first stop a server that it finds, and stops its own after a failure."""
        from sundog.resource.parts.application.start import LONGEST_START_S

        return LONGEST_START_S + 2 * self.get_stop_limit_s(params)

    def get_smf_properties(self, params: Any) -> Mapping[str, Mapping[str, str]]:
        from sundog.resource.parts.application import supervisor

        return supervisor.unit_properties(
            params.zone or "", self.get_start_limit_s(params), self.get_stop_limit_s(params)
        )
