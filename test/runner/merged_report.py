"""Stores the results of each part of the full tier, and merges the parts of one commit."""

import json
import subprocess
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from runner.parts import Part
from runner.results import Result
from source_tree import TOP

FILE_NAME = "report.json"


class MergeError(Exception):
    """The reports are not those of one whole run. The text says what to do."""


@dataclass(frozen=True)
class PartReport:
    part: Part
    commit: str | None  # None unless the checkout was exactly this commit before and after the run
    has_all_tests: bool  # False if options of pytest or a shallow clone may have left tests out
    results: Sequence[Result]

    def write(self, directory: Path) -> None:
        (directory / FILE_NAME).write_text(json.dumps(asdict(self), indent=1) + "\n")


def ask_git(*arguments: str) -> str | None:
    """Return the output of git in the checkout, or None if it fails."""
    command = ["git", "-c", f"safe.directory={TOP}", "-C", str(TOP), *arguments]
    try:
        return subprocess.check_output(command, stderr=subprocess.DEVNULL, text=True).strip()
    except (OSError, subprocess.CalledProcessError):
        return None


def find_clean_commit() -> str | None:
    """Return the commit of the checkout, or None if it has other changes or is no git checkout."""
    is_clean = ask_git("status", "--porcelain", "--untracked-files=normal") == ""
    return ask_git("rev-parse", "HEAD") if is_clean else None


def is_shallow_clone() -> bool:
    """Such a clone skips the tests that need an earlier release."""
    return ask_git("rev-parse", "--is-shallow-repository") == "true"


def read_report(directory: Path) -> PartReport:
    try:
        fields = json.loads((directory / FILE_NAME).read_bytes())
        results = [Result(**result) for result in fields["results"]]
        return PartReport(Part(**fields["part"]), fields["commit"], fields["has_all_tests"], results)
    except NotADirectoryError:
        raise MergeError(f"{directory} is a file; name its directory") from None
    except FileNotFoundError:
        problem = f"has no {FILE_NAME}" if directory.exists() else "does not exist"
        raise MergeError(f"{directory} {problem}; name the directory of a part that has ended") from None
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise MergeError(f"cannot read {directory / FILE_NAME} ({error}); run that part again") from None


def check_one_run(reports: dict[Path, PartReport]) -> None:
    """Raise MergeError unless the reports are all parts of one division of one commit, each once and in full."""
    for directory, report in reports.items():
        again = f"run 'test/run --full --part {report.part}' again"
        if report.commit is None:
            raise MergeError(f"{directory} is from a checkout with uncommitted or new changes; commit them and {again}")
        if not report.has_all_tests:
            raise MergeError(
                f"{directory} is from a run with options that select tests, or from a shallow clone; "
                f"leave out the options, or run 'git fetch --unshallow', and {again}"
            )
    runs = {directory: f"{report.commit}, {report.part.count} parts" for directory, report in reports.items()}
    if len(set(runs.values())) > 1:
        listing = "".join(f"\n  {directory}: {run}" for directory, run in runs.items())
        raise MergeError(f"the reports are from different runs; name those of one, or repeat the others:{listing}")
    parts = [report.part for report in reports.values()]
    repeated = [str(directory) for directory, report in reports.items() if parts.count(report.part) > 1]
    if repeated:
        raise MergeError(f"these have reports of the same part; name each part once: {', '.join(repeated)}")
    missing = [part for part in parts[0].list_all() if part not in parts]
    if missing:
        commands = "".join(f"\n  test/run --full --part {part}" for part in missing)
        raise MergeError(f"{len(missing)} of {parts[0].count} parts have no report; on the same commit, run:{commands}")


def merge_reports(directories: Sequence[Path]) -> tuple[str, list[Result]]:
    """Return the commit and the results of all its parts. Raises MergeError."""
    if not directories:
        raise MergeError("no part has a report; run each part, as in 'test/run --full --part 1/6'")
    reports = {directory: read_report(directory) for directory in directories}
    check_one_run(reports)
    results = [result for report in reports.values() for result in report.results]
    return str(reports[directories[0]].commit), results
