"""priocntl(1) with -s only: sets the scheduling parameters of processes, for the classes RT, TS, FX and FSS."""

import os
import sys

from sunlab import getopt

#: Class -> its options besides -c, -i and -s (priocntl/{rt,ts,fx,fss}priocntl.c), and the Linux policy that is used.
CLASSES = {
    "RT": ("p:t:r:q:", os.SCHED_RR),
    "TS": ("m:p:", os.SCHED_OTHER),
    "FX": ("m:p:t:r:", os.SCHED_OTHER),
    "FSS": ("m:p:", os.SCHED_OTHER),
}
USAGE = """usage: priocntl -l
       priocntl -d [-i idtype] [idlist]
       priocntl -s [-c RT] [-p rtpri] [-t tqntm [-r res]] [-q tqsig]
                   [-i idtype] [idlist]
       priocntl -e [-c RT] [-p rtpri] [-t tqntm [-r res]] [-q tqsig]
                   command [argument(s)]
"""


def main(argv: "list[str]") -> int:
    name = argv[argv.index("-c") + 1] if "-c" in argv[:-1] else ""
    if name not in CLASSES:
        sys.stderr.write("priocntl: sunlab: without one of the classes RT, TS, FX and FSS: not modelled in this lab\n")
        return 1
    letters, policy = CLASSES[name]
    try:
        pairs, pids = getopt.getopt(argv, "sc:i:" + letters)
    except getopt.GetoptError as error:
        sys.stderr.write(f"priocntl: illegal option -- {error.opt}\n{USAGE}")
        return 1
    options = dict(pairs)
    if "-s" not in options or options.get("-i", "pid") != "pid":
        sys.stderr.write("priocntl: sunlab: only -s -i pid is modelled in this lab\n")
        return 1
    priority = int(options.get("-p", "0")) + os.sched_get_priority_min(policy) if name == "RT" else 0
    for pid in pids:
        os.sched_setscheduler(int(pid), policy, os.sched_param(priority))
    return 0
