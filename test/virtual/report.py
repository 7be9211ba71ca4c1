"""Prints the results of a range of seeds, in the same way for all judges."""

import os
import sys
from contextlib import closing

_INTERRUPTED = 130


def say(*lines):
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


def report_seeds(seeds, failures, command, summarise):
    """Return the exit status. `command` is the one that judges, without its seeds.

    The generator `failures` judges and describes one seed after the other, and yields whether it has failed.
    `summarise()` returns the lines that precede the total.
    """
    results = []
    try:
        with closing(failures):
            for has_failed, seed in zip(failures, seeds):
                results.append(has_failed)
                if has_failed:
                    say(f"  to repeat it: {command} --seed {seed} --trace")
    except KeyboardInterrupt:
        rest = seeds[len(results) :]
        say(f"interrupted; to continue: {command} --seed {rest.start} --seeds {len(rest)}")
    cost = f"{sum(os.times()[:4]):.0f} s of processor time"
    say(*summarise(), f"{sum(results)} of {len(results)} seeds from {seeds.start} failed; {cost}")
    if any(results):
        return 1
    return 0 if len(results) == len(seeds) else _INTERRUPTED
