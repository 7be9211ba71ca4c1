"""Formats the problems that the coordinator reports, for `sundog status` and `sundog health`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import groupby
from typing import TYPE_CHECKING

from sundog.health.problem import join_names
from sundog.health.problem_folds import fold_problems
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.status import HealthNotice, HealthProblem


#: If more problems have the same code, as when a node with many groups is down, the rest share a line.
MAX_LINES_PER_CODE = 4
#: The messages of these problems quote their cause, which a consequence need not repeat.
_SHORT_FORMS = {
    "failure-recorded": msg("group {group} has a fail count"),
    "no-standby": msg("group {group} has no ready standby"),
    "standby-not-ready": msg("standby {node} is not ready for group {group}"),
}


def describe(problem: HealthProblem) -> str:
    """Return the message with its age and remedy."""
    message, remedy = (formatting.printable(translate(problem[key])) for key in ("message", "remedy"))
    return msg(
        "{message} ({age}); {remedy}",
        message=message,
        age=formatting.format_age(problem["since_s"]),
        remedy=remedy,
    )


def describe_notice(notice: HealthNotice) -> str:
    return join("; ", (formatting.printable(translate(notice[key])) for key in ("message", "remedy")))


def format_problems(
    problems: Iterable[HealthProblem], every: bool, prefix: Callable[[HealthProblem], str] = lambda problem: ""
) -> list[str]:
    """Return a line for each root cause with its remedy, and below it a line for each consequence.

    Consequences are indented, unless they have a `prefix`: programs look for that at the start of a line.
    """
    lines = []
    folds = fold_problems(list(problems))
    for (_, is_alone), run in groupby(folds, key=lambda fold: (fold[0]["code"], len(fold) == 1)):
        if is_alone:
            lines += _format_alike([fold[0] for fold in run], every, prefix, describe)
            continue
        for root, *consequences in run:
            lines.append(prefix(root) + describe(root))
            if not every:
                consequences = _omit_waiting_groups(root, consequences)
            for _, alike in groupby(consequences, key=lambda problem: problem["code"]):
                texts = _format_alike(list(alike), every, prefix, describe if every else _describe_consequence)
                lines += texts if prefix(root) else ["  - " + text for text in texts]
    return lines


def _omit_waiting_groups(root: HealthProblem, consequences: Sequence[HealthProblem]) -> list[HealthProblem]:
    """A silent site already names the groups that wait for it, and the command that starts them."""
    waiting = root["site"].get("waiting", ()) if "site" in root else ()
    return [problem for problem in consequences if problem.get("group") not in waiting]


def _describe_consequence(problem: HealthProblem) -> str:
    if problem["code"] in _SHORT_FORMS:
        return _SHORT_FORMS[problem["code"]].format(group=problem["group"], node=problem["node"])
    return formatting.printable(translate(problem["message"]))


def _format_alike(
    alike: Sequence[HealthProblem],
    every: bool,
    prefix: Callable[[HealthProblem], str],
    describe_one: Callable[[HealthProblem], str],
) -> list[str]:
    shown = len(alike) if every or len(alike) <= MAX_LINES_PER_CODE else MAX_LINES_PER_CODE - 1
    lines = [prefix(problem) + describe_one(problem) for problem in alike[:shown]]
    if alike[shown:]:
        names = join_names(list(dict.fromkeys(problem["subject"]["name"] for problem in alike[shown:])))
        lines.append(
            prefix(alike[0]) + msg("{count} more of this kind: {names}", count=len(alike) - shown, names=names)
        )
    return lines
