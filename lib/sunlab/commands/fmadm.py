"""fmadm(8): lists faults and records repairs. The lab's own `fmadm sunlab-inject` adds a fault (see sunlab.fault)."""

from __future__ import annotations

import sys
import time

from sunlab import platform
from sunlab.fault import log
from sunlab.smf.client import call

USAGE = """Usage: fmadm [-P prog] [-q] [cmd [args ... ]]

\tfmadm acquit <fmri> [<uuid>] | <label> [<uuid>] | <uuid>
\t                    - acquit resource or entire case
\tfmadm config        - display fault manager configuration
\tfmadm faulty [-afgiprsv] [-u <uuid>] [-n <max_fault>]
\t                    - display list of faulty resources
\tfmadm repaired <fmri>|label
\t                    - notify fault manager that resource has been repaired
"""
RULE = "--------------- ------------------------------------  -------------- ---------\n"
HEADER = RULE + "TIME            EVENT-ID                              MSG-ID         SEVERITY\n" + RULE
MODULES = (
    ("cpumem-retire", "1.1", "CPU/Memory Retire Agent"),
    ("eft", "1.16", "eft diagnosis engine"),
    ("fmd-self-diagnosis", "1.0", "Fault Manager Self-Diagnosis"),
    ("io-retire", "2.0", "I/O Retire Agent"),
    ("software-diagnosis", "0.1", "Software Diagnosis engine"),
    ("software-response", "0.1", "Software Response Agent"),
    ("syslog-msgs", "1.1", "Syslog Messaging Agent"),
    ("zfs-diagnosis", "1.0", "ZFS Diagnosis Engine"),
    ("zfs-retire", "1.0", "ZFS Retire Agent"),
)


def current_faults() -> list[log.Fault]:
    """Return the injected faults that are not repaired and the services in maintenance, oldest first."""
    reply = call("svcs", ["-aHo", "fmri,state"]) or []
    fmris = [
        line.split()[0]
        for key, text in reply
        if key == "out"
        for line in text.splitlines()
        if line.split()[1:] == ["maintenance"]
    ]
    rows = []
    for fmri in fmris:
        timestamp_reply = call("svcprop", ["-p", "restarter/state_timestamp", fmri]) or []
        rows.append((fmri, float(next((text for key, text in timestamp_reply if key == "out"), "0"))))
    faults = [fault for fault in log.load_faults() if fault.status == "faulty"] + log.maintenance_defects(rows)
    return sorted(faults, key=lambda fault: fault.at)


def format_summary(fault: log.Fault) -> str:
    timestamp = time.strftime("%b %d %H:%M:%S", time.localtime(fault.at))
    return f"{timestamp:<15} {fault.uuid:<36}  {fault.code:<14} {fault.severity:<9}\n"


def show_faulty(argv: list[str]) -> int:
    """Run `fmadm faulty`."""
    letters = "".join(word[1:] for word in argv if word.startswith("-"))
    if set(letters) - set("afgiprsvun"):
        sys.stderr.write(USAGE)
        return 2
    wanted = argv[argv.index("-u") + 1 : argv.index("-u") + 2] if "-u" in argv else []
    faults = [fault for fault in current_faults() if not wanted or fault.uuid in wanted]
    if not faults:
        return 0
    if "s" in letters:
        sys.stdout.write(HEADER + "".join(format_summary(fault) for fault in faults))
        return 0
    for fault in faults:
        sys.stdout.write(HEADER + format_summary(fault) + format_details(fault))
    return 0


def format_details(fault: log.Fault) -> str:
    """Return the description that `fmadm faulty` prints below a fault's summary row."""
    base = platform.here().messages
    is_service = fault.kind == log.SMF_CLASS
    resource = fault.resource.replace("svc:/", "svc:///", 1) if is_service else fault.resource
    state = "faulted and taken out of service" if is_service else "faulted but still in service"
    response = (
        "The service has been placed into the maintenance state." if is_service else "No automated response will occur."
    )
    impact = f"{fault.resource} is unavailable." if is_service else "The resource may not work as it should."
    action = (
        f"Run 'svcs -xv {fault.resource}' to determine the generic reason\n"
        "              why the service failed, the location of any logfiles, and a list of\n"
        "              other services impacted."
        if is_service
        else "Use 'fmadm faulty' to identify the resource, and replace it."
    )
    return (
        f"\nFault class : {fault.kind}\nAffects     : {resource}\n                  {state}\n"
        f"Problem in  : {resource}\n                  {state}\n\nDescription : {fault.text}\n"
        f"              Refer to {base}{fault.code} for more\n              information.\n\n"
        f"Response    : {response}\n\nImpact      : {impact}\n\nAction      : {action}\n\n"
    )


def show_config() -> int:
    """Run `fmadm config`."""
    sys.stdout.write("MODULE                   VERSION STATUS  DESCRIPTION\n")
    for name, version, text in MODULES:
        sys.stdout.write(f"{name:<24} {version:<7} active  {text}\n")
    return 0


def resolve_faults(command: str, argv: list[str]) -> int:
    """Run `fmadm repaired` or `fmadm acquit` for a resource or an event UUID.

    A service in maintenance is cleared, as the software-response agent does.
    """
    if not argv:
        sys.stderr.write(USAGE)
        return 2
    wanted = argv[0].replace("svc:///", "svc:/", 1)
    chosen = [fault for fault in current_faults() if wanted in (fault.resource, fault.uuid)]
    if not chosen:
        sys.stderr.write(
            f"fmadm: failed to record {command} to {argv[0]}: specified resource is not known to be faulty\n"
        )
        return 1
    all_faults = log.load_faults()
    for fault in all_faults:
        if fault.uuid in [other.uuid for other in chosen]:
            fault.status = "repaired" if command == "repaired" else "acquitted"
    log.save_faults(all_faults)
    for fault in chosen:
        if fault.kind == log.SMF_CLASS:
            call("svcadm", ["clear", fault.resource])
    word = "repair" if command == "repaired" else "acquittal"
    sys.stdout.write(f"fmadm: recorded {word} to {argv[0]}\n")
    return 0


def main(argv: list[str]) -> int:
    command, rest = (argv[0], argv[1:]) if argv else ("faulty", [])
    if command == "faulty":
        return show_faulty(rest)
    if command == "config":
        return show_config()
    if command in ("repaired", "acquit", "repair"):
        return resolve_faults("repaired" if command == "repair" else command, rest)
    if command == "sunlab-inject" and len(rest) == 5:
        sys.stdout.write(log.add(*rest).uuid + "\n")
        return 0
    sys.stderr.write(USAGE)
    return 2
