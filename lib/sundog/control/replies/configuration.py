"""Replies about the configuration and its versions."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import LayoutFailure, Reply, TextReply
from sundog.control.replies.forecasts import ReadinessFinding
from sundog.control.replies.groups import MethodLog


class AutomaticRollback(TypedDict):
    """The automatic rollback of a failed change."""

    version: Annotated[int, "The version that failed."]
    restored: Annotated[int, "The version that was restored."]
    failed: Annotated[dict[str, str], "The reason for each group that did not recover."]


class ApplyReply(TextReply):
    """The result of applying a configuration."""

    version: Annotated[int | None, "The version that is active now."]
    leaving: NotRequired[
        Annotated[
            dict[str, str],
            "Nodes to be removed that are not empty yet, each with the reason. If present, repeat the request.",
        ]
    ]
    failed: NotRequired[Annotated[dict[str, str], "The reason for each group that failed."]]
    layout_failures: NotRequired[Annotated[list[LayoutFailure], "Nodes that cannot set up SMF instances."]]
    unverified: NotRequired[Annotated[dict[str, str], "The reason for each group that could not be verified."]]
    rolled_back: NotRequired[Annotated[AutomaticRollback | None, "The automatic rollback; null if there was none."]]
    not_rolled_back: NotRequired[Annotated[str, "The reason why the automatic rollback failed."]]
    output: NotRequired[Annotated[dict[str, list[MethodLog]], "The last log lines of up to five groups that failed."]]
    stopped: NotRequired[Annotated[list[str], "After a rollback: the resources that it has stopped or restarted."]]
    kept_running: NotRequired[Annotated[list[str], "The removed resources that keep running, as GROUP.RESOURCE."]]
    notes: NotRequired[Annotated[dict[str, list[str]], "By node: what was done for those, and what remains to do."]]


class RollbackReply(ApplyReply):
    """The result of restoring an earlier configuration."""

    restored: Annotated[int, "The version that was restored."]


class NodeReplaceReply(TextReply):
    """The result of revoking a node's vote."""

    version: Annotated[int, "The configuration version afterwards."]


class LayoutReply(Reply):
    """The result of setting up the SMF instances of a configuration on this node."""

    causes: Annotated[dict[str, str], "The error for each group that could not be set up."]
    run: Annotated[str, "Identifies the current run of the coordinator."]


class AdoptableReply(Reply):
    """The resources that a configuration would adopt on this node."""

    resources: Annotated[list[str], "Each as GROUP.RESOURCE."]
    active: NotRequired[Annotated[list[str], "The added resources that are active here, whether adoptable or not."]]
    unchecked: NotRequired[Annotated[list[str], "The added resources whose check has given no result."]]


class ZoneEditReply(Reply):
    """A zone's change with zonecfg on one node, and whether it was adopted or discarded."""

    node: Annotated[str, "The node; empty if none was named and the group has no owner."]
    digest: Annotated[str, "Identifies the change; empty if the node has none."]
    lines: Annotated[list[str], "The unified diff from the zone's file to the node's configuration."]
    warnings: Annotated[list[str], "What the operator should know before confirming, such as another node's change."]
    changed: Annotated[bool, "Whether the change was adopted or discarded."]
    version: NotRequired[Annotated[int, "The version of the configuration that has adopted it."]]


class ZoneForgetReply(Reply):
    """What remains of removed zones."""

    notes: Annotated[dict[str, list[str]], "By node, what the operator must still do there."]


class LocalZoneEditReply(Reply):
    """A zone's newest change with zonecfg on this node."""

    file: Annotated[str, "The name of the zone's file."]
    text: Annotated[str, "The changed configuration; empty if there is none."]
    is_outdated: Annotated[bool, "Whether the zone's file has changed since the version that was edited."]
    is_manual: Annotated[bool, "Whether the zone was configured by hand here, so that this node ignores its file."]


class ReleasedReply(Reply):
    """Whether a resource leaves the cluster while it runs."""

    released: Annotated[bool, "True if its stop method must do nothing."]


class ReleaseFinishReply(Reply):
    """The end of a release on this node."""

    notes: Annotated[list[str], "The completed steps, and those that the operator must still take."]


