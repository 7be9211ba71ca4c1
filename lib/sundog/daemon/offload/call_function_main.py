"""The process that daemon/offload/child_process.py starts.

Its argument is MODULE:FUNCTION, and its standard input holds the function's keyword arguments as JSON.
"""

import json
import sys
from importlib import import_module

from sundog.errors import SundogError
from sundog.message_codec import attach, restore

MAX_OUTPUT_BYTES = 15 << 20


def main() -> int:
    module, _, name = sys.argv[1].partition(":")
    try:
        result = getattr(import_module(module), name)(**restore(json.load(sys.stdin)))
    except SundogError as error:
        sys.stdout.write(json.dumps(attach(error.answer())))
        return 1
    output = json.dumps(attach(result))
    sys.stdout.write(output if len(output) <= MAX_OUTPUT_BYTES else json.dumps(result))
    return 0


if __name__ == "__main__":
    sys.exit(main())
