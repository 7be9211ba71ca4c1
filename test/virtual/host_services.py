"""An SMF service of a virtual host, as a resource of type `service` sees it through svcs, svcadm and svcprop."""

from collections.abc import Sequence
from functools import partial

from sundog.errors import SundogError
from sundog.solaris import smf
from sundog.system.run import CommandResult
from virtual.process import Process
from virtual.resources import DEFAULT_TIMEOUT_S, VirtualResource

#: svc.startd runs a method that fails or is killed this often, and takes no request meanwhile.
METHOD_TRIES = 3
_SETTLED = "-"


class HostService:
    """The methods of the service are the start and stop of `resource`. No stop method follows a failed start."""

    def __init__(self, resource: VirtualResource) -> None:
        self._resource = resource
        self._method: Process | None = None
        self._failures = 0
        self.lacks_dependency = False  # once enabled, it stays offline
        self.set_running(resource.is_active)

    def set_running(self, is_running: bool) -> None:
        """Change the state without a method."""
        if self._method is not None:
            self._method.kill()
        self._is_enabled = is_running
        self.state = smf.ONLINE if is_running else smf.DISABLED
        self._next_state = _SETTLED

    def set_enabled(self, is_enabled: bool) -> None:
        self._is_enabled = is_enabled
        is_idle = self.state in (smf.MAINTENANCE, smf.OFFLINE) and self._next_state == _SETTLED
        if is_idle and not is_enabled:
            self.state = smf.DISABLED
        self._advance()

    def kill_method(self) -> None:
        if self._next_state != _SETTLED:
            self._method.kill()
            self._finish_method(is_ok=False)

    def answer(self, argv: Sequence[str]) -> CommandResult:
        fmri = self._resource.config.params.service
        out = ""
        if argv[0] == smf.SVCADM:
            self.set_enabled({"enable": True, "disable": False}[argv[1]])
        elif argv[0] == smf.SVCS:
            out = f"{self.state} {self._next_state} {fmri}\n"
        elif "-f" not in argv:  # the service has no dependencies, and knows no other instance
            out = {
                "startd/duration": "transient" if fmri in self._resource.machine.smf.transient_services else "contract",
                "general/enabled": "false",
                "general_ovr/enabled": str(self._is_enabled).lower(),
                "stop/exec": "/lib/svc/method/stop",
                "stop/timeout_seconds": f"{DEFAULT_TIMEOUT_S:g}",
            }.get(argv[-2], "")
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    def run_stop(self, argv: Sequence[str], timeout_s: float) -> CommandResult:
        """Run the program of the stop method without SMF."""
        try:
            self._resource.stop({}, timeout_s)
        except SundogError as error:
            return CommandResult(tuple(argv), 1, "", error.what, False, 0.0)
        return CommandResult(tuple(argv), 0, "", "", False, 0.0)

    def _advance(self) -> None:
        if self._next_state != _SETTLED or self.state != (smf.DISABLED if self._is_enabled else smf.ONLINE):
            return
        if self._is_enabled and self.lacks_dependency:
            self.state = smf.OFFLINE
            return
        self.state, self._next_state = (smf.OFFLINE, smf.ONLINE) if self._is_enabled else (smf.ONLINE, smf.DISABLED)
        self._failures = 0
        self._begin_method()

    def _begin_method(self) -> None:
        self._method = Process(self._resource.machine)
        self._method.start_main(partial(self._run_method, "start" if self._next_state == smf.ONLINE else "stop"))

    def _run_method(self, name: str) -> None:
        try:
            getattr(self._resource, name)({})
        except SundogError:
            self._finish_method(is_ok=False)
        else:
            self._finish_method(is_ok=True)

    def _finish_method(self, is_ok: bool) -> None:
        if is_ok:
            self.state = self._next_state
        else:
            self._failures += 1
            if self._failures < METHOD_TRIES:
                self._begin_method()
                return
            is_disable_queued = self._next_state == smf.ONLINE and not self._is_enabled
            self.state = smf.DISABLED if is_disable_queued else smf.MAINTENANCE
        self._next_state = _SETTLED
        self._advance()
