"""Computes the recovery that a monitor's parameters ask for, from the XML and without any code of the importer."""

from typing import NamedTuple

#: The interval, timeout and retries where clp.conf is silent. NEC's lists give none, so these are assumptions.
DEFAULTS = {
    "diskw": (60, 120, 0),
    "fipw": (60, 60, 1),
    "genw": (60, 120, 0),
    "ipw": (30, 30, 1),
    "pidw": (5, 60, 0),
    "psqlw": (60, 120, 2),
    "volmgrw": (60, 120, 1),
}
FINAL_ACTIONS = {1: [], 2: ["stop"], **{number: ["reset"] for number in (8, 9, 10, 11, 13, 14)}}
#: Without `depend`, resources start in this order of types.
START_ORDER = ["fip", "volmgr", "md", "disk", "exec"]


class Expectation(NamedTuple):
    delay_s: int | None  # from the start of the first failing check; None if no action follows
    actions: list  # a restart is the set of the resources that it covers
    interval_s: int = 0
    cycle_s: int = 0  # long enough for any action to show


def read_number(element, path, default=0):
    return int(element.findtext(path) or default)


def expect_stall(root, monitor):
    if read_number(monitor, "parameters/usehb", 1):
        return Expectation(read_number(root, "cluster/heartbeat/timeout", 90_000) // 1000, ["reset"])
    return Expectation(read_number(monitor, "polling/timeout", 90), ["reset"])


def expect_recovery(root, monitor, hangs):
    """The check fails on every server for ever. Failovers are counted for the whole cluster."""
    interval_s, timeout_s, retries = (
        int(monitor.findtext(f"polling/{tag}") or DEFAULTS[monitor.tag][index])
        for index, tag in enumerate(("interval", "timeout", "reconfirmation"))
    )
    check_s = timeout_s if hangs else 0
    cycle_s = (retries + 2) * (interval_s + check_s) + read_number(monitor, "firstmonwait")
    if hangs and read_number(monitor, "emergency/timeout/notrecovery/use"):
        return Expectation(None, [], interval_s, cycle_s + 10 * timeout_s)
    if hangs and read_number(monitor, "emergency/timeout/notreconfirmation/use"):
        retries = 0
    actions = []
    if monitor.findtext("relation/type") != "cls":
        actions = [list_restarted(root, monitor)] * read_number(monitor, "emergency/threshold/restart", 3)
        if len(root.findall("server")) > 1:
            actions = actions + ["failover", *actions] * read_number(monitor, "emergency/threshold/fo", 1)
    actions += FINAL_ACTIONS.get(read_number(monitor, "emergency/action", 1), ["an action that Sundog lacks"])
    return Expectation(check_s + retries * (interval_s + check_s) if actions else None, actions, interval_s, cycle_s)


def list_restarted(root, monitor):
    target = monitor.findtext("relation/name")
    for group in root.findall("group"):
        types = dict(reversed(member.get("name").split("@")) for member in group.findall("resource"))
        if monitor.findtext("relation/type") == "grp" and target in (group.get("name"), "All Groups"):
            return set(types)
        if target in types:
            restarted = {target}
            for _ in types:
                restarted |= {name for name in types if list_needed(root, types, name) & restarted}
            return restarted
    raise AssertionError(f"{target} does not exist, and the monitor has no TODO")


def list_needed(root, types, name):
    given = {rule.get("name") for rule in root.findall(f"resource/*[@name='{name}']/depend")}
    return given or {other for other in types if START_ORDER.index(types[other]) < START_ORDER.index(types[name])}
