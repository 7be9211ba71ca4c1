"""Measures how soon a fault on the owner is detected, and how soon service resumes, with the default settings.

usage: python test/bench/watch.py [--rounds N] [CASE…]        as root; without a CASE, runs all, which takes a while
       python test/bench/watch.py --busy SECONDS              tests that a busy PostgreSQL is not restarted
"""

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path
from typing import Callable, Mapping, NamedTuple, Optional

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.serving_site import ServingSite, groups, write_lab_files  # noqa: E402
from sunlab.lab import Lab  # noqa: E402

NET = 91
EACH_S = 0.02
WITHIN_S = 180.0
POSTGRES = "/usr/lib/postgresql/15/bin"
SUM = "select sum(i) from generate_series(1, 1000000) i;\n"


class Case(NamedTuple):
    """A fault. `cause` injects it and `cure` removes it, both on the owner. If `writes` is set, the client writes."""

    what: str
    group: str
    cause: Callable[[ServingSite, str], object]
    cure: Callable[[ServingSite, str], object] = lambda site, node: None
    writes: bool = False
    serves: bool = False  # the service stays up, and the fault is only reported


def delete_address(site: ServingSite, node: str) -> None:
    site.sh(node, f"ipadm delete-addr $(ipadm show-addr -p -o addrobj,addr | grep '10.{NET}.0.103' | cut -d: -f1)")


def remove_duplicate_address(site: ServingSite, node: str) -> None:
    """Remove the address from the other machine, and the cached result, which would otherwise last five minutes."""
    site.sh("client", f"ip address del 10.{NET}.0.104/24 dev net0")
    site.sh(node, "rm -rf /var/run/sundog/addresses")


CASES = {
    "address": Case("ipadm delete-addr of the floating address", "db", delete_address),
    "cable": Case("the public cable is pulled", "db", lambda site, node: site.lab.unplug(node, "net0")),
    "zone": Case("zlogin web1 init 5", "shop", lambda site, node: site.sh(node, "zlogin web1 /usr/sbin/init 5")),
    "halt": Case("zoneadm -z web1 halt", "shop", lambda site, node: site.sh(node, "zoneadm -z web1 halt")),
    "disk": Case(
        "the pool's only disk fails for this host",
        "files",
        lambda site, node: site.lab.disk(node, "c0t2d0s0", "fail"),
        writes=True,
    ),
    # This comes before "refuses", whose restart would still be in progress.
    "hangs": Case(
        "the server's process hangs (SIGSTOP)",
        "db",
        lambda site, node: site.sh(node, "kill -STOP $(pgrep -f '[s]tore.py 7001')"),
    ),
    "refuses": Case(
        "the server's probe command fails on this host",
        "db",
        lambda site, node: site.sh(node, "touch /var/tmp/refuse.7001"),
        lambda site, node: site.sh(node, "rm /var/tmp/refuse.7001"),
        serves=True,
    ),
    "twin": Case(
        "another machine answers for the address",
        "twin",
        lambda site, node: site.sh("client", f"ip address add 10.{NET}.0.104/24 dev net0"),
        lambda site, node: remove_duplicate_address(site, node),
        serves=True,
    ),
    "full": Case(
        "the pool is full",
        "shop",
        lambda site, node: site.lab.exec(node, ["sh", "-c", "dd if=/dev/zero of=/shop/all bs=1024k 2> /dev/null || :"]),
        lambda site, node: site.sh(node, "rm /shop/all"),
        serves=True,
    ),
}


def detection_time(site: ServingSite, group: str, after: float) -> Optional[float]:
    """Return when a node first logged a fault of the group. Soon after a restart, only the action is logged."""
    for row in site.entries("RESOURCE-ILL", "RESOURCE-WARNING", "RESTARTING", "MOVE"):
        at = datetime.fromisoformat(row["time"].replace("Z", "+00:00")).timestamp()
        if row["group"] == group and at >= after and "today" not in row["text"]:
            return at
    return None


def wait(what: str, found: Callable[[], Optional[float]]) -> float:
    until = time.monotonic() + WITHIN_S
    while True:
        at = found()
        if at is not None:
            return at
        if time.monotonic() > until:
            raise SystemExit(f"{what}: not within {WITHIN_S:g} s")
        time.sleep(EACH_S)


def measure_case(site: ServingSite, name: str) -> dict[str, float]:
    """Inject one fault. Return the seconds until it was detected, and until service resumed."""
    case = CASES[name]
    here, other = site.places(case.group)
    site.fit(case.group, other)
    site.until(
        "all resources are healthy",
        lambda: all(
            one["state"] == "good" and "warning" not in one for one in site.entry(case.group, here)["watch"].values()
        ),
        60,
    )
    before = time.time()
    case.cause(site, here)
    # Filling a pool or shutting a zone down takes time, which is not counted.
    begun = time.time()
    figures: dict[str, float] = {}
    if not case.serves:
        number = iter(range(1, 1 << 30))

        def answered() -> bool:
            return bool(site.asked(case.group, next(number) if case.writes else 0))

        def has_failed() -> bool:
            # An outage can be so short that one request outlasts it.
            return not answered() or detection_time(site, case.group, before) is not None

        wait("an outage", lambda: time.time() if has_failed() else None)
        figures["serves"] = wait("an answer", lambda: time.time() if answered() else None) - begun
    figures["noticed"] = wait("a journal entry", lambda: detection_time(site, case.group, before)) - begun
    case.cure(site, here)
    site.whole()
    return figures


