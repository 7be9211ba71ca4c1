"""The reasons why a volume is not served, or would not be served in the same way after a failover."""

from collections.abc import Sequence

from sundog.messages import join, msg
from sundog.resource.parts.iscsi.lun_records import NOT_SERVED, PROPERTY
from sundog.solaris.storage import comstar

ABSENT = "absent"
MISSING = "missing"
UNNUMBERED = "unnumbered"
INVALID = "invalid"
COPIED = "copied"
DUPLICATE = "duplicate"
OTHER_GUID = "other-guid"
NO_UNIT = "no-unit"
FAILED = "failed"
OFFLINE = "offline"
HIDDEN = "hidden"
UNRECORDED = "unrecorded"
UNCOVERED = "uncovered"
IN_FILE = "in-file"
FOREIGN_VIEW = "foreign-view"
SEVERAL_LUNS = "several-luns"
UNLISTED_HOSTS = "unlisted-hosts"
ALL_HOSTS = "all-hosts"
ALL_TARGETS = "all-targets"
MANUAL_SETTING = "manual-setting"
UPDATE_FAILED = "update-failed"
#: A longer warning would be cut short.
MAX_DESCRIBED = 3
MAX_NAMED = 12


def describe(subject: str, code: str, detail: str, lun: str = "") -> str:
    """Return the sentence for one finding about a volume or the target."""
    command = f"zfs set {PROPERTY}=LUN {subject}"
    sentences = {
        ABSENT: msg("{missing} is not served", missing=subject),
        MISSING: msg("{volume} is not served, because there is no such volume", volume=subject),
        UNNUMBERED: msg(
            "{volume} is not served, because it has no LUN (to give it one: {command}; to leave it out, set '{none}')",
            volume=subject,
            command=command,
            none=NOT_SERVED,
        ),
        INVALID: msg(
            "{volume} is not served, because '{value}' is not a LUN (to give it one: {command})",
            volume=subject,
            value=detail,
            command=command,
        ),
        COPIED: msg(
            "{volume} is not served, because its LUN was recorded for {other} (to give it one: {command})",
            volume=subject,
            other=detail,
            command=command,
        ),
        DUPLICATE: msg(
            "{volume} is not served, because {other} has the same LUN or GUID (to change its LUN: {command})",
            volume=subject,
            other=detail,
            command=command,
        ),
        OTHER_GUID: msg(
            "{volume} is not served, because its GUID is no longer {guid} (to accept the new one: {command})",
            volume=subject,
            guid=detail,
            command=command,
        ),
        NO_UNIT: msg(
            "{volume} is not served, because it is not a logical unit (to create one: stmfadm create-lu {file})",
            volume=subject,
            file=comstar.VOLUME_DIRECTORIES[0] + subject,
        ),
        FAILED: msg("{volume} is not served: {error}", volume=subject, error=detail),
        OFFLINE: msg(
            "{volume} is not served, because its unit is offline (to end that: stmfadm online-lu {guid})",
            volume=subject,
            guid=detail,
        ),
        HIDDEN: msg(
            "{volume} is not served, because this target or host lacks its host groups: {groups}",
            volume=subject,
            groups=detail,
        ),
        UNRECORDED: msg("the LUN of {volume} is not recorded yet, and would not survive a failover", volume=subject),
        UNCOVERED: msg(
            "{volume} is a logical unit of no iscsi-target, and would not survive a failover (add it to a target, or: "
            "stmfadm delete-lu {guid}, which disconnects its initiators)",
            volume=subject,
            guid=detail,
        ),
        IN_FILE: msg(
            "the logical unit {guid} is stored in the file {path}, and would not survive a failover (create it on a "
            "volume, without a meta file)",
            guid=detail,
            path=subject,
        ),
        FOREIGN_VIEW: msg(
            "the view of {volume} for the target group {group} would not survive a failover",
            volume=subject,
            group=detail,
        ),
        SEVERAL_LUNS: msg(
            "{volume} has the LUNs {luns}, but at most one would survive a failover", volume=subject, luns=detail
        ),
        UNLISTED_HOSTS: msg(
            "the view of {volume} for the host group {group} would not survive a failover, because neither "
            "initiators nor host_groups names that group",
            volume=subject,
            group=detail,
        ),
        ALL_HOSTS: msg(
            "{volume} is visible to every initiator until the group's next start, because its view has no host group "
            "(to restrict it now: {command})",
            volume=subject,
            command=f"stmfadm remove-view -a -l {detail} && zfs set {PROPERTY}={lun} {subject}",
        ),
        ALL_TARGETS: msg(
            "{volume} is visible through every target of this host until the group's next start (create views with: "
            "stmfadm add-view -t {group})",
            volume=subject,
            group=detail,
        ),
        MANUAL_SETTING: msg(
            "'{setting}' was set on {target} with itadm, and would not survive a failover",
            setting=detail,
            target=subject,
        ),
        UPDATE_FAILED: msg("{target} could not be updated: {error}", target=subject, error=detail),
    }
    return sentences.get(code, f"{subject}: {code}")


def summarize(findings: Sequence[Sequence[str]]) -> str:
    """Return a warning that describes the first findings. The subjects come first, because health shortens the text."""
    sentences = [describe(*finding) for finding in findings[:MAX_DESCRIBED]]
    subjects = list(dict.fromkeys(finding[0] for finding in findings))
    if len(subjects) > 1:
        names = ", ".join(subjects[:MAX_NAMED]) + (", …" if len(subjects) > MAX_NAMED else "")
        sentences.insert(0, msg("{count} have problems: {volumes}", count=len(subjects), volumes=names))
    return join("; ", sentences)
