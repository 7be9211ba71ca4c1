"""Measures this tree beside the last release and its peers, and writes the tables of docs/developer/measurements.md.

Run it as root on an idle machine. Each part saves every measured value in build/bench/PART.json, and replaces its own
table as soon as it has run. A part that fails keeps its table, and makes the exit status 1.
"""

import argparse
import json
import pkgutil
import sys
import time
import traceback
from collections.abc import Sequence

from bench import machine, tables
from bench.catalogue import PARTS, Part
from bench.plan import Plan
from bench.trees import THIS_TREE, MissingCommit, Tree, extract_tree
from runner.machine import find_lab_obstacle
from source_tree import TOP
from unit.compatibility.releases import COMMITS

PAGE = TOP / "docs/developer/measurements.md"
RESULTS = TOP / "build/bench"


def choose_releases(part: Part, options: argparse.Namespace) -> list[Tree]:
    """Return the release that takes turns with this tree, if there is one."""
    if options.alone or not part.has_release:
        return []
    return [extract_tree(options.against)]


def run_part(name: str, options: argparse.Namespace) -> list[str]:
    """Measure one part, save its results, and return a line for each marked ratio."""
    part = PARTS[name]
    releases = choose_releases(part, options)
    busy_percent = machine.measure_busy_percent()
    figures = pkgutil.resolve_name(f"bench.parts.{part.function}")(
        Plan([THIS_TREE, *releases], options.short, options.turns)
    )
    caption = machine.describe_run(THIS_TREE.name, busy_percent)
    folder = RESULTS / "short" if options.short else RESULTS
    folder.mkdir(parents=True, exist_ok=True)
    saved = {"caption": caption, "busy_percent": busy_percent, "figures": figures}
    (folder / f"{name}.json").write_text(json.dumps(saved, indent=1) + "\n", encoding="utf-8")
    table = tables.Table(figures, releases[0].name if releases else "", part.has_intervals)
    text = f"{caption}\n\n{table.format()}"
    print(f"\n{text}\n", flush=True)
    if not options.short and not options.print_only:
        PAGE.write_text(tables.replace_block(PAGE.read_text(encoding="utf-8"), name, text), encoding="utf-8")
        if part.quoted_in:
            print(f"Update the figures that are quoted in {part.quoted_in}.")
    return [f"{name}: {line}" for line in table.list_marked()]


def parse_options(arguments: Sequence[str] | None) -> argparse.Namespace:
    rows = [f"  {name:<16}{part.minutes:>3} min  {part.summary}" for name, part in PARTS.items()]
    parser = argparse.ArgumentParser(
        prog="test/bench/run",
        description=__doc__,
        epilog="\n".join(["parts, with their estimated durations:", *rows]),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("parts", nargs="*", metavar="PART", help="default: all")
    parser.add_argument("--short", action="store_true", help="only check that the parts run; implies --print-only")
    parser.add_argument("--print-only", action="store_true", help="leave the manual as it is")
    parser.add_argument("--turns", type=int, metavar="N", help="replace each part's own number of turns")
    release = parser.add_mutually_exclusive_group()
    release.add_argument("--against", default=COMMITS[max(COMMITS)], metavar="COMMIT", help="default: the last release")
    release.add_argument("--alone", action="store_true", help="measure no release")
    options = parser.parse_args(arguments)
    options.parts = options.parts or list(PARTS)
    for name in options.parts:
        if name not in PARTS:
            parser.error(f"there is no part {name!r}; choose from {', '.join(PARTS)}")
        if PARTS[name].needs_lab and find_lab_obstacle():
            parser.error(f"the part {name} needs a lab: {find_lab_obstacle()}")
    if options.turns is not None and options.turns < 1:
        parser.error("--turns must be at least 1")
    try:
        for name in options.parts:
            choose_releases(PARTS[name], options)
    except MissingCommit as missing:
        parser.error(f"this checkout has no commit {missing}; run 'git fetch --unshallow', or use --alone")
    return options


def main(arguments: Sequence[str] | None = None) -> int:
    options = parse_options(arguments)
    marked = []
    failed = []
    for name in options.parts:
        print(f"== {name}", flush=True)
        began_at = time.monotonic()
        try:
            marked += run_part(name, options)
        except Exception:  # noqa: BLE001 - the other parts can still run
            traceback.print_exc()
            failed.append(name)
        print(f"{name} took {time.monotonic() - began_at:.0f} s", flush=True)
    if marked:
        print(f"Ratios to the last release above {tables.MARKED_RATIO}:", *marked, sep="\n  ")
    if failed:
        print(f"test/bench/run: these parts have failed: {' '.join(failed)}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
