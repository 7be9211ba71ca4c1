"""Measures a client's downtime in eight passing troubles, under Sundog and Pacemaker, without an operator.

troubles:
  twice    the application dies and cannot start on its host for 20 s; two minutes later, on its next host
  backend  requests, checks and starts fail on every host for 20 s
  pauses   all networks pause twice for 3 s, half a minute apart
  starts   the application dies, and cannot start on any host for 90 s
  dropped  the owner's public traffic is dropped for 90 s, and its link stays up
  crossed  the owner has lost its private cable; 30 s later the leader, or the DC, loses its public one for 90 s

troubles of a pair with a group on each host, whose downtimes are added:
  cables   all cables of the leader, or of Pacemaker's DC, are pulled for 7 s
  returns  all traffic of the first group's owner is dropped, and returns after 20 s

Run it as root; it installs Debian's packages. Each trouble gets a new lab, where it strikes all clusters together. A
client polls each address every 0.1 s, and the downtime is the time from each failed poll to the next poll. A figure
with "more than" belongs to a cluster that was still down two minutes after the trouble had ended.
"""

import argparse
import json
import sys
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Iterator, NamedTuple

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test"), str(HERE)]

import pair_contestants  # noqa: E402
import peers  # noqa: E402
from contestants import Sundog, wait_for  # noqa: E402
from pair_contestants import PacemakerPair, PingingPacemakerPair, SundogPair  # noqa: E402
from trouble_contestants import PacemakerApplication, RetryingPacemaker, SundogApplication, lay_out  # noqa: E402
from troubled_application import BROKEN  # noqa: E402

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S  # noqa: E402
from sunlab import network  # noqa: E402
from sunlab.lab import Lab  # noqa: E402
from sunlab.measure import poll_results  # noqa: E402

POLL_EVERY_S = 0.1
#: A cluster has settled when it has answered for this long, which covers two health checks.
STEADY_S = 25.0
GIVE_UP_S = 120.0


class Downtime(NamedTuple):
    seconds: float
    has_ended: bool

    def __str__(self) -> str:
        return f"{self.seconds:.1f}" if self.has_ended else f"more than {self.seconds:.0f}"


class Arena:
    """The running clusters and their client."""

    def __init__(self, lab: Lab, clusters: list[Any], log: Path) -> None:
        self.lab = lab
        self.clusters = clusters
        self.log = log

    def read_polls(self, service: str, since: float = 0.0) -> list[poll_results.PollResult]:
        return [poll for poll in poll_results.read(self.log) if poll.service == service and poll.at >= since]

    def list_hosts(self) -> dict[str, Any]:
        """Return the cluster of each host."""
        return {host: cluster for cluster in self.clusters for host in cluster.hosts}

    def find_owners(self) -> dict[str, Any]:
        """Return the hosts that answered last for the first service, each with its cluster."""
        return {self.list_owners(cluster)[0]: cluster for cluster in self.clusters}

    def list_owners(self, cluster: Any) -> list[str]:
        return [[poll.by for poll in self.read_polls(service) if poll.ok][-1] for service in cluster.list_services()]

    def break_application(self, hosts: dict[str, Any], seconds: float, kill: bool) -> None:
        for host, cluster in hosts.items():
            script = f"touch {BROKEN}; {cluster.program} stop" if kill else f"touch {BROKEN}"
            cluster.run(host, "/bin/sh", "-ec", script)
        time.sleep(seconds)
        for host, cluster in hosts.items():
            cluster.run(host, "rm", BROKEN)

    def drop_traffic(self, hosts: dict[str, Any], interfaces: list[int], seconds: float) -> None:
        """Drop the frames of all these hosts from the same instant, so that no cluster is cut off for longer."""
        cables = ", ".join(f'"{network.cable_name(host, number)}"' for host in hosts for number in interfaces)
        rules = [f"add rule {network.TABLE} cuts {side} {{ {cables} }} drop\n" for side in ("iifname", "oifname")]
        network.run(["ip", "netns", "exec", self.lab.places.netns, "nft", "-f", "-"], "".join(rules))
        time.sleep(seconds)
        self.lab.heal()

    @contextmanager
    def without_cables(self, hosts: list[str], interfaces: list[int]) -> Iterator[None]:
        cables = [network.cable_name(host, number) for host in hosts for number in interfaces]
        network.run_ip_batch(self.lab.places.netns, [f"link set {cable} down" for cable in cables])
        yield
        network.run_ip_batch(self.lab.places.netns, [f"link set {cable} up" for cable in cables])

    def wait_until_steady(self) -> bool:
        """Return whether all clusters have settled within GIVE_UP_S."""
        deadline = time.monotonic() + GIVE_UP_S
        time.sleep(STEADY_S)
        while time.monotonic() < deadline:
            since = time.time() - STEADY_S
            if {poll.ok for poll in poll_results.read(self.log) if poll.at > since} == {True}:
                return True
            time.sleep(5)
        return False

    def measure_downtime(self, cluster: Any, since: float) -> Downtime:
        series = [self.read_polls(service, since) for service in cluster.list_services()]
        seconds = sum(later.at - poll.at for polls in series for poll, later in zip(polls, polls[1:]) if not poll.ok)
        return Downtime(seconds, all(polls[-1].ok for polls in series))


def fail_twice(arena: Arena) -> None:
    arena.break_application(arena.find_owners(), 20, kill=True)
    time.sleep(100)
    arena.break_application(arena.find_owners(), 20, kill=True)


def lose_backend(arena: Arena) -> None:
    arena.break_application(arena.list_hosts(), 20, kill=False)


def pause_networks(arena: Arena) -> None:
    arena.drop_traffic(arena.list_hosts(), [0, 1], 3)
    time.sleep(27)
    arena.drop_traffic(arena.list_hosts(), [0, 1], 3)


