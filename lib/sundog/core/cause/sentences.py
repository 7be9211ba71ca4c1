"""Renders causes as sentences for people. Nothing reads these sentences back, so their wording is free to change."""

from typing import Mapping

from sundog.core.cause import legacy
from sundog.core.cause.codes import Cause, Causes

#: Code -> template, with the placeholders of legacy.py. To reword a cause, add its code here after the legacy ones.
TEMPLATES: Mapping[str, str] = {**legacy.ENCODING}


def sentence(cause: Cause) -> str:
    """Render one cause. A code of a later version is shown as it is, with its detail."""
    note = f": {cause.detail}" if cause.detail else ""
    template = TEMPLATES.get(cause.code)
    if template is None:
        return f"{cause.code}{note}"
    finding = f"{cause.resource}: {check_result(cause)}" if cause.resource else check_result(cause)
    return template.format(node=cause.node, group=cause.group, detail=cause.detail, note=note, finding=finding)


def reason(causes: Causes) -> str:
    """Render all causes of a group's state as one line."""
    return "; ".join(sentence(one) for one in causes)


def check_result(cause: Cause) -> str:
    """Render what was found, for a sentence that names the resource already."""
    return f"monitor {cause.monitor}: {cause.detail}" if cause.monitor else cause.detail
