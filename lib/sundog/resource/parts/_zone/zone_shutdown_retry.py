"""Repeats a request to shut a zone down that the zone has lost.

init(8) passes a new run level on to SMF only once. Just after a boot, SMF does not listen yet, so the zone goes on
booting while `zoneadm shutdown` waits (lscf_set_runlevel in init.c).
"""

import contextlib
import itertools
import threading
from collections.abc import Iterator

from sundog.errors import SundogError
from sundog.solaris import smf
from sundog.solaris.host import INIT
from sundog.solaris.zone import services
from sundog.system.run import Run

CHECK_INTERVAL_S = 2.0


@contextlib.contextmanager
def repeating_lost_requests(run: Run, zone: str) -> Iterator[None]:
    """While the caller waits for the zone's shutdown, request it again until the zone's SMF has received it."""
    finished = threading.Event()
    thread = threading.Thread(target=_repeat, args=(run, zone, finished), name="zone-shutdown", daemon=True)
    with contextlib.suppress(RuntimeError):  # a host that has no thread to spare must still stop the zone
        thread.start()
    try:
        yield
    finally:
        finished.set()
        if thread.is_alive():
            thread.join()


def _repeat(run: Run, zone: str, finished: threading.Event) -> None:
    # init ignores a request for the level that it was last given. Both levels halt a zone.
    levels = itertools.cycle("50")
    while not finished.wait(CHECK_INTERVAL_S):
        with contextlib.suppress(SundogError):
            # The restarter has over 600 properties. Reading them all would slow down the SMF that is shutting down.
            result = services.query(run, zone, smf.SVCPROP, ["-c", "-p", "options_ovr", smf.RESTARTER])
            has_answered = result.ok or smf.is_missing_property(result)
            values = {row[0]: row[-1] for row in map(str.split, result.out.splitlines()) if row}
            if values.get("options_ovr/milestone") == "none":
                return
            # The run level stays in the repository while svc.startd runs the zone's rc scripts.
            if has_answered and values.get("options_ovr/runlevel") not in ("0", "5"):
                services.run_inside(run, zone, INIT, [next(levels)])
