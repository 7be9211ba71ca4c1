"""A ClusterLabs fence agent (github.com/ClusterLabs/fence-agents, FenceAgentAPI.md): options by standard input.

One `name=value` a line. Exit status of `status`: 0 on, 2 off, 1 failed; of the other actions: 0 done. Some agents also
end with 2 when they are misused or lack a file: it means off only with the words that all of them print then.
"""

from sundog.config.model import FenceLevel
from sundog.config.sections import agents
from sundog.config.sections.agents import RESUMED, TIMED, Agent, objection, plain, time_of
from sundog.config.shape import Record
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed, NoAnswer, installed, secret
from sundog.solaris.run import Done, Run, run

TITLE = "ClusterLabs fence agent"
EXAMPLE = "{type: agent, agent: fence_ipmilan, options: {ip: 10.9.0.1}, password_file: /etc/sundog/bmc}"
Params = Agent
KEYS = agents.KEYS
check = agents.check

PLACES = ("/usr/sbin", "/usr/local/sbin", "/opt/local/sbin", "/opt/sundog/sbin")
_SAYS_OFF = "Status: OFF"


def build(spec: Record, cluster: str) -> Agent:
    return agents.build(spec)


def identity(spec: Record) -> tuple[str, ...]:
    if "agent" not in spec:
        return ()
    agent = str(spec.value("agent"))
    given = {name: found.value for name, found in spec.record("options").items()}
    controller = agents.controller(agent, given)
    return (controller, "") if controller else (agent, *sorted(f"{name}={value}" for name, value in given.items()))


def label(p: Agent) -> str:
    where = dict(p.options)
    return f"{p.agent} {where.get('ip', where.get('ipaddr', ''))}"


def takes_s(p: Agent) -> int:
    return time_of(p.agent, dict(p.options))


def device(level: FenceLevel, node: str, me: str) -> Device:
    return AgentDevice(level, node)


class AgentDevice(Device):
    def __init__(self, level: FenceLevel, node: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, Agent)
        self.params = level.params
        self.run = run
        self.resumes = level.params.agent in RESUMED

    def ready(self) -> None:
        self._tool()
        self._secrets()

    def status(self, patience_s: float) -> str:
        done = self._ask("status", patience_s)
        if done.ok:
            return ON
        if done.rc != 2:
            raise self._failure(done)
        if _SAYS_OFF not in done.out.splitlines():
            raise self._failure(done, f" without '{_SAYS_OFF}'")
        return OFF

    def off(self, patience_s: float) -> None:
        self._do("off", patience_s)

    def on(self, patience_s: float) -> None:
        self._do("on", patience_s)

    def _do(self, action: str, patience_s: float) -> None:
        done = self._ask(action, patience_s)
        if not done.ok:
            raise self._failure(done)

    def _ask(self, action: str, patience_s: float) -> Done:
        own = self.params
        tool = self._tool()
        given = [("action", action), *own.options, *self._secrets()]
        if (
            own.agent in TIMED
            and self.level.timeout_s > time_of(own.agent, dict(own.options))
            and "power_timeout" not in [plain(name) for name, _ in own.options]
        ):
            # Else it gives up before the time that the configuration gives it.
            given.append(("power_timeout", f"{self.level.timeout_s:.0f}"))
        lines = [f"{name}={_kept(value)}" for name, value in given]
        done = self.run([tool], timeout_s=patience_s, input="\n".join(lines) + "\n")
        if done.timed_out:
            raise NoAnswer(
                f"{self.name} did not end within {done.took_s:.0f} s", self._by_hand(action), done.last_line or None
            )
        return done

    def _secrets(self) -> list[tuple[str, str]]:
        files = (*self.params.secrets, ("password", self.params.password_file))
        return [(name, secret(path)) for name, path in files if path]

    def _tool(self) -> str:
        """Raises FenceFailed, also for an agent whose word is worth nothing: an earlier version took it."""
        why = objection(self.params.agent, dict(self.params.options))
        if why:
            raise FenceFailed(why, "put a device that cuts the power in its place")
        tool = installed(*(f"{place}/{self.params.agent}" for place in PLACES))
        if tool is None:
            raise FenceFailed(
                f"{self.params.agent} is in none of {', '.join(PLACES)}",
                "install the package fence-agents, or put the agent into one of them",
            )
        return tool

    def _failure(self, done: Done, how: str = "") -> FenceFailed:
        return FenceFailed(
            f"{self.name} failed with status {done.rc}{how}", self._by_hand("status"), done.last_line or None
        )

    def _by_hand(self, action: str) -> str:
        return f"try '{self.params.agent}' by hand with action={action} and the options on its standard input"


def _kept(value: str) -> str:
    """The agents' library takes blanks and a pair of quotes off each value."""
    return f'"{value}"' if value != value.strip() or value[:1] == value[-1:] == '"' else value
