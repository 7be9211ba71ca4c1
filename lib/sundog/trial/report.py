"""The report of a trial: steps, then every command with its status, time and output. Nothing of others' things."""

import re
import shlex
from typing import Any, Mapping, Sequence

from sundog.solaris.columns import fields
from sundog.solaris.run import Done
from sundog.text import shorten
from sundog.trial.course import FAILED, PASSED, SKIPPED, Outcome
from sundog.trial.made import NAME
from sundog.trial.standins import StandIns

#: What the trial's own things are called.
OURS = (NAME, "sdtrial")
#: They tell of the host alone.
WHOLE = ("uname", "tail")
MOST_LINES = 40
MOST_LETTERS = 300
#: Listings of all that a host has, the kind of thing that they name, and in which field.
LISTINGS = (
    ("zoneadm list", "zone", 1, ":"),
    ("zpool list", "pool", 0, "\t"),
    ("ipadm show-addr", "link", 0, ":"),
    ("ipadm show-if", "link", 0, ":"),
    ("dladm show-link", "link", 0, ":"),
)


def learn(standins: StandIns, done: Done) -> None:
    """Names that a listing has of things which are not the trial's."""
    command = " ".join([done.argv[0].rpartition("/")[2], *done.argv[1:]])
    if command.startswith("fuser"):
        standins.learn("user", re.findall(r"\(([^)]*)\)", done.err))
    for beginning, kind, at, mark in LISTINGS:
        if command.startswith(beginning) and done.ok:
            rows = [fields(line) if mark == ":" else line.split(mark) for line in done.out.splitlines()]
            found = [row[at].partition("/")[0] for row in rows if len(row) > at]
            standins.learn(kind, [name for name in found if not name.startswith(OURS)])


def written(
    outcomes: Sequence[Outcome],
    facts: Mapping[str, Mapping[str, Any]],
    standins: StandIns,
    ours: Sequence[str] = (),
    more: Sequence[str] = (),
) -> str:
    """`facts`: of each host by its name. `ours`: further words that the trial's things go by. `more`: lines to add."""
    for name in facts:
        standins.learn("host", [name, name.partition(".")[0]])
        standins.learn("domain", [name.partition(".")[2]])
    for outcome in outcomes:
        for _, done in outcome.commands:
            learn(standins, done)
    lines = ["Sundog trial report", ""]
    for name, about in facts.items():
        lines.append(
            f"{name}: {about['release']} ({about['machine']}), sundog {about['sundog']}, python "
            f"{about['python']}, brands: {' '.join(about['brands']) or 'not known'}"
        )
    lines += ["", summary(outcomes), "", *(row(number, one) for number, one in enumerate(outcomes, 1)), *more]
    for number, one in enumerate(outcomes, 1):
        lines += ["", f"== {number} {one.text}"] if one.commands else []
        for host, done in one.commands:
            lines += commanded(f"{host}# " if len(facts) > 1 else "# ", done, [*OURS, *ours])
    return standins.text("\n".join(lines) + "\n")


def summary(outcomes: Sequence[Outcome]) -> str:
    """ "14 steps: 13 passed, 1 failed; 41 s"."""
    count: dict[str, int] = {
        verdict: sum(one.verdict == verdict for one in outcomes) for verdict in (PASSED, FAILED, SKIPPED)
    }
    said = ", ".join(f"{number} {verdict}" for verdict, number in count.items() if number)
    return f"{len(outcomes)} steps: {said}; {sum(one.took_s for one in outcomes):.0f} s"


def row(number: int, one: Outcome) -> str:
    return f"{number:2d} {one.verdict:7s} {one.took_s:6.1f} s  {one.text}" + (f": {one.said}" if one.said else "")


def commanded(prompt: str, done: Done, ours: Sequence[str]) -> list[str]:
    how = "did not end in time" if done.timed_out else f"status {done.rc}"
    command = " ".join(map(shlex.quote, done.argv))
    about_us = any(word in command for word in ours) or done.argv[0].rpartition("/")[2] in WHOLE
    lines = [f"{prompt}{command}    [{how}, {done.took_s:.2f} s]"]
    for text in (done.out, done.err):
        said = [line.rpartition("\r")[2].rstrip() for line in re.split(r"\r?\n", text) if line.strip()]
        # A command that lists all that a host has is told as far as it concerns the trial.
        kept = said if about_us or not done.ok else [line for line in said if any(word in line for word in ours)]
        if len(kept) > MOST_LINES:
            kept = [*kept[: MOST_LINES // 2], f"(left out: {len(kept) - MOST_LINES})", *kept[-MOST_LINES // 2 :]]
        lines += [f"  {shorten(line, MOST_LETTERS)}" for line in kept]
        if len(said) > len(kept) and not about_us and done.ok:
            lines.append(f"  (left out, as about other things: {len(said) - len(kept)})")
    return lines
