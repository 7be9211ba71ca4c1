"""Compares a standby's pool with the source's manifest of the round that both have. Pure."""

from collections.abc import Container, Iterator, Mapping

from sundog._cautions import interrupting_users
from sundog.messages import join, msg, msg_in
from sundog.replication.model import Dataset, Manifest, ManifestDataset, PoolView
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.names import ROUND_SNAPSHOT, STAGING_PREFIX, absolute_name, is_round_snapshot
from sundog.replication.planning.properties import AUTO_SNAPSHOT, replicated_properties, standby_properties
from sundog.replication.planning.record import read_local_snapshots

MAX_DIFFERENCES = 100


def describe_comparison(manifest: Manifest, has_written: bool) -> str:
    """Say what `list_differences` compares."""
    snapshots = sum(len(dataset.snapshots) for dataset in manifest.datasets)
    compared = (
        msg(
            "compared names, snapshot GUIDs, origins and properties (datasets: {datasets}, snapshots: "
            "{snapshots}), and looked for writes on the standby",
            datasets=len(manifest.datasets),
            snapshots=snapshots,
        )
        if has_written
        else msg(
            "compared names, snapshot GUIDs, origins and properties (datasets: {datasets}, snapshots: "
            "{snapshots}), but this ZFS cannot show writes on the standby",
            datasets=len(manifest.datasets),
            snapshots=snapshots,
        )
    )
    return join("; ", (compared, msg("no file was read, so run 'zpool scrub' to check the data")))


def list_unknown_mountpoints(source: PoolView) -> tuple[str, ...]:
    """Name the mount points that the manifest only guesses, so that a copy which equals it may still be wrong."""
    return tuple(
        interrupting_users(
            msg(
                "{dataset}: a temporary mount point on the source hides the real one, which the standby may lack; "
                "unmount it until the next round is complete",
                dataset=dataset.name,
            )
        )
        for dataset in source.live.datasets
        if "mountpoint" in dataset.unknown_properties
    )[:MAX_DIFFERENCES]


def list_differences(view: PoolView, manifest: Manifest) -> tuple[str, ...]:
    differences = list(_find_differences(view, manifest))
    omitted = len(differences) - MAX_DIFFERENCES
    return (
        (*differences[:MAX_DIFFERENCES], msg("and {count} more", count=omitted)) if omitted > 0 else tuple(differences)
    )


def _find_differences(view: PoolView, manifest: Manifest) -> Iterator[str]:
    root = view.live.root
    recorded = describe_copy(view).round
    if recorded is None or recorded.guid != manifest.round.guid:
        yield msg("{root} does not have the complete round", root=root)
    present = {dataset.name: dataset for dataset in view.live.datasets}
    guids = {f"{dataset.name}@{each.name}": each.guid for dataset in present.values() for each in dataset.snapshots}
    local = read_local_snapshots(view)
    for wanted in manifest.datasets:
        name = absolute_name(root, wanted.name)
        if name in present:
            yield from _compare_dataset(present.pop(name), wanted, guids, local)
        else:
            yield msg("{name} is missing", name=name)
    yield from (
        msg("{name} exists only on the standby", name=name)
        for name in sorted(present)
        if f"/{STAGING_PREFIX}" not in name
    )


def _compare_dataset(
    dataset: Dataset, wanted: ManifestDataset, guids: Mapping[str, int], local: Container[int]
) -> Iterator[str]:
    for snapshot in wanted.snapshots:
        name = f"{dataset.name}@{snapshot.name}"
        if name not in guids:
            # A restarted source lists all its earlier rounds, also those that this standby has pruned or skipped.
            if snapshot == wanted.snapshots[-1] or not ROUND_SNAPSHOT.fullmatch(snapshot.name):
                yield msg("{name} is missing", name=name)
        elif guids[name] != snapshot.guid:
            yield msg(
                "{name} has the GUID {standby_guid}, and {guid} on the source",
                name=name,
                standby_guid=guids[name],
                guid=snapshot.guid,
            )
    listed = {snapshot.name for snapshot in wanted.snapshots}
    is_after_round = False
    for extra in dataset.snapshots:
        is_after_round = is_after_round or extra.guid == wanted.snapshots[-1].guid
        is_local = extra.guid in local or (is_after_round and not extra.written)
        if extra.name not in listed and not is_round_snapshot(extra) and not is_local:
            yield msg("{dataset}@{extra} exists only on the standby", dataset=dataset.name, extra=extra.name)
    if dataset.written:
        yield msg(
            "{dataset} has {written} bytes that were written on the standby",
            dataset=dataset.name,
            written=dataset.written,
        )
    if wanted.origin is not None and guids.get(dataset.origin or "") != wanted.origin:
        yield msg("{dataset} is not a clone of the same snapshot as on the source", dataset=dataset.name)
    actual = replicated_properties(dataset.properties)
    expected = standby_properties(wanted.properties, is_root=not wanted.name)
    if dataset.encryption_root != dataset.name:
        expected.pop("keylocation", None)
    for prop in sorted(actual.keys() | expected.keys()):
        if actual.get(prop) != expected.get(prop):
            is_overridden = prop == "readonly" or prop.startswith(AUTO_SNAPSHOT)
            place = msg("every standby") if is_overridden else msg_in("replication", "the source")
            yield (
                msg(
                    "{dataset}: {prop} is {actual}, and {expected} on {place}",
                    dataset=dataset.name,
                    prop=prop,
                    actual=actual.get(prop, msg("not set")),
                    expected=expected.get(prop, msg("not set")),
                    place=place,
                )
            )
