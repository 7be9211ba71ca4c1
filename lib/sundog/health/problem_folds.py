"""Arranges the problems of a status by `caused_by`, for the commands and the alerts."""

from collections.abc import Mapping, Sequence
from typing import Any


def fold_problems[Row: Mapping[str, Any]](problems: Sequence[Row]) -> list[list[Row]]:
    """Return a list for each root cause: the cause, then its consequences. Each list ranks as its worst problem.

    A problem stands alone if its cause was filtered out.
    """
    positions = {problem["id"]: position for position, problem in enumerate(problems) if "id" in problem}
    folds: dict[int, list[Row]] = {}
    for position, problem in enumerate(problems):
        root = positions.get(problem.get("caused_by"), position)
        fold = folds.setdefault(root, [problems[root]])
        if root != position:
            fold.append(problem)
    return list(folds.values())
