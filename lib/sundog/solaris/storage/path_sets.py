"""Compares a path or a dataset's name with many others, at a cost that does not depend on their number."""

from collections.abc import Iterable


def list_enclosing(path: str) -> list[str]:
    """Return the path and all above it, nearest first and without final slashes. The root directory is thus ""."""
    enclosing = [path.rstrip("/")]
    while "/" in enclosing[-1]:
        enclosing.append(enclosing[-1].rpartition("/")[0])
    return enclosing


class PathSet:
    def __init__(self, paths: Iterable[str]) -> None:
        self._paths = {path.rstrip("/") for path in paths}

    def covers(self, path: str) -> bool:
        """Return whether the path is a member, or lies below one."""
        return not self._paths.isdisjoint(list_enclosing(path))

    def has_ancestor_of(self, path: str) -> bool:
        return not self._paths.isdisjoint(list_enclosing(path)[1:])
