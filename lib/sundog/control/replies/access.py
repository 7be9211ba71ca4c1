"""Replies about rights and secrets."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import ChangedReply, Reply


class UserRights(TypedDict):
    """The rights of a user. Each flag includes the ones before it."""

    read: Annotated[bool, "May see the whole cluster."]
    manage: Annotated[bool, "May manage all groups."]
    configure: Annotated[bool, "May change the configuration."]
    groups: Annotated[list[str], "Groups that the user may see and manage without these flags."]
    zones: NotRequired[
        Annotated[dict[str, list[str]], "By group, the zones that the user may restart and suspend in other groups."]
    ]
    parts: NotRequired[Annotated[dict[str, list[str]], "By group, the resources and monitors of those zones."]]


class RightsReply(Reply):
    """The rights of the caller."""

    user: Annotated[str, "The user."]
    rights: Annotated[UserRights, "The rights."]


class NodeRights(TypedDict):
    """A user's rights on one node."""

    rights: Annotated[UserRights | None, "The rights; null with `error` or `pending`."]
    error: Annotated[str, "The error; empty otherwise."]
    pending: NotRequired[Annotated[str, "Only if the node is down or lacks the user, and follows later: why."]]


class AppliedRightsReply(Reply):
    """The rights that some users have directly on one node."""

    granted: Annotated[list[list[str]], "For each right: the user, `cluster`, `group` or `zone`, and its name."]
    missing_users: Annotated[list[str], "The users who have no account there."]
    errors: Annotated[dict[str, str], "By user, why a record could not be applied."]


class AllowReply(ChangedReply):
    """A user's rights after a change."""

    user: Annotated[str, "The user."]
    hosts: Annotated[dict[str, NodeRights], "The rights by node."]
    zones: Annotated[list[str], "The request's `zones`."]


class SecretRow(TypedDict):
    """One secret. No reply contains its value."""

    name: Annotated[str, "The secret."]
    file: Annotated[str, "The file that holds it."]
    in_use: Annotated[bool, "True if the configuration names that file."]
    by: Annotated[str, "The operator who set it."]
    time: Annotated[str, "The time at which it was set, in UTC."]
    hosts: Annotated[dict[str, str], "Its state on each node: `ok`, `missing`, `modified`, `outdated` or `unknown`."]


class SecretsReply(Reply):
    """Lists secrets."""

    secrets: Annotated[list[SecretRow], "The secrets."]
    unreached: Annotated[dict[str, str], "The error for each node that did not reply."]


class SecretDelivery(TypedDict):
    """The delivery of a secret to one node."""

    error: Annotated[str, "The error; empty if the node has the change."]
    up: Annotated[bool, "True if the node is a member now."]


class SecretChangeReply(ChangedReply):
    """The result of setting or removing a secret."""

    name: Annotated[str, "The secret."]
    file: Annotated[str, "The file that holds it."]
    hosts: Annotated[dict[str, SecretDelivery], "The delivery by node."]
