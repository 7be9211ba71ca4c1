"""Reads and writes the results of mutation testing, in test/simulation/mutations/mutants.md."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from simulation.mutations import MUTATIONS
from simulation.mutations.mutation import Mutation, short

_HEAD = """# The mutation check

Written by `test/simulation/mutants --write`, which removes each guard of the core in turn and searches for a storm or
scenario that fails ([simulation.md](../../../docs/developer/simulation.md), Mutation check).

{summary}

*Found by* is the violated invariant (I1 to I12, L1, L2, R1 to R7), `liveness` (the cluster did not recover after the
faults), `scenario` (an assertion of a directed test), `crash` (the core raised an exception) or `loop` (a run did not
terminate). *After* is the CPU time until the failure or, for a surviving mutant, the length of the search.

| core/ | original | replacement | found by | after | where, or why it survives |
| --- | --- | --- | --- | --- | --- |
"""
_NOTHING = "–"
_NO_RESULT = "?"


@dataclass(frozen=True)
class MutantResult:
    """The result for one mutant.

    `rule` is the violated invariant, or empty if nothing failed in `cpu_s` seconds. `where` is the storm, scenario or
    test.
    """

    rule: str
    where: str
    cpu_s: float


def format_line(mutation: Mutation, verdict: MutantResult) -> str:
    """Return one result as a line for the terminal."""
    head = verdict.rule or ("explained" if mutation.survives else "SURVIVES")
    return f"{head:9} {mutation.name}  [{_explanation(mutation, verdict)}; {verdict.cpu_s:.0f} s]"


def format_report(known: Mapping[str, MutantResult]) -> str:
    """Return the whole report as Markdown."""
    rows = [_row(mutation, known.get(mutation.name)) for mutation in MUTATIONS]
    killed = sum(bool(known[mutation.name].rule) for mutation in MUTATIONS if mutation.name in known)
    explained = [
        known[mutation.name].cpu_s
        for mutation in MUTATIONS
        if mutation.survives and mutation.name in known and not known[mutation.name].rule
    ]
    left = len(rows) - killed - len(explained)
    summary = (
        f"Of {len(rows)} mutants {killed} are killed and {len(explained)} are explained: nothing fails "
        f"without those guards in {min(explained, default=0):.0f} s of CPU or more each."
    )
    if left:
        summary += f" {left} have no result (`{_NO_RESULT}`)."
    return _HEAD.format(summary=summary) + "".join(rows)


def _row(mutation: Mutation, verdict: MutantResult | None) -> str:
    taken, becomes = (f"`{short(text)}`" if text.strip() else "nothing" for text in (mutation.old, mutation.new))
    if verdict is None:
        rule = _NO_RESULT
        after = ""
        how = "not run yet"
    else:
        rule = verdict.rule or (_NOTHING if mutation.survives else _NO_RESULT)
        after = f"{verdict.cpu_s:.0f} s"
        how = _explanation(mutation, verdict)
    return f"| {mutation.module} | {taken} | {becomes} | {rule} | {after} | {how} |\n"


def _explanation(mutation: Mutation, verdict: MutantResult) -> str:
    return verdict.where if verdict.rule else mutation.survives or "not explained yet"


def read_report(path: Path) -> dict[str, MutantResult]:
    """Return the results in a report by mutant name, without those of mutants that no longer exist."""
    if not path.exists():
        return {}
    names = {_row(mutation, None).split(" | ? | ")[0]: mutation.name for mutation in MUTATIONS}
    results = {}
    for text in path.read_text().splitlines():
        cells = text.strip("|").split(" | ")
        name = names.get("|" + " | ".join(cells[:3]))
        if name is None or len(cells) != 6 or not cells[4].strip():
            continue
        rule = "" if cells[3] in (_NOTHING, _NO_RESULT) else cells[3]
        results[name] = MutantResult(rule, cells[5].strip() if rule else "", float(cells[4].rstrip(" s")))
    return results
