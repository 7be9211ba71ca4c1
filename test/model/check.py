"""Explore the models (ledger, authority and lease; forced quorum) whole, with every guard and with each one left out.

    python test/model/check.py [--deep] [--record] [--jobs N] [GUARD ...]

Needs Debian's spin and gcc. With all guards no assertion may fail; with any one left out, one must. Exit status 1 if
that is not so; the shortest story of an unexpected failure is printed. --deep explores larger instances (minutes,
some GB of memory). --record notes what was found in explored.txt, by which the tests know a model that has not changed
since it was explored.
"""

import argparse
import hashlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Optional

MODEL = Path(__file__).with_name("sundog.pml")
#: The instances that name FORCES are of this model.
FORCED_MODEL = Path(__file__).with_name("forced.pml")
SMALL = {"L": 3, "A": 1, "DELAY": 1}
LARGE = {"L": 4, "A": 2, "DELAY": 2}
#: A line for each instance that was explored: its digest, "holds" or "fails", its number of states, what it was.
EXPLORED = Path(__file__).with_name("explored.txt")
SPIN = ["spin", "-a"]
COMPILE = ["gcc", "-w", "-O2", "-DSAFETY", "-DCOLLAPSE", "-DMEMLIM=8000", "-o", "pan", "pan.c"]
#: -w: size of the hash table; breadth does not matter, depth does: no branch may be cut off.
EXPLORE = ["./pan", "-m1000000", "-w24"]

#: What is explored whole: changes of the ledger, restarts, ballots.
WHOLE: list[dict[str, int]] = [
    {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 2, "CRASHES": 0, "BALLOTS": 2},
    {"FORCES": 1, "BALLOTS": 2, "CHANGES": 3},
    {"FORCES": 2, "BALLOTS": 1, "CHANGES": 1},
]
DEEP: list[dict[str, int]] = [
    {**SMALL, "VERSIONS": 2, "CRASHES": 1, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 3},
    {**LARGE, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2},
]
_MOVE = {**SMALL, "VERSIONS": 2, "CRASHES": 0, "BALLOTS": 2}
_CRASH = {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 2}
_SLOW = {**LARGE, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2}
_FORCED = {"FORCES": 1, "BALLOTS": 2, "CHANGES": 3}

#: Each guard, what it says, and an instance that is large enough to miss it.
GUARDS: dict[str, tuple[str, dict[str, int]]] = {
    "NEWEST_BLOCK": ("rule 1: a new ballot carries on what may have been chosen", _MOVE),
    "BALLOTS": ("rule 1: a holder refuses an older ballot", _MOVE),
    "PROMISE": ("rule 2: a holder refuses another ballot for A after an acknowledgement", _MOVE),
    "PROBE_TIME": ("rule 2: authority counts from when the probe left", _SLOW),
    "RESTART_WAIT": ("rule 2: a holder that has just started refuses everybody for A", _CRASH),
    "SEND_TIME": ("rule 3: a lease counts from when the heartbeat left", _SLOW),
    "ORDER": ("rule 3: a majority acknowledges a probe after the heartbeat that gets a lease", _SLOW),
    "GUARD": ("rule 3: a lease ends a guard earlier, for clocks that differ", _MOVE),
    "FENCING": ("rule 4: without a lease nothing stays active", _MOVE),
    "SILENCE": ("rule 5: a node must have been silent for L", _MOVE),
    "PREDECESSORS": ("rule 5: leases of earlier leaders must be over", _MOVE),
    "DEPOSED": ("rule 5: a node that is being deposed gets no lease", _MOVE),
    "CONFIRMED_STOP": ("rule 6: the owner has said that it has stopped", _MOVE),
    "PERMIT": ("rule 7: only the owner by the ledger may start", _MOVE),
    "BOOT_ID": ("rule 7: a permit is for one boot of the owner", _CRASH),
    "NEWEST": ("rule 7: an outdated ledger starts nothing", _MOVE),
    "FIRST_GRANT": ("rule 8: a daemon that has just started waits for a grant of its own", _CRASH),
    "OUTDATED": ("rule 16: a frame of an earlier generation is ignored", _FORCED),
    "SUPERSEDED": ("rule 16: a node that has heard of a later generation starts nothing", _FORCED),
    "DURABLE": ("rule 16: that it has heard of one outlasts a reboot", _FORCED),
    "RESET": ("rule 16: what runs by an earlier generation ends at once", _FORCED),
    "DROP": ("rule 16: what a holder has accepted in an earlier generation is dropped", _FORCED),
}


#: Lines for explored.txt.
FOUND: list[str] = []


@dataclass
class Run:
    failed: bool
    states: int
    took_s: float
    story: str = ""


