"""Codes of changes to the configuration, and of the nightly preflight."""
from typing import Dict

from sundog.codes.code import ERROR, NOTICE, WARNING, Code

CHANGES: Dict[str, Code] = {
    "RESOURCE-ADDED": Code(290, NOTICE, "owner", "a resource that was added to a running group has started"),
    "RESOURCE-NOT-ADDED": Code(
        291, ERROR, "owner",
        "a resource that was added to a running group does not start; the group runs on, but its next start may fail",
        "remove the cause and run `svcadm clear` on the instance, or run `sundog rollback`"),
    "PREFLIGHT-FAILED": Code(
        292, WARNING, "the node", "the nightly preflight has found that this standby could not take a group",
        "remove the cause that the line names, then run `sundog preflight`"),
    "PREFLIGHT-DONE": Code(293, NOTICE, "the node", "the nightly preflight has ended on this standby"),
}
