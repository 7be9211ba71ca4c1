"""Stores the results of each part of the full tier, and merges the parts of one commit."""

import json
import subprocess
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from runner.parts import Part
from runner.results import Result, has_failure
from source_tree import TOP

FILE_NAME = "report.json"


class MergeError(Exception):
    """The reports are not those of one whole run. The text says what to do."""


@dataclass
class PartReport:
    part: Part
    commit: str | None  # None unless the checkout was exactly this commit at the start, and whenever a stage ended
    has_all_tests: bool  # False if options of pytest or a shallow clone may have left tests out
    planned: list[str]  # the names of all stages of the part
    stages: dict[str, list[Result]] = field(default_factory=dict)  # the last results of those that have ended
    races: list[str] = field(default_factory=list)  # the tests that have failed, and then passed on the same commit

    def add_stage(self, name: str, results: list[Result]) -> None:
        failed = {result.name for result in results if result.outcome == "failed"}
        earlier = [result.name for result in self.stages.get(name, ()) if result.outcome == "failed"]
        self.races += [test for test in earlier if test not in failed and test not in self.races]
        self.stages[name] = results

    def list_passed(self) -> list[str]:
        return [name for name, results in self.stages.items() if not has_failure(results)]

    def list_results(self) -> list[Result]:
        """Return the results of all stages. One that has not ended counts as a failure."""
        missing = [Result(f"{name} has not run", "failed") for name in self.planned if name not in self.stages]
        return [*(result for results in self.stages.values() for result in results), *missing]

    def write(self, directory: Path) -> None:
        temporary = directory / f"{FILE_NAME}.new"
        temporary.write_text(json.dumps(asdict(self)) + "\n")
        temporary.replace(directory / FILE_NAME)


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
        stages = {name: [Result(**result) for result in results] for name, results in fields["stages"].items()}
        return PartReport(**fields | {"part": Part(**fields["part"]), "stages": stages})
    except NotADirectoryError:
        raise MergeError(f"{directory} is a file; name its directory") from None
    except FileNotFoundError:
        problem = f"has no {FILE_NAME}" if directory.exists() else "does not exist"
        raise MergeError(f"{directory} {problem}; name the directory of a part that has run") from None
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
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


def read_whole_run(directories: Sequence[Path]) -> list[PartReport]:
    """Return the reports of all parts of one commit. Raises MergeError."""
    if not directories:
        raise MergeError("no part has a report; run each part, as in 'test/run --full --part 1/6'")
    reports = {directory: read_report(directory) for directory in directories}
    check_one_run(reports)
    return list(reports.values())
