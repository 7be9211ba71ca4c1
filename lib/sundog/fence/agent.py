"""Fences a node with a ClusterLabs fence agent (github.com/ClusterLabs/fence-agents, FenceAgentAPI.md).

Options are passed on standard input, one `name=value` per line. The action `status` exits with 0 for on, 2 for off and
1 for a failure. The other actions exit with 0 on success. Some agents also exit with 2 after a usage error or if a file
is missing, so status 2 means off only together with the line that all agents print in that case.
"""

import re

from sundog.config.model import FenceLevel
from sundog.config.schema_shapes import ParsedSection
from sundog.config.sections import fence_agents
from sundog.config.sections.fence_agents import (
    HAVE_POWER_TIMEOUT,
    MAY_MISS_RUNNING_GUEST,
    REPORT_PAUSED_AS_OFF,
    Agent,
    agent_timeout_s,
    normalize_option,
    unsafe_reason,
)
from sundog.fence.parts.device import (
    OFF,
    ON,
    Device,
    DeviceNotReady,
    FenceFailed,
    NoAnswer,
    find_executable,
    read_password,
)
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted_last_line
from sundog.system.run import CommandResult, Run, run

TITLE = "ClusterLabs fence agent"
EXAMPLE = "{type: agent, agent: fence_ipmilan, options: {ip: 10.9.0.1}, password_file: /etc/sundog/bmc}"
HIDES_REFUSED_LOGIN = True
Params = Agent
KEYS = fence_agents.KEYS
validate_keys = fence_agents.check

AGENT_DIRECTORIES = ("/usr/sbin", "/usr/local/sbin", "/opt/local/sbin", "/opt/sundog/sbin")
_OFF_LINE = "Status: OFF"
_ALREADY_OFF_LINE = "Success: Already OFF"
#: Errors of the network. "Unable to connect/login" and "Unable to obtain correct plug status" may mean a refused login.
_UNREACHABLE = re.compile(
    "connection (timed out|refused)|no route to host|network is unreachable|could not resolve host|"
    "failed to connect to .* port|name or service (name )?not known|failure in name resolution",
    re.IGNORECASE,
)


def read_params(spec: ParsedSection, cluster: str) -> Agent:
    return fence_agents.build(spec)


def identify_device(spec: ParsedSection) -> tuple[str, ...]:
    if "agent" not in spec:
        return ()
    agent = str(spec.value("agent"))
    options = {name: option.value for name, option in spec.record("options").items()}
    controller = fence_agents.controller_address(agent, options)
    return (controller, "") if controller else (agent, *sorted(f"{name}={value}" for name, value in options.items()))


def describe_device(params: Agent) -> str:
    options = dict(params.options)
    return f"{params.agent} {options.get('ip', options.get('ipaddr', ''))}"


def get_needed_time_s(params: Agent) -> int:
    return agent_timeout_s(params.agent, dict(params.options))


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return AgentDevice(level, node)


class AgentDevice(Device):
    def __init__(self, level: FenceLevel, node: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Agent)
        self.params = level.params
        self.run = run
        self.resumes = level.params.agent in REPORT_PAUSED_AS_OFF
        if level.params.agent in MAY_MISS_RUNNING_GUEST:
            self.unproven_off_remedy = fence_agents.guest_agent_remedy(level.params.agent)

    def ready(self) -> None:
        self._find_agent()
        self._read_secrets()

    def status(self, timeout_s: float) -> str:
        result = self._run_agent("status", timeout_s)
        if result.ok:
            return ON
        if result.rc != 2 and _UNREACHABLE.search(result.err):
            error = self._to_error(result)
            raise NoAnswer(error.what, error.remedy, error.said)
        if result.rc != 2:
            raise self._to_error(result)
        if _OFF_LINE not in result.out.splitlines():
            problem = msg(
                "{name} failed with status {status} without '{line}'", name=self.name, status=result.rc, line=_OFF_LINE
            )
            raise self._to_error(result, problem)
        return OFF

    def off(self, timeout_s: float) -> None:
        """Request a power-off. If "off" is ambiguous, fail unless the agent has itself stopped the machine."""
        try:
            result = self._run_checked("off", timeout_s)
        except NoAnswer as error:
            if self.resumes:
                raise FenceFailed(error.what, error.remedy, error.said) from None
            raise
        if self.resumes and _ALREADY_OFF_LINE in result.out.splitlines():
            raise FenceFailed(
                msg(
                    "{name} did not switch {node} off: it may just have been suspended or migrated",
                    name=self.name,
                    node=self.node,
                ),
                self.unproven_off_remedy,
                _ALREADY_OFF_LINE,
            )

    def on(self, timeout_s: float) -> None:
        self._run_checked("on", timeout_s)

    def _run_checked(self, action: str, timeout_s: float) -> CommandResult:
        result = self._run_agent(action, timeout_s)
        if not result.ok:
            raise self._to_error(result)
        return result

    def _run_agent(self, action: str, timeout_s: float) -> CommandResult:
        params = self.params
        try:
            tool = self._find_agent()
            options = [("action", action), *params.options, *self._read_secrets()]
        except FenceFailed as error:
            raise DeviceNotReady(error.what, error.remedy, error.said) from None
        if (
            params.agent in HAVE_POWER_TIMEOUT
            and self.level.timeout_s > agent_timeout_s(params.agent, dict(params.options))
            and "power_timeout" not in [normalize_option(name) for name, _ in params.options]
        ):
            # Otherwise the agent gives up before the configured timeout.
            options.append(("power_timeout", f"{self.level.timeout_s:.0f}"))
        lines = [f"{name}={_quote_value(value)}" for name, value in options]
        result = self.run([tool], timeout_s=timeout_s, input="\n".join(lines) + "\n")
        if result.timed_out:
            raise NoAnswer(
                msg("{name} did not end within {took_s:.0f} s", name=self.name, took_s=result.took_s),
                self._remedy(action),
                quote_trusted_last_line(result) or None,
            )
        return result

    def _read_secrets(self) -> list[tuple[str, str]]:
        files = (*self.params.secrets, ("password", self.params.password_file))
        return [(name, read_password(path)) for name, path in files if path]

    def _find_agent(self) -> str:
        """Return the path of the agent.

        Raises FenceFailed, also for an unreliable agent in a stored configuration.
        """
        problem = unsafe_reason(self.params.agent, dict(self.params.options))
        if problem:
            raise FenceFailed(problem, msg("replace it with a fence device that cuts the power"))
        tool = find_executable(*(f"{directory}/{self.params.agent}" for directory in AGENT_DIRECTORIES))
        if tool is None:
            raise FenceFailed(
                msg(
                    "{agent} is in none of {agent_directories}",
                    agent=self.params.agent,
                    agent_directories=", ".join(AGENT_DIRECTORIES),
                ),
                msg("install the package fence-agents, or put the agent into one of them"),
            )
        return tool

    def _to_error(self, result: CommandResult, problem: str = "") -> FenceFailed:
        return FenceFailed(
            problem or msg("{name} failed with status {status}", name=self.name, status=result.rc),
            self._remedy("status"),
            quote_trusted_last_line(result) or None,
        )

    def _remedy(self, action: str) -> str:
        return msg(
            "try '{agent}' by hand with action={action} and the options on its standard input",
            agent=self.params.agent,
            action=action,
        )


def _quote_value(value: str) -> str:
    """Quote a value if necessary: the agents' library strips spaces and one pair of quotes from each value."""
    return f'"{value}"' if value != value.strip() or value[:1] == value[-1:] == '"' else value
