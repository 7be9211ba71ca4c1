"""The command line of test/real-claims."""

import argparse
import fcntl
import os
import signal
import subprocess
import sys
from functools import partial
from typing import NoReturn

from lab.claims.cases import Case
from lab.claims.one_host import local_host
from lab.claims.one_host.cases import CASES
from lab.claims.one_host.subjects import BRANDS, PREFIX, list_subjects
from lab.claims.rounds import run_rounds
from lab.claims.subject import Subject

LOCK = f"/var/run/{PREFIX}.lock"
DESCRIPTION = f"""\
Tests the claims of the resource types that one host can decide, with the installed Sundog in single mode. Run it as
root in the global zone of a machine that you can throw away. It needs only Python's standard library.

The run creates services, links, pools in files and a zone, whose names begin with {PREFIX}. To inject faults, it
replaces ipadm, zpool and zoneadm by scripts. It undoes all that at its end."""
EPILOG = """\
examples:
  test/real-claims --list
  test/real-claims --yes exec zpool
  test/real-claims --yes --slow 10 --case blocker --brand lx --zone-install '-t /root/image.tar' zone

exit status: 0 every case passed; 1 a case failed, or the run was interrupted; 2 nothing was done"""

say = partial(print, flush=True)


def refuse(reason: str) -> NoReturn:
    sys.stderr.write(f"test/real-claims: {reason}\n")
    raise SystemExit(2)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "test/real-claims", description=DESCRIPTION, epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("types", nargs="*", metavar="TYPE", help="a type, or a variant such as exec-server (default: all)")
    add("--yes", action="store_true", help="confirm that this machine can be thrown away")
    add("--case", action="append", metavar="WORD", help="run only the cases with WORD in their names; may be repeated")
    add("--without", action="append", default=[], metavar="TYPE", help="leave out this type; may be repeated")
    add("--slow", type=float, default=1.0, metavar="FACTOR", help="multiply the script's time limits and intervals")
    add("--brand", default=find_brand(), help=f"the zone's brand (default: the first installed of {', '.join(BRANDS)})")
    add("--zone-install", default="", metavar="OPTIONS", help="options for 'zoneadm install'")
    add("--list", action="store_true", help="only list the selected cases")
    add("--clean", action="store_true", help="only remove what a killed run has left")
    arguments = parser.parse_args()
    if not 1 <= arguments.slow <= 100:
        refuse("--slow needs a factor from 1 to 100")
    return arguments


def find_brand() -> str:
    return next((brand for brand in BRANDS if os.path.isdir(f"/usr/lib/brand/{brand}")), "")


def label(subject: Subject) -> str:
    return subject.name.removeprefix(f"{PREFIX}-")


def select_cases(arguments: argparse.Namespace) -> list[tuple[Subject, Case]]:
    subjects = list_subjects(arguments.brand, arguments.zone_install)
    known = {name for subject in subjects for name in (subject.type, label(subject))}
    for name in sorted({*arguments.types, *arguments.without} - known):
        refuse(f"no case tests the type '{name}'; the types are {', '.join(sorted(known))}")
    selection = [
        (subject, case)
        for subject in subjects
        if {subject.type, label(subject)} & set(arguments.types or known)
        and not {subject.type, label(subject)} & set(arguments.without)
        for case in CASES
        if not case.find_exemption(subject) and any(word in case.name for word in arguments.case or [""])
    ]
    if not selection:
        refuse("no case matches; 'test/real-claims --list' names them")
    return selection


def read_output(*argv: str) -> str:
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def check_host() -> None:
    system = read_output("uname", "-s")
    if system != "SunOS":
        refuse(f"this is {system}, not Solaris or illumos; on Linux, run test/run test/lab/claims")
    if os.geteuid() != 0 or read_output("/usr/bin/zonename") != "global":
        refuse("run it as root in the global zone")
    if foreign_file := local_host.find_foreign_file():
        refuse(f"this host belongs to a cluster, because it has {foreign_file}; use a machine that belongs to none")


def prepare_run(arguments: argparse.Namespace, selection: list[tuple[Subject, Case]]) -> None:
    if not os.path.exists("/usr/sbin/sundog"):
        refuse("Sundog is not installed; install its package, or run test/real-host")
    if not arguments.brand and any(subject.type == "zone" for subject, _ in selection):
        refuse(f"this host has none of the brands {', '.join(BRANDS)}; use --brand, or --without zone")
    if not arguments.yes:
        refuse("the run changes this host's services and programs; if it can be thrown away, add --yes")
    local_host.clean_up(arguments.slow)
    if conflicts := local_host.find_conflicts(arguments.slow):
        refuse(f"this host already has {', '.join(conflicts)}, which the run would use; remove that first")


def run_cases(selection: list[tuple[Subject, Case]], slowness: float) -> int:
    outcomes = run_rounds(CASES, selection, partial(local_host.run_host, slowness=slowness), say)
    failed_count = 0
    for subject, case in selection:
        failure = outcomes[subject.name, case.name]
        failed_count += bool(failure)
        verdict = f"FAILED: {failure.splitlines()[0]}" if failure else "passed"
        say(f"{label(subject):<18} {case.name:<38} {verdict}")
    say(f"{len(selection) - failed_count} of {len(selection)} cases have passed")
    return 1 if failed_count else 0


def main() -> int:
    arguments = parse_arguments()
    selection = select_cases(arguments)
    if arguments.list:
        say("\n".join(f"{label(subject):<18} {case.name}" for subject, case in selection))
        return 0
    check_host()
    os.umask(0o022)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with open(LOCK, "w") as lock:
        try:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            refuse("another run is under way on this host; wait for its end")
        try:
            if arguments.clean:
                local_host.clean_up(arguments.slow)
                return 0
            prepare_run(arguments, selection)
            return run_cases(selection, arguments.slow)
        except (AssertionError, subprocess.SubprocessError, KeyboardInterrupt) as error:
            sys.stderr.write(f"test/real-claims: the run has ended early: {str(error) or 'interrupted'}\n")
            return 1
