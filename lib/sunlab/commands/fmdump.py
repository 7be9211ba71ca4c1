"""fmdump(8): prints the fault log, one line for each event. -v adds the resource, and -u selects one case."""

from __future__ import annotations

import sys
import time

from sunlab.fault import log

USAGE = "Usage: fmdump [-v] [-u uuid]\n"


def main(argv: list[str]) -> int:
    if argv[:4] == ["-I", "-V", "-c", "ireport.os.sunos.panic.dump_pending_on_device"]:
        sys.stdout.write("TIME                           UUID\n")  # a lab node writes no crash dump
        return 0
    letters = "".join(word[1:] for word in argv if word.startswith("-"))
    if set(letters) - set("vu"):
        sys.stderr.write(f"fmdump: -{sorted(set(letters) - set('vu'))[0]}: not modelled in this lab\n{USAGE}")
        return 2
    wanted = argv[argv.index("-u") + 1 :][:1] if "-u" in argv else []
    faults = [fault for fault in log.load_faults() if not wanted or fault.uuid in wanted]
    if not faults:
        sys.stderr.write("fmdump: warning: /var/fm/fmd/fltlog is empty\n")
        return 0
    sys.stdout.write("TIME                 UUID                                 SUNW-MSG-ID EVENT\n")
    for fault in faults:
        timestamp = time.strftime("%b %d %H:%M:%S", time.localtime(fault.at)) + f".{int(fault.at % 1 * 10000):04d}"
        event = {"faulty": "Diagnosed", "repaired": "Repaired", "acquitted": "Resolved"}[fault.status]
        sys.stdout.write(f"{timestamp:<20} {fault.uuid} {fault.code} {event}\n")
        if "v" in letters:
            sys.stdout.write(
                f"  100%  {fault.kind}\n\n        Problem in: {fault.resource}\n"
                f"           Affects: {fault.resource}\n               FRU: -\n          Location: -\n\n"
            )
    return 0
