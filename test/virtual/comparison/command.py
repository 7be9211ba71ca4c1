"""`test/virtual/run --against`: judges a range of seeds, and prints the verdicts."""

import os
import shlex
import sys
from collections import Counter
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from source_tree import TOP
from virtual.comparison.drawing import draw_scenario
from virtual.comparison.libraries import Library, find_library
from virtual.comparison.trades import list_trades
from virtual.comparison.verdict import Verdict, judge_scenario

_INTERRUPTED = 130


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

    with closing(release), closing(candidate), ThreadPoolExecutor(jobs) as pool:
        try:
            for verdict in pool.map(judge, seeds):
                verdicts.append(verdict)
                for library in (release, candidate) if is_traced else ():
                    trace = library.play(verdict.scenario, is_traced=True).trace
                    _say([f"---- seed {verdict.scenario.seed}, {library.name}", *trace])
                if verdict.has_failed or is_traced:
                    _say(describe_verdict(verdict, release.name, candidate.name))
                if verdict.has_failed:
                    _say([f"  to repeat it: {command} --seed {verdict.scenario.seed} --trace"])
        except KeyboardInterrupt:
            pool.shutdown(cancel_futures=True)
            rest = seeds[len(verdicts) :]
            _say([f"interrupted; to continue: {command} --seed {rest.start} --seeds {len(rest)}"])
    _say(_summarise(verdicts, [trade.name for trade in trades], seeds.start))
    if any(verdict.has_failed for verdict in verdicts):
        return 1
    return 0 if len(verdicts) == len(seeds) else _INTERRUPTED


def _say(lines: Iterable[str]) -> None:
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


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


def _summarise(verdicts: list[Verdict], trade_names: list[str], first_seed: int) -> list[str]:
    counts = Counter(name for verdict in verdicts for name in verdict.trades)
    lines = [f"trade '{name}': {counts[name]} seeds" for name in trade_names]
    if by_chance := [str(one.scenario.seed) for one in verdicts if one.chances and not one.has_failed]:
        lines.append(f"worse only by chance, as other timings show: seeds {', '.join(by_chance)}")
    failed = sum(verdict.has_failed for verdict in verdicts)
    processor_s = sum(os.times()[:4])
    return [
        *lines,
        f"{failed} of {len(verdicts)} seeds from {first_seed} failed; {processor_s:.0f} s of processor time",
    ]