def build(
    folder: Path, wanted: Mapping[str, Mapping[str, str]], pools: Mapping[str, str], zone: str = "", watch: str = ""
) -> ServingSite:
    """Start the lab. The restart limit is never reached, so that all rounds behave the same."""
    lab = Lab.up(
        write_lab_files(
            folder,
            f"bw{int(time.time()) % 10000}",
            NET,
            wanted,
            watch,
            more=["recovery: {restarts: 100, restart_window: 1h}"],
        )
    )
    try:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.prepare(pools, zone)
        return site
    except BaseException:
        lab.down()
        raise


def times(names: list[str], rounds: int) -> None:
    figures: dict[str, dict[str, list[float]]] = {name: {"noticed": [], "serves": []} for name in names}
    with tempfile.TemporaryDirectory(prefix="sundog-bench-") as place:
        site = build(Path(place), groups(NET), {"shop": "c0t1d0s0", "files": "c0t2d0s0"}, "web1")
        with site.lab:
            site.begin(groups(NET))
            for _ in range(rounds):
                for name in names:
                    found = measure_case(site, name)
                    print(name, found, file=sys.stderr)
                    for key, value in found.items():
                        figures[name][key].append(value)
    print(f"{'seconds from the cause: median (smallest to largest)':<54} {'noticed':<22} served again")
    for name, found in figures.items():
        cells = [
            f"{max(0.0, statistics.median(v)):.1f} ({max(0.0, min(v)):.1f} to {max(v):.1f})" if v else "-"
            for v in found.values()
        ]
        print(f"{CASES[name].what:<54} {cells[0]:<22} {cells[1]}", flush=True)


def busy(seconds: int) -> None:
    """Load each core with 16 queries, so that the health check exceeds its timeout of one second."""
    if not Path(POSTGRES).exists():
        subprocess.run([str(TOP / "lib/sunlab/packages"), "lab", "postgresql"], check=True)
    server = (
        f"type: exec, user: postgres, start: {POSTGRES}/pg_ctl -w -D /var/tmp/pg -l /var/tmp/pg.log start, "
        f"stop: {POSTGRES}/pg_ctl -w -m fast -D /var/tmp/pg stop, "
        f"probe: {POSTGRES}/psql -h /tmp -f /tmp/sum postgres, watch: {{every: 5s, within: 1s}}"
    )
    with tempfile.TemporaryDirectory(prefix="sundog-bench-") as place:
        site = build(Path(place), {"db": {"server": server}}, {})
        with site.lab:
            for node in ("n1", "n2"):
                site.sh(
                    node,
                    f'su postgres -c "{POSTGRES}/initdb -A trust -D /var/tmp/pg > /dev/null && '
                    "echo unix_socket_directories=\\'/tmp\\' >> /var/tmp/pg/postgresql.conf\"",
                )
                site.sh(node, f"echo '{SUM}' > /tmp/sum")
            site.start()
            here, _ = site.places("db")
            before = site.sh(here, "head -1 /var/tmp/pg/postmaster.pid")
            load = site.lab.popen(
                here,
                [
                    f"{POSTGRES}/pgbench",
                    "-h",
                    "/tmp",
                    "-U",
                    "postgres",
                    "-n",
                    "-c",
                    "32",
                    "-j",
                    "2",
                    "-f",
                    "/tmp/sum",
                    "-T",
                    str(seconds),
                    "postgres",
                ],
                stdout=-1,
            )
            state_counts: dict[str, int] = {}
            until = time.monotonic() + seconds
            while time.monotonic() < until:
                state = site.watch("db", "server").get("state", "no answer")
                state_counts[state] = state_counts.get(state, 0) + 1
                time.sleep(1)
            out, _ = load.communicate()
            print(next(line for line in out.decode().splitlines() if line.startswith("tps")))
            print("state of its health check, sampled every second:", state_counts)
            print("the same server:", site.sh(here, "head -1 /var/tmp/pg/postmaster.pid") == before)
            actions = site.journal("RESOURCE-ILL", "RESTARTING", "MOVE", "GROUP-FAILED")
            print("recovery actions:", actions or "nothing")


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("case", nargs="*", choices=[[], *CASES], metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--busy", type=int, metavar="SECONDS")
    options = parser.parse_args()
    if options.busy:
        busy(options.busy)
    else:
        times(options.case or list(CASES), options.rounds)
    return 0


if __name__ == "__main__":
    sys.exit(main())
