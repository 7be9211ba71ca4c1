"""Which properties are replicated, and the steps that make a dataset's properties equal to the source's."""

from __future__ import annotations

from collections.abc import Mapping

from sundog.replication.model import ClearProperty, Dataset, PlanStep, SetProperties, Tree
from sundog.replication.planning.names import KEPT_PROPERTY, SCRATCH_PROPERTY, is_within

#: These arrive in the stream, or cannot be set.
FIXED = frozenset(
    {"casesensitivity", "encryption", "filesystem_count", "keyformat", "mlslabel", "normalization", "pbkdf2iters"}
    | {"receive_resume_token", "snapshot_count", "utf8only", "version", "volblocksize", "volsize"}
)
QUOTAS = ("filesystem_limit", "quota", "refquota", "snapshot_limit")
SIZE_QUOTAS = ("quota", "refquota")
#: The quotas that a takeover tries if the data exceeds the configured one, in percent of it, largest first.
FALLBACK_PERCENTAGES = (200, 105)
RESERVATIONS = ("refreservation", "reservation")
#: ZFS rejects one of these if it does not fit the space in use. That must not prevent a round or a takeover.
SPACE_PROPERTIES = frozenset(QUOTAS + RESERVATIONS)
#: These only tune how data is stored or cached, so a copy does without a value that its pool rejects. Any property that
#: is not known to be harmless may decide on mounts, shares or access, and is required.
TUNING_PROPERTIES = frozenset(
    {"checksum", "compression", "copies", "dedup", "dnodesize", "logbias", "primarycache", "recordsize"}
    | {"redundant_metadata", "secondarycache", "special_small_blocks"}
    | {"defaultreadlimit", "defaultwritelimit", "readlimit", "writelimit"}
)
#: A property that cannot be inherited stays local for ever, so a local default counts as no value.
DEFAULTS = {
    **dict.fromkeys(("quota", "refquota", *RESERVATIONS), ("0", "none")),
    **dict.fromkeys(("filesystem_limit", "snapshot_limit"), (str((1 << 64) - 1), "none")),
    "canmount": ("on",),
    "keylocation": ("prompt", "none"),
}
#: Selects datasets for time-slider and zfs-auto-snapshot. With a suffix such as ":daily", it applies to one schedule.
AUTO_SNAPSHOT = "com.sun:auto-snapshot"
#: Set on the root of a standby's copy, and on every store.
PROTECTIONS = {"readonly": "on", AUTO_SNAPSHOT: "false"}


def replicated_properties(properties: Mapping[str, str]) -> dict[str, str]:
    return {
        name: value
        for name, value in properties.items()
        if name not in FIXED and name not in (KEPT_PROPERTY, SCRATCH_PROPERTY) and value not in DEFAULTS.get(name, ())
    }


def standby_properties(properties: Mapping[str, str], is_root: bool) -> dict[str, str]:
    """Make a copy read-only, so that it can be mounted and read: even a new access time would stop the next receive.

    Also turn its automatic snapshots off, because each would spoil a receive that is running.
    """
    others = {name: value for name, value in properties.items() if name != "readonly"}
    others.update((name, "false") for name in properties if name.startswith(AUTO_SNAPSHOT))
    return {**others, **PROTECTIONS} if is_root else others


def change_properties(dataset: Dataset, wanted: Mapping[str, str]) -> tuple[list[PlanStep], list[PlanStep]]:
    """Return the steps for ordinary properties, and those for quotas and reservations, which may fail."""
    present = replicated_properties(dataset.properties)
    wanted = replicated_properties(wanted)
    if dataset.encryption_root != dataset.name:
        wanted.pop("keylocation", None)
    cleared = sorted(present.keys() - wanted.keys() | dataset.properties.keys() & {SCRATCH_PROPERTY})
    changed = {name: value for name, value in wanted.items() if present.get(name) != value}
    steps: list[PlanStep] = [ClearProperty(dataset.name, name) for name in cleared if name not in SPACE_PROPERTIES]
    ordinary = {name: value for name, value in changed.items() if name not in SPACE_PROPERTIES}
    required = {name: value for name, value in ordinary.items() if name not in TUNING_PROPERTIES}
    if required:
        steps.append(SetProperties(dataset.name, required))
    for name in sorted(ordinary.keys() & TUNING_PROPERTIES):
        steps.append(SetProperties(dataset.name, {name: ordinary[name]}, is_optional=True))
    space: list[PlanStep] = [ClearProperty(dataset.name, name) for name in cleared if name in SPACE_PROPERTIES]
    space += [SetProperties(dataset.name, {name: changed[name]}) for name in sorted(changed.keys() - ordinary.keys())]
    return steps, space


def set_required_properties(dataset: Dataset, wanted: Mapping[str, str]) -> list[PlanStep]:
    """Set the new values that a takeover cannot do without. `readonly` and `keylocation` wait for the arrangement."""
    present = replicated_properties(dataset.properties)
    later = SPACE_PROPERTIES | TUNING_PROPERTIES | {"keylocation"}
    changed = {
        name: value
        for name, value in standby_properties(replicated_properties(wanted), is_root=False).items()
        if name not in later and present.get(name) != value
    }
    return [SetProperties(dataset.name, changed)] if changed else []


def raise_quotas(dataset: Dataset, wanted: Mapping[str, str]) -> list[PlanStep]:
    """Follow a raised quota before the round is complete, because its data may not fit under the old one."""
    present = replicated_properties(dataset.properties)
    steps: list[PlanStep] = []
    for name in (name for name in QUOTAS if name in present):
        if name not in wanted:
            steps.append(ClearProperty(dataset.name, name))
        elif wanted[name].isdecimal() and present[name].isdecimal() and int(wanted[name]) > int(present[name]):
            steps.append(SetProperties(dataset.name, {name: wanted[name]}))
    return steps


def lift_quotas(tree: Tree, full: str) -> list[PlanStep]:
    """Remove the quotas that apply to a dataset whose receive has run out of space. The arrangement sets them again.

    The source has enforced them already. The same data takes more room during a receive, or in a pool of another shape.
    """
    return [
        ClearProperty(dataset.name, name)
        for dataset in tree.datasets
        if is_within(full, dataset.name)
        for name in (SIZE_QUOTAS if dataset.name == full else ("quota",))
        if name in replicated_properties(dataset.properties)
    ]


def set_fallback_quotas(dataset: Dataset, wanted: Mapping[str, str]) -> list[PlanStep]:
    """Approach each missing quota from above. ZFS lets data exceed a quota a little, but then refuses to set it."""
    present = replicated_properties(dataset.properties)
    return [
        SetProperties(dataset.name, {name: str(int(wanted[name]) * percentage // 100)})
        for name in SIZE_QUOTAS
        if name not in present and wanted.get(name, "").isdecimal()
        for percentage in FALLBACK_PERCENTAGES
    ]
