"""The process that plays scenarios on one library. It reads requests and writes outcomes, both as pickles."""

import gc
import pickle
import sys
from importlib import import_module

from virtual.comparison.legacy import adapt_harness


def main() -> None:
    replies = sys.stdout.buffer
    sys.stdout = sys.stderr
    adapt_harness()
    play_scenario = import_module("virtual.comparison.play").play_scenario
    gc.freeze()
    while sys.stdin.buffer.peek(1):
        pickle.dump(play_scenario(*pickle.load(sys.stdin.buffer)), replies)
        replies.flush()
        gc.collect()


if __name__ == "__main__":
    main()
