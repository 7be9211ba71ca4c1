"""Compares the key files of a standby with the owner's, and notices when the owner's have changed."""

from collections.abc import Mapping, Sequence

from sundog.resource.parts._file_comparison import FileComparison

#: For each pool, the files that this process has last described, and their record.
_described: dict[str, tuple[Sequence[str], str]] = {}


def describe_files(pool: str, paths: Sequence[str]) -> dict[str, str]:
    """Return the hint for the standbys."""
    record = FileComparison().describe(paths)
    _described[pool] = paths, record
    return {_hint_key(pool): record} if paths else {}


def has_changed(pool: str) -> bool:
    paths, record = _described.get(pool, ((), ""))
    return bool(paths) and FileComparison().describe(paths) != record


def find_different(pool: str, paths: Sequence[str], known: Mapping[str, str]) -> list[str]:
    return FileComparison().find_different(paths, known.get(_hint_key(pool), ""))


def _hint_key(pool: str) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a start does not need it

    return hint_key(f"files {pool}")