def model_of(defines: dict[str, int]) -> Path:
    return FORCED_MODEL if "FORCES" in defines else MODEL


def words_of(defines: dict[str, int], without: Optional[str] = None) -> list[str]:
    words = [f"-D{name}={value}" for name, value in defines.items()]
    if without == "GUARD":
        words.append("-DGUARD=0")
    elif without is not None:
        words.append(f"-DWITHOUT_{without}")
    return words


def digest(defines: dict[str, int], without: Optional[str] = None) -> str:
    """Of all that an exploration's result depends on."""
    commands = [*SPIN, *words_of(defines, without), *COMPILE, *EXPLORE]
    return hashlib.sha256(model_of(defines).read_bytes() + "\0".join(commands).encode()).hexdigest()[:16]


def recorded(defines: dict[str, int], without: Optional[str] = None) -> Optional[bool]:
    """Did an assertion fail when just this was explored? None: it has changed since, or never was."""
    rows = [line.split() for line in EXPLORED.read_text().splitlines()] if EXPLORED.exists() else []
    return next((row[1] == "fails" for row in rows if row[0] == digest(defines, without)), None)


def explore(defines: dict[str, int], without: Optional[str] = None, within_s: float = 1800, brief: bool = False) -> Run:
    """Explore one instance. Raises RuntimeError when it could not be explored to its end.

    `brief`: it has so few states that optimising, and a large table for them, would take longer than exploring.
    """
    words = words_of(defines, without)
    model = model_of(defines)
    with tempfile.TemporaryDirectory() as place:
        began = time.monotonic()
        shutil.copy(model, place)  # spin looks for a trail beside the model
        _run(place, [*SPIN, *words, model.name])
        _run(place, [*COMPILE, "-O0"] if brief else COMPILE)
        said = _run(place, [*EXPLORE, "-w20"] if brief else EXPLORE, within_s)
        errors = re.search(r"errors: (\d+)", said)
        states = re.search(r"(\d+(?:\.\d+e\+\d+)?) states, stored", said)
        if errors is None or states is None or "max search depth too small" in said or "out of memory" in said:
            raise RuntimeError(f"spin did not come to an end with {' '.join(words)}:\n{said}")
        story = _run(place, ["spin", "-t", "-g", "-p", *words, model.name]) if errors[1] != "0" else ""
        return Run(errors[1] != "0", int(float(states[1])), time.monotonic() - began, story)


def _run(place: str, argv: list[str], within_s: float = 600) -> str:
    done = subprocess.run(
        argv, cwd=place, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=within_s, check=False
    )
    if done.returncode != 0 and argv[0] != "./pan":
        raise RuntimeError(f"{' '.join(argv)}: {done.stdout}")
    return done.stdout


def whole(defines: dict[str, int]) -> tuple[bool, str]:
    run = explore(defines)
    what = " ".join(f"{name}={value}" for name, value in defines.items())
    FOUND.append(f"{digest(defines)} {'fails' if run.failed else 'holds'} {run.states} {what}")
    verdict = "an assertion FAILS" if run.failed else "holds"
    return not run.failed, f"all guards, {what}: {verdict}; {run.states} states, {run.took_s:.0f} s" + (
        f"\n{run.story}" if run.failed else ""
    )


def missed(guard: str) -> tuple[bool, str]:
    text, defines = GUARDS[guard]
    run = explore(defines, guard)
    FOUND.append(f"{digest(defines, guard)} {'fails' if run.failed else 'holds'} {run.states} without {guard}")
    verdict = "missed at once" if run.failed else "NOT MISSED"
    return run.failed, f"without {guard} ({text}): {verdict}; {run.states} states, {run.took_s:.0f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("guards", nargs="*", metavar="GUARD", help="only these, left out")
    parser.add_argument("--deep", action="store_true")
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--jobs", type=int, default=2)
    arguments = parser.parse_args()
    unknown = [guard for guard in arguments.guards if guard not in GUARDS]
    if unknown:
        parser.error(f"no guard {', '.join(unknown)}; there are {', '.join(GUARDS)}")
    right = True
    instances = [] if arguments.guards else WHOLE + (DEEP if arguments.deep else [])
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for answers in (pool.map(whole, instances), pool.map(missed, arguments.guards or GUARDS)):
            for good, text in answers:
                right = right and good
                print(text, flush=True)  # noqa: T201
    if arguments.record:
        old = EXPLORED.read_text().splitlines() if EXPLORED.exists() and arguments.guards else []
        EXPLORED.write_text("".join(f"{line}\n" for line in sorted({*old, *FOUND}, key=lambda line: line.split()[2:])))
    return 0 if right else 1


if __name__ == "__main__":
    sys.exit(main())
