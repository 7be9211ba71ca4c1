"""fmdump(8): prints the fault log, one line for each event. -v adds the resource, and -u selects one case.

Of the informational log, only `-I -V -c CLASS` for crash dumps is modelled, with -t or -T and a number of seconds.
"""

from __future__ import annotations

import re
import sys
import time

from sunlab.fault import _crash_dumps, log

USAGE = "Usage: fmdump [-v] [-u uuid]\n"


def _format_dump_event(event: _crash_dumps.DumpEvent) -> str:
    """Return the event as info.c prints it with -V."""
    uuid = log.fault_uuid(_crash_dumps.EVENT_CLASS, event.found_at)
    nanoseconds = int(event.found_at % 1 * 1e9)
    return (
        f"{time.strftime('%b %d %Y %H:%M:%S', time.localtime(event.found_at))}.{nanoseconds:09d} {uuid}\n"
        f"nvlist version: 0\n\tversion = 0x0\n\tclass = {_crash_dumps.EVENT_CLASS}\n\tuuid = {uuid}\n"
        "\tattr = (embedded nvlist)\n\tnvlist version: 0\n"
        f"\t\tcrashtime = {event.crashed_at}\n\t\tpanicstr = {event.message}\n\t(end attr)\n\n"
        f"\t__ttl = 0x1\n\t__tod = {int(event.found_at):#x} {nanoseconds:#x}\n\n"
    )


def _show_dump_events(period: list[str]) -> int:
    """Print the events of crash dumps. -t selects those since a number of seconds ago, and -T the earlier ones."""
    events = _crash_dumps.list_events()
    if period:
        if len(period) != 2 or period[0] not in ("-t", "-T"):
            sys.stderr.write(f"fmdump: {' '.join(period)}: not modelled in this lab\n")
            return 2
        now = int(time.time())
        age = re.fullmatch(r"(\d+)s", period[1])
        if age is None or not 0 < int(age[1]) <= now:  # fmdump.c, gettimeopt
            sys.stderr.write(f"fmdump: illegal time format -- {period[1]}\n")
            return 2
        events = [event for event in events if (event.found_at >= now - int(age[1])) == (period[0] == "-t")]
    sys.stdout.write("TIME                           UUID\n" + "".join(map(_format_dump_event, events)))
    return 0


def main(argv: list[str]) -> int:
    if argv[:4] == ["-I", "-V", "-c", _crash_dumps.EVENT_CLASS]:
        return _show_dump_events(argv[4:])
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