class ConfigurationCheck(TypedDict):
    """Whether one node could run what is new in a configuration."""

    checked: Annotated[bool, "False if the node could not be checked."]
    errors: Annotated[list[str], "Problems that prevent the change."]
    warnings: Annotated[list[str], "Problems that do not prevent it."]
    lacks: NotRequired[Annotated[dict[str, list[str]], "The missing prerequisites among the warnings, by group."]]
    missing_data: NotRequired[Annotated[dict[str, str], "Between nodes only: the data that the node lacks, by group."]]
    unfit: NotRequired[Annotated[list[str], "The groups that could not start on the node."]]
    findings: NotRequired[Annotated[dict[str, list[ReadinessFinding]], "The findings of each group that has any."]]
    start_faults: NotRequired[
        Annotated[dict[str, list[str]], "By group, the changed resources whose start would fail before and after."]
    ]


class CheckReply(Reply):
    """This node's check of a configuration."""

    check: Annotated[ConfigurationCheck, "The result."]


class GroupImpact(TypedDict):
    """The effect of a configuration change on one group."""

    group: Annotated[str, "The group."]
    action: Annotated[str, "`stop`, `restart`, `move`, `extend`, `start` or `keep`."]
    node: Annotated[str | None, "The present owner."]
    to: Annotated[str | None, "The owner afterwards."]
    why: Annotated[str, "The reason."]
    seconds: Annotated[float | None, "The expected duration, from earlier ones."]
    stops: Annotated[list[str], "The resources that a restart stops."]
    starts: Annotated[list[str], "The resources that a restart starts."]
    keeps: Annotated[list[str], "The resources that keep running meanwhile."]


class ConfigurationDiff(TypedDict):
    """The effects of a configuration change, as in `sundog diff --json`."""

    version: Annotated[int, "The active version."]
    same: Annotated[bool, "True if the configuration is already active."]
    text: Annotated[str, "A summary, for people."]
    lines: Annotated[list[str], "The differences between the files."]
    groups: Annotated[list[GroupImpact], "The effect on each group concerned."]
    settings: Annotated[list[str], "The cluster-wide settings that change."]
    nodes_added: Annotated[list[str], "The nodes that are added."]
    nodes_removed: Annotated[list[str], "The nodes that are removed."]
    interrupts: Annotated[bool, "True if a running group would be interrupted."]
    next_boot: Annotated[list[str], "The zones, as GROUP.RESOURCE, whose restart `--next-boot` would avoid."]
    refusal: Annotated[str | None, "The reason why `apply` would refuse the change; null otherwise."]
    needs_consent: NotRequired[Annotated[bool, "Whether `accept_outage` would end the refusal."]]
    hosts: Annotated[dict[str, ConfigurationCheck], "The check of each node; empty if none was made."]
    kept_running: NotRequired[Annotated[list[str], "The removed resources that would keep running."]]


class DiffReply(Reply):
    """A preview of a configuration change."""

    diff: Annotated[ConfigurationDiff, "The preview."]


class ExportReply(Reply):
    """One version of the configuration."""

    version: Annotated[int, "The version."]
    source: Annotated[str, "The text of cluster.yaml."]
    files: Annotated[dict[str, str], "The text of each file that it names."]


class VersionRow(TypedDict):
    """One version in the configuration history."""

    version: Annotated[int, "The version."]
    time: Annotated[int, "The time at which it was applied, in seconds since 1970."]
    change: Annotated[str, "A summary of the change."]
    author: Annotated[str, "The operator."]
    comment: Annotated[str, "The operator's comment."]
    digest: Annotated[str, "The digest; empty if an earlier release recorded the version."]
    original: Annotated[bool, "True if the node that applied the version wrote this entry."]
    undoes: Annotated[int, "The failed version that it rolled back automatically, or 0."]
    adopted: NotRequired[Annotated[str, "The added resources that were already running, with spaces between them."]]


class VersionsReply(Reply):
    """The configuration history."""

    version: Annotated[int, "The active version."]
    here: Annotated[int | None, "The version on this node; null until the node has the active one."]
    previous: NotRequired[Annotated[int, "The version that a rollback restores, if the request asked for it."]]
    versions: Annotated[list[VersionRow], "The versions that are kept, the oldest first."]
