"""The exit codes of OCF resource agents, and the result of one action."""

from enum import IntEnum
from typing import Mapping, NamedTuple, Optional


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
PERMANENT_ERRORS: Mapping[Optional[int], str] = {
    OcfCode.ERR_ARGS: "correct params, or create what they name on this node",
    OcfCode.ERR_UNIMPLEMENTED: "use an agent that implements start, stop and monitor",
    OcfCode.ERR_PERM: "check the permissions of the files that the agent uses",
    OcfCode.ERR_INSTALLED: "install the agent and what it needs on this node",
    OcfCode.ERR_CONFIGURED: "correct params; with these, no node can run the resource",
}
#: With these codes, an agent refuses to work at all with its parameters, or without its programs.
REFUSALS = (OcfCode.ERR_ARGS, OcfCode.ERR_INSTALLED, OcfCode.ERR_CONFIGURED)


class ActionResult(NamedTuple):
    """`code` is None after a timeout. `reason` is the agent's exit reason, or else its last error message."""

    agent: str
    action: str
    code: Optional[int]
    reason: str
    output: str
    timeout_s: float

    @property
    def is_success(self) -> bool:
        return self.code in (OcfCode.SUCCESS, OcfCode.DEGRADED)

    def __str__(self) -> str:
        if self.code is None:
            outcome = f"timed out after {self.timeout_s:g} s"
        elif self.code < 0:
            outcome = f"was killed by signal {-self.code}"
        elif self.code in list(OcfCode):
            outcome = f"returned OCF_{OcfCode(self.code).name} ({self.code})"
        else:
            outcome = f"returned status {self.code}"
        return f"{self.action} of agent {self.agent} {outcome}" + (f": {self.reason}" if self.reason else "")
