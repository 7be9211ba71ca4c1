"""The exit codes of OCF resource agents, and the result of one action."""

from collections.abc import Mapping
from enum import IntEnum
from typing import NamedTuple

from sundog.messages import msg


class OcfCode(IntEnum):
    SUCCESS = 0
    ERR_GENERIC = 1
    ERR_ARGS = 2
    ERR_UNIMPLEMENTED = 3
    ERR_PERM = 4
    ERR_INSTALLED = 5
    ERR_CONFIGURED = 6
    NOT_RUNNING = 7
    RUNNING_PROMOTED = 8
    FAILED_PROMOTED = 9
    DEGRADED = 190
    DEGRADED_PROMOTED = 191


#: Pacemaker's hard errors, and its fatal one: another try on this node cannot succeed. All other errors are soft.
PERMANENT_ERRORS: Mapping[int | None, str] = {
    OcfCode.ERR_ARGS: msg("correct params, or create what they name on this node"),
    OcfCode.ERR_UNIMPLEMENTED: msg("use an agent that implements start, stop and monitor"),
    OcfCode.ERR_PERM: msg("check the permissions of the files that the agent uses"),
    OcfCode.ERR_INSTALLED: msg("install the agent and what it needs on this node"),
    OcfCode.ERR_CONFIGURED: msg("correct params; with these, no node can run the resource"),
}
#: With these codes, an agent refuses to work at all with its parameters, or without its programs.
REFUSALS = (OcfCode.ERR_ARGS, OcfCode.ERR_INSTALLED, OcfCode.ERR_CONFIGURED)


class ActionResult(NamedTuple):
    """`code` is None after a timeout. `reason` is the agent's exit reason, or else its last error message."""

    agent: str
    action: str
    code: int | None
    reason: str
    output: str
    timeout_s: float

    @property
    def is_success(self) -> bool:
        return self.code in (OcfCode.SUCCESS, OcfCode.DEGRADED)

    def __str__(self) -> str:
        if self.code is None:
            outcome = msg(
                "{action} of agent {agent} timed out after {timeout_s:g} s",
                action=self.action,
                agent=self.agent,
                timeout_s=self.timeout_s,
            )
        elif self.code < 0:
            outcome = msg(
                "{action} of agent {agent} was killed by signal {signal}",
                action=self.action,
                agent=self.agent,
                signal=-self.code,
            )
        elif self.code in list(OcfCode):
            outcome = msg(
                "{action} of agent {agent} returned {name} ({code})",
                action=self.action,
                agent=self.agent,
                name=f"OCF_{OcfCode(self.code).name}",
                code=self.code,
            )
        else:
            outcome = msg(
                "{action} of agent {agent} returned status {code}", action=self.action, agent=self.agent, code=self.code
            )
        return msg("{outcome}: {output}", outcome=outcome, output=self.reason) if self.reason else outcome
