"""`test/virtual/run --against`: judges a range of seeds, and prints the verdicts."""

import shlex
from collections import Counter
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from source_tree import TOP
from virtual.comparison.drawing import draw_scenario
from virtual.comparison.libraries import Library, find_library
from virtual.comparison.trades import list_trades
from virtual.comparison.verdict import Verdict, judge_scenario
from virtual.report import report_seeds, say


def compare_seeds(seeds: range, against: str, candidate_name: str | None, jobs: int, is_traced: bool) -> int:
    """Return the exit status. Raises LibraryNotFound."""
    release = find_library(against)
    candidate = find_library(candidate_name) if candidate_name else Library("this tree", TOP / "lib")
    trades = list_trades(release.read_version())
    options = ["--against", against, *(["--candidate", candidate_name] if candidate_name else [])]
    command = shlex.join(["test/virtual/run", *options])
    verdicts = []

    def judge(seed: int) -> Verdict:
        return judge_scenario(draw_scenario(seed), release.play, candidate.play, trades)

    def find_failures() -> Generator[bool]:
        with closing(release), closing(candidate), ThreadPoolExecutor(jobs) as pool:
            try:
                for verdict in pool.map(judge, seeds):
                    verdicts.append(verdict)
                    for library in (release, candidate) if is_traced else ():
                        trace = library.play(verdict.scenario, is_traced=True).trace
                        say(f"---- seed {verdict.scenario.seed}, {library.name}", *trace)
                    if verdict.has_failed or is_traced:
                        say(*describe_verdict(verdict, release.name, candidate.name))
                    yield verdict.has_failed
            finally:
                pool.shutdown(cancel_futures=True)

    return report_seeds(seeds, find_failures(), command, lambda: _summarise(verdicts, [trade.name for trade in trades]))


def describe_verdict(verdict: Verdict, release_name: str, candidate_name: str) -> list[str]:
    findings = [difference.describe() for difference in verdict.regressions]
    result = "it could not be played" if verdict.has_error else "; ".join(findings) or "passed"
    parts = {
        "the scenario": verdict.scenario.describe(),
        f"the release, {release_name}": verdict.release.describe(),
        f"the candidate, {candidate_name}": verdict.candidate.describe(),
        "trades": sorted(verdict.trades),
        "chance": [difference.describe() for difference in verdict.chances],
    }
    lines = [f"seed {verdict.scenario.seed}: {result}"]
    for title, part in parts.items():
        lines += [f"  {title}:", *(f"    {line}" for line in part)] if part else []
    return lines


def _summarise(verdicts: list[Verdict], trade_names: list[str]) -> list[str]:
    counts = Counter(name for verdict in verdicts for name in verdict.trades)
    lines = [f"trade '{name}': {counts[name]} seeds" for name in trade_names]
    if by_chance := [str(one.scenario.seed) for one in verdicts if one.chances and not one.has_failed]:
        lines.append(f"worse only by chance, as other timings show: seeds {', '.join(by_chance)}")
    return lines
