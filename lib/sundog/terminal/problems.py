"""Formats the problems that the coordinator reports, for `sundog status` and `sundog health`."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, Callable, Iterable

from sundog.health.problem import join_names
from sundog.language.records import localise_problem
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.status import HealthNotice, HealthProblem


#: If more problems have the same code, as when a node with many groups is down, the rest share a line.
MAX_LINES_PER_CODE = 4


def describe(problem: HealthProblem) -> str:
    """Return the message with its age and remedy."""
    message, remedy = (formatting.printable(localise_problem(problem, key)) for key in ("message", "remedy"))
    return msg(
        "{message} ({age}); {remedy}",
        message=message,
        age=formatting.format_age(problem["since_s"]),
        remedy=remedy,
    )


def describe_notice(notice: HealthNotice) -> str:
    return join("; ", (formatting.printable(localise_problem(notice, key)) for key in ("message", "remedy")))


def format_problems(
    problems: Iterable[HealthProblem], every: bool, prefix: Callable[[HealthProblem], str] = lambda problem: ""
) -> list[str]:
    """Return a line for each problem. Problems are sorted worst first, so those with the same code are adjacent."""
    result = []
    for _, run in groupby(problems, key=lambda problem: problem["code"]):
        alike = list(run)
        shown = len(alike) if every or len(alike) <= MAX_LINES_PER_CODE else MAX_LINES_PER_CODE - 1
        result += [prefix(problem) + describe(problem) for problem in alike[:shown]]
        if alike[shown:]:
            names = join_names(list(dict.fromkeys(problem["subject"]["name"] for problem in alike[shown:])))
            result.append(
                prefix(alike[0]) + msg("{count} more of this kind: {names}", count=len(alike) - shown, names=names)
            )
    return result
