"""The cost of stopping many groups at once, for growth.py. Each group has a pool, a zone and an address."""

import statistics
from collections import Counter
from typing import NamedTuple

from floor_parts import lab_hosts
from floor_parts.process_trace import list_commands, short_command
from floor_parts.testbed import set_up
from floor_parts.turns import PlainScript, SundogCluster


class StopCost(NamedTuple):
    script_s: float
    sundog_s: float
    commands_per_group: float


def count_check_commands(group_count: int) -> float:
    """Return the host commands for each group in the checks before a stop, on a scripted host."""
    from unit.daemon.groups.zone_host import ZoneHost

    host = ZoneHost(group_count)
    if any(map(any, host.check_all().values())):
        raise RuntimeError("a check did not pass")
    return len(host.script.asked) / group_count


def measure_stop(group_count: int, rounds: int) -> StopCost:
    """Return the medians of turns in the lab. Every process is recorded, in the script's turns too."""
    turns = []
    with lab_hosts.boot_lab(group_count) as (hosts, groups), set_up(hosts, groups, "sparse"):
        lab_hosts.begin_trace(hosts[0])
        for _ in range(rounds):
            stop = SundogCluster(hosts, groups).take_turn()["stop"]
            trace = hosts[0].run(f"cat {lab_hosts.TRACE}")
            commands = list_commands(trace, stop.began_at, stop.began_at + stop.took_s)
            script_s = PlainScript(hosts, groups).take_turn()["stop"].took_s
            hosts[0].run(f": > {lab_hosts.TRACE}")
            names = Counter(short_command(one.command).partition(" ")[0] for one in commands)
            counts = ", ".join(f"{count} {name}" for name, count in names.most_common())
            print(f"{group_count} groups: script {script_s:.1f} s, Sundog {stop.took_s:.1f} s, {counts}", flush=True)
            turns.append(StopCost(script_s, stop.took_s, len(commands) / group_count))
    return StopCost(*map(statistics.median, zip(*turns)))
