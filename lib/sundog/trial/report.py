"""Renders the self-test's report: the steps, then each command with its status, duration and output.

Output about objects that do not belong to the self-test is omitted or anonymised.
"""

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Any

from sundog.messages import join, msg
from sundog.solaris.parsable_output import split_fields
from sundog.system.run import CommandResult
from sundog.text import shorten
from sundog.trial.anonymise import Anonymiser
from sundog.trial.cleanup import NAME
from sundog.trial.steps import FAILED, PASSED, SKIPPED, StepOutcome

#: The name prefixes of the self-test's own objects.
OWN_NAMES = (NAME, "sdtrial")
#: Commands whose output is not filtered, because it describes only the host itself.
UNFILTERED_COMMANDS = ("uname", "tail")
#: A replica's rounds run hundreds of these. They are left out where an assumption holds.
_ROUTINE_QUERY = re.compile(r"zfs (get|list) -H")
MAX_LINES = 40
#: A longer error is shown only once. Solaris answers each query for a pool feature with a usage text.
MAX_REPEATED_LINES = 5
MAX_LINE_LENGTH = 300
#: Commands that list all objects of a host, each with the kind of object, the field with its name, and the separator.
LISTINGS = (
    ("zoneadm list", "zone", 1, ":"),
    ("zpool list -H -o name", "pool", 0, "\t"),
    ("ipadm show-addr", "link", 0, ":"),
    ("ipadm show-if", "link", 0, ":"),
    ("dladm show-link", "link", 0, ":"),
)


def learn_foreign_names(standins: Anonymiser, done: CommandResult) -> None:
    """Register for anonymisation the names in a command's output that do not belong to the self-test."""
    command = " ".join([done.argv[0].rpartition("/")[2], *done.argv[1:]])
    if command.startswith("fuser"):
        standins.learn("user", re.findall(r"\(([^)]*)\)", done.err))
    for beginning, kind, at, separator in LISTINGS:
        if command.startswith(beginning) and done.ok:
            rows = [split_fields(line) if separator == ":" else line.split(separator) for line in done.out.splitlines()]
            names = [row[at].partition("/")[0] for row in rows if len(row) > at]
            standins.learn(kind, [name for name in names if not name.startswith(OWN_NAMES)])


def render_report(
    outcomes: Sequence[StepOutcome],
    facts: Mapping[str, Mapping[str, Any]],
    standins: Anonymiser,
    ours: Sequence[str] = (),
    more: Sequence[str] = (),
) -> str:
    """Return the text of the report.

    `facts` describes each host by name. `ours` has further names of the self-test's objects, and `more` has lines to
    add.
    """
    for name in facts:
        standins.learn("host", [name, name.partition(".")[0]])
        standins.learn("domain", [name.partition(".")[2]])
    for outcome in outcomes:
        for _, done in outcome.commands:
            learn_foreign_names(standins, done)
    lines = ["Sundog trial report", ""]
    for name, about in facts.items():
        lines.append(
            f"{name}: {about['release']} ({about['machine']}), sundog {about['sundog']}, python {about['python']}, "
            f"brands: {' '.join(about['brands']) or 'not known'}"
        )
    lines += [
        "",
        summary(outcomes),
        *describe_failed_assumptions(outcomes),
        "",
        *(step_row(number, step_outcome) for number, step_outcome in enumerate(outcomes, 1)),
        *more,
    ]
    first_steps: dict[tuple[str, ...], int] = {}  # for each long error text, the step that shows it
    for number, step_outcome in enumerate(outcomes, 1):
        lines += ["", f"== {number} {step_outcome.text}"] if step_outcome.commands else []
        has_held = step_outcome.assumption is not None and step_outcome.verdict == PASSED
        for host, done in step_outcome.commands:
            if has_held and done.ok and _ROUTINE_QUERY.search(" ".join(done.argv)):
                continue
            command, *output = command_lines(f"{host}# " if len(facts) > 1 else "# ", done, [*OWN_NAMES, *ours])
            if tuple(output) in first_steps:
                output = [output[0], f"  (and so on, as in step {first_steps[tuple(output)]})"]
            elif not done.ok and len(output) > MAX_REPEATED_LINES:
                first_steps[tuple(output)] = number
            lines += [command, *output]
    return standins.text("\n".join(lines) + "\n")


def summary(outcomes: Sequence[StepOutcome]) -> str:
    """Return a summary line such as "14 steps: 13 passed, 1 failed; 41 s"."""
    count: dict[str, int] = {
        verdict: sum(outcome.verdict == verdict for outcome in outcomes) for verdict in (PASSED, FAILED, SKIPPED)
    }
    templates = {PASSED: msg("{count} passed"), FAILED: msg("{count} failed"), SKIPPED: msg("{count} skipped")}
    counts = join(", ", (templates[verdict].format(count=number) for verdict, number in count.items() if number))
    return msg(
        "{count} steps: {counts}; {seconds:.0f} s",
        count=len(outcomes),
        counts=counts,
        seconds=sum(outcome.took_s for outcome in outcomes),
    )


def describe_failed_assumptions(outcomes: Sequence[StepOutcome]) -> list[str]:
    """Return a paragraph for each assumption that does not hold on this host."""
    return [
        join(
            "\n  ",
            [
                msg("Failed assumption {code}: {text}", code=outcome.assumption.code, text=outcome.assumption.text),
                msg("seen: {text}", text=outcome.said),
                msg("affects: {text}", text=outcome.assumption.affects),
            ],
        )
        for outcome in outcomes
        if outcome.assumption is not None and outcome.verdict == FAILED and not outcome.is_ended
    ]


def step_row(number: int, one: StepOutcome) -> str:
    return f"{number:2d} {one.verdict:7s} {one.took_s:6.1f} s  {one.text}" + (f": {one.said}" if one.said else "")


def command_lines(prompt: str, done: CommandResult, ours: Sequence[str]) -> list[str]:
    status = "timed out" if done.timed_out else f"status {done.rc}"
    command = " ".join(map(shlex.quote, done.argv))
    about_us = any(word in command for word in ours) or done.argv[0].rpartition("/")[2] in UNFILTERED_COMMANDS
    about_us = about_us or tuple(done.argv[1:]) == ("help", "send")
    lines = [f"{prompt}{command}    [{status}, {done.took_s:.2f} s]"]
    for text in (done.out, done.err):
        output = [line.rpartition("\r")[2].rstrip() for line in re.split(r"\r?\n", text) if line.strip()]
        # Of a listing of all the host's objects, only the lines about the self-test are kept.
        kept = output if about_us or not done.ok else [line for line in output if any(word in line for word in ours)]
        if len(kept) > MAX_LINES:
            kept = [
                *kept[: MAX_LINES // 2],
                f"(left out: {len(kept) - MAX_LINES})",
                *kept[-MAX_LINES // 2 :],
            ]
        lines += [f"  {shorten(line, MAX_LINE_LENGTH)}" for line in kept]
        if len(output) > len(kept) and not about_us and done.ok:
            lines.append(f"  (left out as unrelated: {len(output) - len(kept)})")
    return lines