def fail_starts(arena: Arena) -> None:
    arena.break_application(arena.list_hosts(), 90, kill=True)


def drop_public_traffic(arena: Arena) -> None:
    arena.drop_traffic(arena.find_owners(), [0], 90)


def pull_cables_of_leaders(arena: Arena) -> None:
    with arena.without_cables([cluster.find_leader() for cluster in arena.clusters], [0, 1]):
        time.sleep(7)


def pull_different_cables(arena: Arena) -> None:
    """Leave the owner and the leader without a common network. Clients reach the owner throughout."""
    owners = list(arena.find_owners())
    with arena.without_cables(owners, [1]):
        time.sleep(30)
        leaders = [cluster.find_leader() for cluster in arena.clusters]
        if set(leaders) & set(owners):
            raise RuntimeError(f"an owner has become the leader: {' '.join(leaders)}")
        with arena.without_cables(leaders, [0]):
            time.sleep(90)


def move_groups_off_leaders(arena: Arena) -> None:
    for cluster in arena.clusters:
        leader = cluster.find_leader()
        if arena.list_owners(cluster) == [leader]:
            cluster.move_group([host for host in cluster.hosts if host != leader][-1])


def drop_all_traffic(arena: Arena) -> None:
    arena.drop_traffic(arena.find_owners(), [0, 1], 20)


PAIR_TROUBLES = {"cables": pull_cables_of_leaders, "returns": drop_all_traffic}
TROUBLES = {
    "twice": fail_twice,
    "backend": lose_backend,
    "pauses": pause_networks,
    "starts": fail_starts,
    "dropped": drop_public_traffic,
    "crossed": pull_different_cables,
    **PAIR_TROUBLES,
}


def list_contestants(trouble: str) -> list[Any]:
    """Return the classes of the clusters, Sundog's first."""
    if trouble in PAIR_TROUBLES:
        return [SundogPair, PacemakerPair, PingingPacemakerPair]
    return [SundogApplication, PacemakerApplication, RetryingPacemaker]


def measure(trouble: str, timeout_s: float) -> dict[str, Downtime]:
    """Return the downtime of each cluster."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sundog-troubles-")))
        plan = pair_contestants.lay_out(folder) if trouble in PAIR_TROUBLES else lay_out(folder)
        lab = stack.enter_context(Lab.up(plan))
        for node in lab.spec.nodes:
            lab.wait_booted(node)
        sundog, *others = list_contestants(trouble)
        clusters = [sundog(lab, timeout_s), *(other(lab, folder, timeout_s) for other in others)]
        for cluster in clusters:
            stack.callback(cluster.close)
            cluster.start()
        arena = Arena(lab, clusters, folder / "polls")
        poller = [sys.executable, "-m", "sunlab.measure.poller", "--every", str(POLL_EVERY_S), "--out", str(arena.log)]
        services = [service for cluster in clusters for service in cluster.list_services().items()]
        client = lab.popen("client", poller + [f"{name}={address}:{port}" for name, (address, port) in services])
        stack.callback(client.wait, 10)
        stack.callback(client.terminate)
        wait_for("the client", arena.log.exists)
        if not arena.wait_until_steady():
            raise RuntimeError("polls fail even before the trouble; use a machine that is less busy")
        if trouble == "crossed":
            move_groups_off_leaders(arena)
            if not arena.wait_until_steady():
                raise RuntimeError("polls fail after the groups were moved off the leaders")
        for cluster in clusters:
            if len(set(arena.list_owners(cluster))) < len(cluster.list_services()):
                raise RuntimeError(f"{cluster.name} has started both groups on one host")
        began = time.time()
        TROUBLES[trouble](arena)
        arena.wait_until_steady()
        return {cluster.name: arena.measure_downtime(cluster, began) for cluster in clusters}


def format_row(trouble: str, downtimes: dict[str, Downtime]) -> str:
    best_peer_s = min(downtime.seconds for name, downtime in downtimes.items() if name != Sundog.name)
    ratio = f"{downtimes[Sundog.name].seconds / best_peer_s:.2f}" if best_peer_s else "-"
    return f"| {trouble} | {' | '.join(map(str, downtimes.values()))} | {ratio} |"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("troubles", nargs="*", metavar="TROUBLE", help="default: all, which take about 30 minutes")
    parser.add_argument(
        "--timeout",
        type=float,
        default=NEW_CLUSTER_TIMEOUT_S,
        metavar="SECONDS",
        help="Sundog's timeout and Corosync's token, 0.5 to 60; default: %(default)g",
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the figures")
    options = parser.parse_args()
    for trouble in options.troubles:
        if trouble not in TROUBLES:
            parser.error(f"there is no trouble {trouble!r}; choose from {', '.join(TROUBLES)}")
    if not 0.5 <= options.timeout <= 60:
        parser.error("--timeout must be between 0.5 and 60")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: there is no directory {options.json.parent}")
    return options


def main() -> None:
    options = parse_options()
    peers.install(*peers.PACEMAKER_PACKAGES)
    heading = ""
    records = []
    for trouble in options.troubles or TROUBLES:
        names = " | ".join(cluster.name for cluster in list_contestants(trouble))
        if names != heading:
            heading = names
            print(f"\n| downtime, s | {names} | ratio to the better Pacemaker |\n{'| --- ' * 5}|", flush=True)
        downtimes = measure(trouble, options.timeout)
        print(format_row(trouble, downtimes), flush=True)
        records += [{"trouble": trouble, "product": name, **found._asdict()} for name, found in downtimes.items()]
        if options.json:
            options.json.write_text(json.dumps(records, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
