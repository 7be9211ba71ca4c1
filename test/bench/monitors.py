"""Measures the CPU and memory of N HTTP monitors that run every 10 s.

usage: python test/bench/monitors.py --many N        as root
"""

import os
import sys
import tempfile
import threading
import time
from pathlib import Path
from resource import RUSAGE_SELF, getrusage

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from unit.monitor.real_servers import SERVERS, running  # noqa: E402

WITHIN_S = 5.0


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[1] != "--many":
        sys.exit(__doc__)
    cost(int(sys.argv[2]))


def cost(count: int) -> None:
    """Measure this process. The web server is another process, so only the monitors are counted."""
    from sundog.monitord import coordinator_client
    from sundog.monitord.loop import CheckLoop

    coordinator_client.GONE_S = float("inf")
    with running(SERVERS["http"]) as server, tempfile.TemporaryDirectory() as nowhere:
        url = {"url": f"http://127.0.0.1:{server.port}/", **server.params(SERVERS["http"].params)}
        one = {
            "type": "http",
            "params": url,
            "every_s": 10.0,
            "within_s": WITHIN_S,
            "needs": [],
            "tries": 2,
            "start_wait_s": 30.0,
        }
        rounds = CheckLoop(os.pipe()[1], f"{nowhere}/control", f"{nowhere}/route")
        group = {"epoch": 1, "run": 1, "resources": {}, "monitors": {f"m{number}": one for number in range(count)}}
        rounds._receive_checks(False, {"groups": {"web": group}})
        threading.Thread(target=rounds.run, daemon=True).start()
        time.sleep(12)
        began_at = time.monotonic()
        used_s = time.process_time()
        time.sleep(30)
        part = (time.process_time() - used_s) / (time.monotonic() - began_at)
        print(f"{count} monitors: {part:.1%} of a core, {getrusage(RUSAGE_SELF).ru_maxrss >> 10} MiB")


if __name__ == "__main__":
    main()
