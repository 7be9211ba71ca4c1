"""Says which resources a configuration change has stopped or left running, for the journal and the commands."""

from collections.abc import Mapping
from typing import Any

from sundog.messages import msg


def describe_effects(reply: Mapping[str, Any]) -> list[str]:
    """`reply` is that of the operation `apply` or `rollback`."""
    templates = {
        "stopped": msg("the rollback has stopped or restarted {names}"),
        "kept_running": msg("left running outside the cluster: {names}"),
    }
    return [template.format(names=", ".join(reply[key])) for key, template in templates.items() if reply.get(key)]
