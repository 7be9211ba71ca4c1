"""The process that child.py starts: MODULE:FUNCTION is its argument, the function's words are its input."""

import json
import sys
from importlib import import_module

from sundog.errors import SundogError


def main() -> int:
    module, _, name = sys.argv[1].partition(":")
    try:
        answer = getattr(import_module(module), name)(**json.load(sys.stdin))
    except SundogError as error:
        sys.stdout.write(json.dumps(error.answer()))
        return 1
    sys.stdout.write(json.dumps(answer))
    return 0


if __name__ == "__main__":
    sys.exit(main())
