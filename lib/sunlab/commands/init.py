"""init(8): requests a run level from svc.startd and returns. Levels 0, 5 and 6 first stop all services in order."""

import sys

from sunlab.smf.client import forward_command


def main(argv: "list[str]") -> int:
    if len(argv) != 1 or len(argv[0]) != 1:
        sys.stderr.write("Usage: init [0123456SsQqabc]\n")
        return 0  # as userinit() in init.c does
    return forward_command("init", argv)
