"""The process that plays scenarios on one library. It reads requests and writes outcomes, both as pickles."""

import gc
import pickle
import sys

from virtual.comparison.play import play_scenario


def main() -> None:
    replies = sys.stdout.buffer
    sys.stdout = sys.stderr
    gc.freeze()
    while sys.stdin.buffer.peek(1):
        pickle.dump(play_scenario(*pickle.load(sys.stdin.buffer)), replies)
        replies.flush()
        gc.collect()


if __name__ == "__main__":
    main()
