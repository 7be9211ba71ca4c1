"""Replies of the host check and the support bundle."""

from typing import Annotated

from sundog.control.replies.common import Reply, TextReply


class CheckHostReply(TextReply):
    """The result of `sundog check --here` on a node."""

    lacks: Annotated[list[str], "The missing prerequisites."]
    warnings: Annotated[list[str], "Other findings."]


class CollectReply(Reply):
    """A support bundle of one node."""

    file: Annotated[str, "The name of the archive."]
    content: Annotated[str, "The archive, in Base64."]
    missing: Annotated[dict[str, str], "The error for each part that could not be collected."]
