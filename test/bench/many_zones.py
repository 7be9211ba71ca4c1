"""Compares Sundog's failover of many zones on one pool with a script that boots them in parallel.

Run it as root. Each turn begins with a power cut of the zones' host, and ends when every zone answers the client's
ping. In both kinds of turn, the standby has the zones' configurations already. The script starts at once, as if it knew
of the power cut. Sundog must wait for `timing.timeout`, so that time is subtracted. The goal is a ratio of at most 1.5.
"""

import argparse
import json
import statistics
import sys
import time
from pathlib import Path
from typing import Callable, Sequence

sys.path[:0] = [str(Path(__file__).parents[2] / "lib"), str(Path(__file__).parents[1])]

from lab.zone_host import HOSTS, WITHIN_S, SiteZone, ZoneHosts, boot_zone_hosts  # noqa: E402

GOAL = 1.5
MAX_ZONES = 50
#: After a crash, an attach finds the zone's root only if that is mounted.
SCRIPT = """set -e
zpool import -f -o cachefile=none tank
jobs=
for zone in {zones}; do
    (mount -F zfs tank/zones/$zone/ROOT/zbe /tank/zones/$zone/root
     zoneadm -z $zone attach
     zoneadm -z $zone boot) &
    jobs="$jobs $!"
done
for job in $jobs; do wait $job; done
"""


class Bench:
    def __init__(self, site: ZoneHosts, zones: Sequence[SiteZone]) -> None:
        self._site = site
        self._zones = zones
        self._names = " ".join(zone.name for zone in zones)
        self._owner, self._standby = HOSTS

    def set_up(self) -> None:
        self._site.create_pools(self._owner, ["tank"])
        self._site.run(self._owner, "zpool set cachefile=none tank")
        self._site.install_and_boot(self._owner, self._zones)
        for zone in self._zones:
            self._site.configure(self._standby, zone)

    def time_script(self) -> float:
        took_s = self._cut_power(lambda: self._site.run(self._standby, SCRIPT.format(zones=self._names)))
        # Sundog cleans up after a crash in the same way.
        self._for_each_zone(self._standby, "zoneadm -z $zone mark -F configured")
        self._site.run(self._standby, " && ".join(f"dladm delete-vnic vnic{zone.number}" for zone in self._zones))
        return took_s

    def protect(self, timeout_s: int) -> None:
        self._for_each_zone(self._standby, "zonecfg -z $zone delete -F")
        self._site.start_cluster(timeout_s)
        self._site.run(self._owner, "sundog group add tank --pool tank --yes")

    def time_sundog(self) -> float:
        site = self._site
        site.until_joined()
        site.until("the group is online", lambda: site.owner(self._standby) == self._owner, WITHIN_S)
        site.until("the standby has configured the zones", self._is_standby_configured, WITHIN_S)
        site.until_fit(self._standby, self._standby, WITHIN_S)
        site.until_leases_are_short(self._standby)
        return self._cut_power(lambda: None)

    def _is_standby_configured(self) -> bool:
        return self._site.run(self._standby, "zoneadm list -cp").count(":configured:") == len(self._zones)

    def _for_each_zone(self, host: str, command: str) -> None:
        self._site.run(host, f"set -e; for zone in {self._names}; do {command}; done")

    def _cut_power(self, take_over: Callable[[], object]) -> float:
        """Return the time until all zones answer again. Afterwards the hosts have changed their roles."""
        site = self._site
        # Zones that are still booting would compete for the processors.
        self._for_each_zone(
            self._owner, 'until [ "$(svcs -z $zone -Ho state multi-user-server)" = online ]; do sleep 0.5; done'
        )
        site.run(self._owner, "sync")
        site.lab.kill(self._owner)
        began = time.monotonic()
        take_over()
        site.until_answering(self._zones)
        took_s = time.monotonic() - began
        site.lab.boot(self._owner)
        site.lab.wait_booted(self._owner, WITHIN_S)
        self._owner, self._standby = self._standby, self._owner
        return took_s


def format_times(seconds: Sequence[float]) -> str:
    return f"{statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--zones", type=int, default=20, help="default: 20")
    parser.add_argument("--rounds", type=int, default=3, help="turns of each contestant; default: 3")
    parser.add_argument("--timeout", type=int, default=10, metavar="SECONDS", help="timing.timeout; default: 10")
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the times and the ratio")
    options = parser.parse_args()
    if min(options.rounds, options.timeout) < 1 or not 1 <= options.zones <= MAX_ZONES:
        parser.error(f"--rounds and --timeout must be at least 1, and --zones between 1 and {MAX_ZONES}")
    zones = [SiteZone(f"zone{number}", "sparse", "tank", 100 + number) for number in range(1, options.zones + 1)]
    with boot_zone_hosts() as site:
        bench = Bench(site, zones)
        bench.set_up()
        script_s = [bench.time_script() for _ in range(options.rounds)]
        print(f"script: {format_times(script_s)}", flush=True)
        bench.protect(options.timeout)
        sundog_s = [bench.time_sundog() - options.timeout for _ in range(options.rounds)]
    ratio = statistics.median(sundog_s) / statistics.median(script_s)
    print(f"Sundog, beyond its timeout of {options.timeout} s: {format_times(sundog_s)}")
    print(f"{options.zones} zones: ratio {ratio:.2f}, goal {GOAL}")
    if options.json:
        figures = {"zones": options.zones, "script_s": script_s, "sundog_s": sundog_s, "ratio": round(ratio, 2)}
        options.json.write_text(json.dumps(figures, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
