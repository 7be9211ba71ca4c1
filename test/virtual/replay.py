"""Replays the fault scripts of all judges."""

from pathlib import Path

from virtual.containment.sequence import ContainmentSequence
from virtual.defects.sequence import DefectSequence
from virtual.effects.sequence import EffectSequence
from virtual.fault_script import read_lines
from virtual.forecast.sequence import ForecastSequence
from virtual.judge.sequence import JudgedSequence
from virtual.storm import Storm

_REGRESSIONS = Path(__file__).parents[1] / "data/fault-scripts"
_SEQUENCES = (Storm, JudgedSequence, ForecastSequence, ContainmentSequence, EffectSequence, DefectSequence)
JUDGES = {kind.judge: kind for kind in _SEQUENCES}


def list_regressions(judge):
    """Return the paths of the stored scripts for this judge."""
    paths = sorted((_REGRESSIONS / judge).glob("*.jsonl"))
    assert paths, f"{_REGRESSIONS / judge} has no scripts"
    return paths


def load_run(path):
    """Return the run that a script describes. Raise ValueError if the file is no script."""
    lines = read_lines(path)
    head = lines[0]
    if head.get("judge") not in JUDGES or "seed" not in head:
        raise ValueError(f"{path}:1: the first line needs a seed, and one of the judges {', '.join(JUDGES)}")
    kind = JUDGES[head["judge"]]
    if head.get("shape") not in kind.shapes:
        raise ValueError(f"{path}:1: the shape must be one of: {', '.join(kind.shapes)}")
    return kind(head["seed"], replayed=lines)


def run_as_scripted(run, folder):
    """Run a seed or a script. A script fails also if it no longer injects exactly what it says."""
    run.run(folder)
    deviations = list(run.script.find_deviations())
    assert not deviations, "\n  ".join(deviations)
