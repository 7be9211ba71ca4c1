"""Collects the results of a run's stages, and formats the summary."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

SLOWEST = 10
PROCESSOR_PROPERTY = "processor_s"


@dataclass(frozen=True)
class Result:
    name: str
    outcome: str  # passed, failed or skipped
    seconds: float = 0.0
    processor_s: float = 0.0


def read_junit(path: Path) -> list[Result]:
    """Return one result for each test in pytest's report. Raises OSError or ParseError."""
    results = {}
    for case in ElementTree.parse(path).iterfind(".//testcase[@name]"):
        tags = {child.tag for child in case}
        outcome = "skipped" if "skipped" in tags else "passed"
        if tags & {"failure", "error"}:
            outcome = "failed"
        # A test that fails, and whose teardown fails too, is listed twice. So is one that xdist repeats after a crash.
        key = (case.get("classname"), case.get("name"))
        if key in results and results[key].outcome == "failed":
            continue
        used = sum(float(each.attrib["value"]) for each in case.iterfind(f".//*[@name='{PROCESSOR_PROPERTY}']"))
        results[key] = Result(f"{case.get('file')}::{case.get('name')}", outcome, float(case.get("time", 0)), used)
    return list(results.values())


def has_failure(results: list[Result]) -> bool:
    return any(result.outcome == "failed" for result in results)


def format_counts(results: list[Result]) -> str:
    counts = Counter(result.outcome for result in results)
    return ", ".join(f"{counts[outcome]} {outcome}" for outcome in ("passed", "failed", "skipped"))


def format_summary(tier: str, results: list[Result], races: Iterable[str] = ()) -> str:
    """Return the slowest tests, those that have passed only in a rerun, the failures, and last the counts."""
    slowest = sorted(results, key=lambda result: -result.seconds)[:SLOWEST]
    lines = ["slowest tests:"]
    lines += [f"{result.seconds:7.1f} s  {result.name}" for result in slowest]
    lines += [f"RACE TO FIX {name}" for name in races]
    lines += [f"FAILED {result.name}" for result in results if result.outcome == "failed"]
    lines.append(f"{tier}: {format_counts(results)}")
    return "\n".join(lines)
