"""Entry point of the method server: python -S -m sundog._compat.method_server.main STARTED_AT SECONDS TYPE…

STARTED_AT is the time of day at which the caller began to start it. It waits at least SECONDS for a method. Its
standard input is the FIFO of requests.
"""

import gc
import os
import sys
from typing import Sequence

from sundog._compat.method_server.files import DIRECTORY
from sundog._compat.method_server.server import MethodServer
from sundog.control.connection import CONTROL


def main(arguments: Sequence[str], directory: str = DIRECTORY, control: str = CONTROL) -> int:
    started_at, stay_s, *type_names = arguments
    os.chdir("/")
    server = MethodServer(directory, sys.stdin.fileno(), control, float(stay_s))
    try:
        gc.disable()
        server.import_types(type_names, float(started_at))
        gc.enable()
        server.serve()
    finally:
        server.stop_accepting()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
