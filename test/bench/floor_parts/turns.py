"""One turn of Sundog or of the plain script: a start, a switchover if there are two hosts, and a stop."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from bench.floor_parts.testbed import DISABLE_SUNDOG, FOLDER, BenchGroup, BenchHost

ON_HOST = f"python3 -IS {FOLDER}/on_host.py"
MULTI_USER = "svc:/milestone/multi-user:default"
#: Lets the first preflight and the first health checks pass, and the zones' last services start.
SETTLE = "sleep 4"
#: A new leader places no group during its first two heartbeats.
NEW_LEADER_S = 12
BOOT_POLLS = 600


class Timing(NamedTuple):
    """`steps` has the seconds from `began_at` until the last group had finished each step."""

    began_at: float
    steps: dict[str, float]

    @property
    def took_s(self) -> float:
        return max(self.steps.values())


def parse_timing(output: str) -> Timing:
    (began_at, _), *ends = sorted((float(at), step) for step, at in map(str.split, output.splitlines()))
    return Timing(began_at, {step: at - began_at for at, step in ends if step != "began"})


class Contestant:
    title = ""

    def __init__(self, hosts: Sequence[BenchHost], groups: Sequence[BenchGroup]) -> None:
        self.hosts = list(hosts)
        self.groups = groups
        self.names = " ".join(group.name for group in groups)

    def start(self, host: BenchHost) -> Timing:
        raise NotImplementedError

    def stop(self, host: BenchHost) -> Timing:
        raise NotImplementedError

    def leave(self, host: BenchHost, start: Timing) -> tuple[Timing, Timing, Timing]:
        """Stop the groups that run on `host`. Return the stop, and the leaving and arriving parts of a switchover.

        On one host, the stop and the start stand for those parts.
        """
        stop = self.stop(host)
        return stop, stop, start

    def take_turn(self) -> dict[str, Timing]:
        first = self.hosts[0]
        start = self.start(first)
        booted_s = self.wait_for_zones(first) - start.began_at
        stop, leaving, arriving = self.leave(first, start)
        downtime_s = leaving.took_s - leaving.steps["address"] + arriving.steps["address"]
        return {
            "start": start,
            "start and boot": Timing(start.began_at, {"multi-user": max(booted_s, start.steps["address"])}),
            "stop": stop,
            "switchover": Timing(leaving.began_at, {"stop": leaving.took_s, "start": leaving.took_s + arriving.took_s}),
            "downtime": Timing(leaving.began_at, {"address": downtime_s}),
        }

    def wait_for_zones(self, host: BenchHost) -> float:
        """Return the time at which the last zone reached multi-user."""
        output = host.run(
            f"""for zone in {self.names}; do
                polls=0
                until sleep 2; [ "$(zlogin $zone svcprop -p restarter/state {MULTI_USER})" = online ]; do
                    [ $((polls += 1)) -lt {BOOT_POLLS} ]
                done
                zlogin $zone svcprop -p restarter/state_timestamp {MULTI_USER}
            done"""
        )
        return max(map(float, output.split()))


class PlainScript(Contestant):
    title = "script"

    def start(self, host: BenchHost) -> Timing:
        return self._run(host, "start")

    def stop(self, host: BenchHost) -> Timing:
        return self._run(host, "stop")

    def _run(self, host: BenchHost, action: str) -> Timing:
        interface, _ = host.find_interface(self.groups[0].cidr)
        groups = " ".join(f"{group.name}={group.cidr}" for group in self.groups)
        return parse_timing(host.run(f"{SETTLE}; /sbin/sh {FOLDER}/plain.sh {action} {interface} {groups}"))


class SundogCluster(Contestant):
    """Sundog runs only during its own turn, so that its daemons take no processor time from the script."""

    title = "Sundog"

    def take_turn(self) -> dict[str, Timing]:
        for host in self.hosts:
            host.run("svcadm enable -rt svc:/system/sundog:default")
        leader = self.hosts[0].run(f"{ON_HOST} leader {len(self.hosts)}")
        self.hosts.sort(key=lambda host: host.name != leader)  # only the leader's journal has the entry ASSIGNED
        self.hosts[0].run(f"sleep {NEW_LEADER_S}")
        timings = super().take_turn()
        for host in self.hosts:
            host.run(DISABLE_SUNDOG)
        return timings

    def start(self, host: BenchHost) -> Timing:
        return self._request(host, "online", host.name if len(self.hosts) > 1 else "", "GROUP-ONLINE")

    def stop(self, host: BenchHost) -> Timing:
        return self._request(host, "offline", "", "GROUP-STOPPED")

    def leave(self, host: BenchHost, start: Timing) -> tuple[Timing, Timing, Timing]:
        standby = self.hosts[-1]
        if standby is host:
            return super().leave(host, start)
        leaving, arriving = self.switch_over(host, standby)
        self.wait_for_zones(standby)
        return self.stop(standby), leaving, arriving

    def switch_over(self, owner: BenchHost, standby: BenchHost) -> tuple[Timing, Timing]:
        """Return the part of each host, by its own clock."""
        offset = standby.run("wc -c < /var/sundog/journal")
        pool = ThreadPoolExecutor()
        arriving = pool.submit(standby.run, f"{ON_HOST} follow {offset} GROUP-ONLINE {self.names}")
        pool.shutdown(wait=False)
        return self._request(owner, "move", standby.name, "ASSIGNED"), parse_timing(arriving.result())

    def _request(self, host: BenchHost, request: str, node: str, code: str) -> Timing:
        return parse_timing(host.run(f"{SETTLE}; {ON_HOST} request {request} '{node}' {code} {self.names}"))
