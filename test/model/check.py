"""Model-checks the protocol exhaustively with spin, with all guards and with each guard left out.

    python test/model/check.py [--deep] [--record] [--jobs N] [GUARD ...]

sundog.pml models the ledger, authority and leases; forced.pml models forced quorum; proof.pml models power readings and
announced resets; long_lease.pml and inherited_lease.pml model the long lease of a lone owner; disk_relay.pml models a
handover through the quorum disk, relay_delay.pml the age of a lease meanwhile, and relayed_votes.pml the votes that
travel there; linked_quorum.pml models an election while the old leader has only that disk; voters.pml models changes of
the voters, and set_aside.pml the vote of a silent one; restarted_voter.pml models the waits that a new run inherits.
Debian's spin and gcc are needed.

With all guards, no assertion may fail. With any one guard left out, an assertion must fail. Otherwise the exit status
is 1, and the trail of an unexpected failure is printed. --deep explores larger instances, which takes minutes and
several GB of memory. --record writes the results to explored.txt, so that the tests can skip an unchanged model.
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

MODEL = Path(__file__).with_name("sundog.pml")
#: An instance that defines one of these names uses another model.
OTHER_MODELS = {
    "FORCES": "forced.pml",
    "BOOTS": "proof.pml",
    "ENDINGS": "long_lease.pml",
    "LEDGERS": "inherited_lease.pml",
    "RELAY_TIMEOUT": "disk_relay.pml",
    "LEASE_AGE": "relay_delay.pml",
    "RELAYED_AGE": "relayed_votes.pml",
    "SLOWEST_EXCHANGE": "linked_quorum.pml",
    "VOTER_SETS": "voters.pml",
    "SILENT_AMONG": "set_aside.pml",
    "RUNS": "restarted_voter.pml",
}
SMALL = {"L": 3, "A": 1, "DELAY": 1}
LARGE = {"L": 4, "A": 2, "DELAY": 2}
#: One line for each explored instance: its digest, "holds" or "fails", its number of states, and its description.
EXPLORED = Path(__file__).with_name("explored.txt")
SPIN = ["spin", "-a"]
COMPILE = ["gcc", "-w", "-O2", "-DSAFETY", "-DCOLLAPSE", "-DMEMLIM=8000", "-o", "pan", "pan.c"]
#: -m is the depth limit, which must cut off no branch. -w is the size of the hash table.
EXPLORE = ["./pan", "-m1000000", "-w24"]

#: The instances that are explored with all guards. They limit the ledger changes, restarts and ballots.
WHOLE: list[dict[str, int]] = [
    {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 2, "CRASHES": 0, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2, "RESIGNS": 1},
    {"FORCES": 1, "BALLOTS": 2, "CHANGES": 3},
    {"FORCES": 2, "BALLOTS": 1, "CHANGES": 1},
    {"BOOTS": 3},
    {"ENDINGS": 3},
    {"LEDGERS": 3},
    {"RELAY_TIMEOUT": 2},
    {"RELAY_TIMEOUT": 3},
    {"LEASE_AGE": 6},
    {"RELAYED_AGE": 15},
    {"RELAYED_AGE": 24},
    {"SLOWEST_EXCHANGE": 16, "NEEDS_DISK": 0},
    {"SLOWEST_EXCHANGE": 2, "NEEDS_DISK": 1},
    *({"VOTER_SETS": sets, "BALLOTS": 2} for sets in (1, 2, 3)),
    {"VOTER_SETS": 4, "BALLOTS": 3},
    *({"SILENT_AMONG": 4, "AT_SITE": at_site, "BALLOTS": 2} for at_site in (1, 2)),
    {"SILENT_AMONG": 6, "AT_SITE": 2, "BALLOTS": 1},
    {"ENDINGS": 2, "SHUTDOWN_W": 5},
    {"RUNS": 4},
]
DEEP: list[dict[str, int]] = [
    {**SMALL, "VERSIONS": 2, "CRASHES": 1, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 3},
    {**LARGE, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2},
    {**SMALL, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 3, "RESIGNS": 1},
]
_MOVE = {**SMALL, "VERSIONS": 2, "CRASHES": 0, "BALLOTS": 2}
_CRASH = {**SMALL, "VERSIONS": 1, "CRASHES": 1, "BALLOTS": 2}
_SLOW = {**LARGE, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2}
_RESIGNING = {**SMALL, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 2, "RESIGNS": 1}
_FORCED = {"FORCES": 1, "BALLOTS": 2, "CHANGES": 3}
_PROOF = {"BOOTS": 2}
_LONG = {"ENDINGS": 2}
_INHERITED = {"LEDGERS": 2}
_RELAY = {"RELAY_TIMEOUT": 2}
_DELAY = {"LEASE_AGE": 6}
_VOTES = {"RELAYED_AGE": 15}
_LINKED = {"SLOWEST_EXCHANGE": 8, "NEEDS_DISK": 0}
_LINKED_WITH_DISK = {"SLOWEST_EXCHANGE": 2, "NEEDS_DISK": 1}
_DEVICES = {"VOTER_SETS": 1, "BALLOTS": 2}
_NODES = {"VOTER_SETS": 3, "BALLOTS": 2}
_PING = {"VOTER_SETS": 4, "BALLOTS": 2}
_FOUR = {"SILENT_AMONG": 4, "BALLOTS": 2}
_SHUTDOWN = {"ENDINGS": 1, "SHUTDOWN_W": 5}
_RUNS = {"RUNS": 3}

#: For each guard: its rule, and an instance that is large enough to fail without it.
GUARDS: dict[str, tuple[str, dict[str, int]]] = {
    "NEWEST_BLOCK": ("rule 1: a new ballot inherits the ledger that may have been chosen", _MOVE),
    "BALLOTS": ("rule 1: a voter refuses an older ballot", _MOVE),
    "JOINT": ("rule 1: a change of voters needs majorities of both sets", _DEVICES),
    "FOUND_VOTERS": ("rule 1: a candidate needs the voters of the newest ledger that it finds", _DEVICES),
    "PING_STAYS": ("rule 9: the tie-breaker does not vote for its own removal", _PING),
    "FOUND_LOCATIONS": ("a way to a leader: a node uses the devices of every newer ledger that it finds", _DEVICES),
    "STORED_TARGETS": ("a way to a leader: the ledger has the ping targets", _PING),
    "INTRODUCTION": ("a way to a leader: a node votes for one that was added in its absence", _NODES),
    "KEPT_COPY": ("a way to a leader: a node keeps a copied configuration for the election", _DEVICES),
    "OLD_VOTERS": ("a way to a leader: the assumption that the earlier voters still answer", _DEVICES),
    "EVEN_ONLY": ("claim 140: only an even set gives up a vote", {"SILENT_AMONG": 5, "BALLOTS": 1}),
    "ONE_ASIDE": ("claim 141: only one vote is ever set aside", _FOUR),
    "JOINT_EXCHANGE": ("claim 141: one voter takes the place of another only by a joint change", _FOUR),
    "SITE_BALANCE": ("claim 142: no site gains a majority of its own", {**_FOUR, "AT_SITE": 2}),
    "SAVED_FIRST": ("claim 121: the record is saved before an acknowledgement is sent", _RUNS),
    "RECORD_REMOVED": ("claim 121: a record that cannot be saved is removed", _RUNS),
    "NEXT_RUN": ("claim 121: only the next run uses the record", _RUNS),
    "SAME_BOOT": ("claim 121: the record counts only in the same boot", _RUNS),
    "SAME_STORE": ("claim 121: the record counts only for the same store ID", _RUNS),
    "SAME_PROBE": ("claim 121: a sighting counts only while the device shows the same probe", _RUNS),
    "SAME_DEVICE": ("claim 121: a sighting counts only for the device's store ID", _RUNS),
    "PROMISE": ("rule 2: a voter refuses another ballot for A after an acknowledgement", _MOVE),
    "RESIGNED_BALLOT": ("rule 2: a resignation frees a voter only from a ballot that was given up", _RESIGNING),
    "PROBE_TIME": ("rule 2: authority counts from when the probe left", _SLOW),
    "RESTART_WAIT": ("rule 2: a voter that has just started refuses everybody for A", _CRASH),
    "SEND_TIME": ("rule 3: a lease counts from when the heartbeat left", _SLOW),
    "ORDER": ("rule 3: a majority acknowledges a probe after the heartbeat that gets a lease", _SLOW),
    "GUARD": ("rule 3: a lease ends a guard earlier, for clocks that differ", _MOVE),
    "FENCING": ("rule 4: without a lease nothing stays active", _MOVE),
    "SILENCE": ("rule 5: a node must have been silent for L", _MOVE),
    "PREDECESSORS": ("rule 5: leases of earlier leaders must have expired", _MOVE),
    "DEPOSED": ("rule 5: a node that is being evicted gets no lease", _MOVE),
    "LONG_WAIT": ("rule 5: the wait stays long while a long lease may be valid", _LONG),
    "LATER_HEARTBEAT": ("rule 5: only the lease for a later heartbeat replaces a long lease", _LONG),
    "SHORT_DEADLINE": ("rule 5: failfast has acknowledged the deadline of that lease", _LONG),
    "DEADLINE_AHEAD": ("rule 5: failfast has done so before that deadline", _LONG),
    "SAME_ENDING": ("rule 5: a confirmation counts only for the ending that it names", _LONG),
    "WHOLE_WAIT": ("rule 5: without a confirmation, the long wait lasts for its own length", _LONG),
    "ONLY_GROWS": ("rule 5: a long lease does not shrink when a shutdown is called off", _SHUTDOWN),
    "KEPT_LENGTH": ("rule 5: nor does it shrink when it is renewed during its ending", _SHUTDOWN),
    "STOPPED_FIRST": ("rule 4: a shutdown disarms failfast only after the groups have stopped", _SHUTDOWN),
    "DISARMED": ("rule 5: a coordinator that exits confirms only if failfast is disarmed", _SHUTDOWN),
    "OWN_BALLOT": ("rule 5: the own voter answers only for a ledger that this run has written", _INHERITED),
    "EVERY_VOTER": ("rule 5: every voter whose ledger has a long lease counts", _INHERITED),
    "STORED_FIRST": ("rule 5: a long grant rests on a majority that has stored the long lease", _INHERITED),
    "VOTER_START": ("rule 5: a restarted voter reports the time since its start", _INHERITED),
    "LAST_FRAME": ("rule 5: the long wait also counts from the owner's last frame", _INHERITED),
    "NOTE_SEND_TIME": ("rule 3: a grant in a note counts from the heartbeat that it answers", _RELAY),
    "NOTE_HEARD": ("rule 5: a heartbeat in a note ends the member's silence", _RELAY),
    "READ_BACK": ("rule 1: a write to a disk counts only if the next read shows no higher ballot", _RELAY),
    "CHOSEN_BLOCK": ("rule 7: a member takes only a chosen ledger from the leader's block", _RELAY),
    "ECHO_RUN": ("rule 5: a note is evidence only if it echoes the reader's current run", _RELAY),
    "ECHO_TIME": ("rule 5: that echo is younger than L", _RELAY),
    "ANSWER": ("claim 114: a node also relays if only the other node asks for that", _DELAY),
    "GRANT_TEST": ("claim 114: only a grant shows that the links work, not any frame", _DELAY),
    "SECOND_PROBE": ("claim 116: the leader probes as soon as it reads a heartbeat", _DELAY),
    "OWN_SECTION": ("rule 1: a node reads only the section with its name", _VOTES),
    "NEW_OUTBOX": ("rule 1: the frames for an earlier run are discarded before a later one is echoed", _VOTES),
    "SAME_BALLOT": ("rule 1: an omitted ledger is taken from a block with the same ballot", _VOTES),
    "SAME_VERSION": ("rule 1: that block also has the same version", _VOTES),
    "VOTE_TEST": ("claim 125: one unanswered write begins the relay", _VOTES),
    "LEADER_PACE": ("claim 126: a leader that relays exchanges four notes in an interval", _VOTES),
    "VOTER_PACE": ("claim 126: so does the node that it asks", _VOTES),
    "EARLY_PROBE": ("claim 160: a member tests the links before it relays", _LINKED_WITH_DISK),
    "TWO_WAYS": ("claim 160: only an answer shows a link, not any frame", _LINKED),
    "OUTSIDE_LEADER": ("claim 161: a linked quorum ignores a leader that is outside", _LINKED),
    "OUTSIDE_CANDIDATE": ("claim 162: a node that is outside does not stand for election", _LINKED_WITH_DISK),
    "CONFIRMED_STOP": ("rule 6: the owner has confirmed the stop", _MOVE),
    "PERMIT": ("rule 7: only the owner by the ledger may start", _MOVE),
    "BOOT_ID": ("rule 7: a permit is for one boot of the owner", _CRASH),
    "NEWEST": ("rule 7: an outdated ledger starts nothing", _MOVE),
    "FIRST_GRANT": ("rule 8: a daemon that has just started waits for a grant of its own", _CRASH),
    "OUTDATED": ("rule 16: a frame of an earlier generation is ignored", _FORCED),
    "SUPERSEDED": ("rule 16: a node that has heard of a later generation starts nothing", _FORCED),
    "DURABLE": ("rule 16: knowledge of a later generation survives a reboot", _FORCED),
    "RESET": ("rule 16: groups of an earlier generation end at once", _FORCED),
    "DROP": ("rule 16: blocks of an earlier generation are dropped", _FORCED),
    "OWN_CONTROLLER": ("rule 22: the host reports the device as its own controller", _PROOF),
    "READ_ON": ("rule 22: the device has read 'on' during this boot", _PROOF),
    "READING_BOOT": ("rule 22: a reading counts only for the boot for which it was requested", _PROOF),
    "ARMED_FIRST": ("rule 23: failfast has the deadline before the announcement is sent", _PROOF),
    "FINAL_DEADLINE": ("rule 23: no lease extends that deadline", _PROOF),
    "RESET_GUARD": ("rule 23: the others wait for the deadline and the guard", _PROOF),
    "ANNOUNCED_BOOT": ("rule 23: an announcement counts only for the boot that sent it", _PROOF),
}


#: Lines for explored.txt.
FOUND: list[str] = []


@dataclass
class Exploration:
    failed: bool
    states: int
    took_s: float
    trail: str = ""


def model_of(defines: dict[str, int]) -> Path:
    return next((MODEL.with_name(file) for name, file in OTHER_MODELS.items() if name in defines), MODEL)


def define_flags(defines: dict[str, int], without: str | None = None) -> list[str]:
    flags = [f"-D{name}={value}" for name, value in defines.items()]
    if without == "GUARD":
        flags.append("-DGUARD=0")
    elif without is not None:
        flags.append(f"-DWITHOUT_{without}")
    return flags


def digest(defines: dict[str, int], without: str | None = None) -> str:
    """Return a digest of everything that the result of an exploration depends on."""
    commands = [*SPIN, *define_flags(defines, without), *COMPILE, *EXPLORE]
    return hashlib.sha256(model_of(defines).read_bytes() + "\0".join(commands).encode()).hexdigest()[:16]


def recorded_failure(defines: dict[str, int], without: str | None = None) -> bool | None:
    """Return whether an assertion failed in the recorded exploration, or None if this exact instance is not
    on record.
    """
    rows = [line.split() for line in EXPLORED.read_text().splitlines()] if EXPLORED.exists() else []
    return next((row[1] == "fails" for row in rows if row[0] == digest(defines, without)), None)


def explore(
    defines: dict[str, int], without: str | None = None, within_s: float = 1800, brief: bool = False
) -> Exploration:
    """Explore one instance. Raises RuntimeError if the exploration is incomplete.

    `brief` is for an instance with so few states that optimising the verifier and allocating a large hash table would
    take longer than the exploration.
    """
    flags = define_flags(defines, without)
    model = model_of(defines)
    with tempfile.TemporaryDirectory() as directory:
        began = time.monotonic()
        shutil.copy(model, directory)  # spin looks for a trail beside the model
        _run(directory, [*SPIN, *flags, model.name])
        _run(directory, [*COMPILE, "-O0"] if brief else COMPILE)
        output = _run(directory, [*EXPLORE, "-w20"] if brief else EXPLORE, within_s)
        errors = re.search(r"errors: (\d+)", output)
        states = re.search(r"(\d+(?:\.\d+e\+\d+)?) states, stored", output)
        if errors is None or states is None or "max search depth too small" in output or "out of memory" in output:
            raise RuntimeError(f"spin did not finish with {' '.join(flags)}:\n{output}")
        story = _run(directory, ["spin", "-t", "-g", "-p", *flags, model.name]) if errors[1] != "0" else ""
        return Exploration(errors[1] != "0", int(float(states[1])), time.monotonic() - began, story)


def _run(directory: str, argv: list[str], within_s: float = 600) -> str:
    result = subprocess.run(
        argv, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=within_s, check=False
    )
    if result.returncode != 0 and argv[0] != "./pan":
        raise RuntimeError(f"{' '.join(argv)}: {result.stdout}")
    return result.stdout


def check_with_all_guards(defines: dict[str, int]) -> tuple[bool, str]:
    run = explore(defines)
    what = " ".join(f"{name}={value}" for name, value in defines.items())
    FOUND.append(f"{digest(defines)} {'fails' if run.failed else 'holds'} {run.states} {what}")
    verdict = "an assertion FAILS" if run.failed else "holds"
    return not run.failed, f"all guards, {what}: {verdict}; {run.states} states, {run.took_s:.0f} s" + (
        f"\n{run.trail}" if run.failed else ""
    )


def check_without_guard(guard: str) -> tuple[bool, str]:
    text, defines = GUARDS[guard]
    run = explore(defines, guard)
    FOUND.append(f"{digest(defines, guard)} {'fails' if run.failed else 'holds'} {run.states} without {guard}")
    verdict = "fails, as expected" if run.failed else "DOES NOT FAIL"
    return run.failed, f"without {guard} ({text}): {verdict}; {run.states} states, {run.took_s:.0f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("guards", nargs="*", metavar="GUARD", help="check only these guards, each left out in turn")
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
        for answers in (
            pool.map(check_with_all_guards, instances),
            pool.map(check_without_guard, arguments.guards or GUARDS),
        ):
            for good, text in answers:
                right = right and good
                print(text, flush=True)  # noqa: T201
    if arguments.record:
        old = EXPLORED.read_text().splitlines() if EXPLORED.exists() and arguments.guards else []
        EXPLORED.write_text("".join(f"{line}\n" for line in sorted({*old, *FOUND}, key=lambda line: line.split()[2:])))
    return 0 if right else 1


if __name__ == "__main__":
    sys.exit(main())
