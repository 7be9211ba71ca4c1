"""Runs PostgreSQL on a replicated dataset through switchovers and power cuts, and checks every acknowledged row.

usage: python test/tools/replica_soak.py [--switchovers N] [--power-cuts N] [--cuts SHARE] [--compare] [...]

Run it as root. The replication network is cut at random. No switchover may lose a row, and no power cut a row that was
acknowledged more than `max_loss` before it. With --compare, a second database on a shared disk makes the same
switchovers, and the downtimes of those without a cut are compared. A downtime is the longest pause between two
acknowledged rows. Ordinary administration (lab/administration.py) goes on all the time, except with --idle-hosts.
"""

import argparse
import random
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import NamedTuple

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.administration import Administrator  # noqa: E402
from lab.replica_site import PATIENCE_S, SHARED_DISK, ReplicaSite, other_node, replica_lab  # noqa: E402

NET = 143
ADDRESSES = {"shop": f"10.{NET}.0.100", "shared": f"10.{NET}.0.101"}
DIRECTORIES = {"shop": "/tank/shop/pg", "shared": "/san/pg"}
PORTS = {"shop": 5432, "shared": 5433}
GROUP = """  {name}:
    nodes: [n1, n2]
    resources:
      data: {{{storage}}}
      db: {{type: postgresql, data: {directory}, needs: [data]}}
      ip: {{type: floating-ip, address: {address}/24, needs: [db]}}
"""
#: Inserts numbered rows, and prints each number with the time of its acknowledgement.
CLIENT = """
import itertools, socket, sys, time
import pg8000.native
numbers = itertools.count()
while True:
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 0.05) as sock:
            sock.settimeout(2)
            database = pg8000.native.Connection("postgres", sock=sock, ssl_context=False)
            for number in numbers:
                database.run(f"insert into orders values ({number})")
                print(number, time.time(), flush=True)
                time.sleep(0.05)
    except (OSError, pg8000.Error):
        time.sleep(0.02)
"""


class Database:
    """One group with its client. `acknowledged` has the time of each row that is not yet known to be lost."""

    def __init__(self, site: ReplicaSite, name: str) -> None:
        self.site = ReplicaSite(site.lab, site.nodes, name)
        self.name = name
        self.acknowledged: dict[int, float] = {}
        self.last_at = 0.0
        self.move_s = 1.0

    @contextmanager
    def writing(self):
        argv = [sys.executable, "-c", CLIENT, ADDRESSES[self.name], str(PORTS[self.name])]
        with self.site.lab.popen("third", argv, stdout=subprocess.PIPE, text=True) as client:
            reader = threading.Thread(target=self._read, args=(client.stdout,))
            reader.start()
            try:
                yield
            finally:
                client.terminate()
                reader.join()

    def _read(self, lines) -> None:
        for line in lines:
            number, at = line.split()
            self.acknowledged[int(number)] = self.last_at = float(at)

    def until_served(self) -> str:
        """Wait until the group is online and a new row is acknowledged. Return the owner."""
        owner = self.site.until(
            "the group is online", lambda: next((n for n in self.site.nodes if self.site.owner(n) == n), None)
        )
        now = time.time()
        self.site.until("a row is acknowledged", lambda: self.last_at > now)
        return owner

    def query(self, node: str, sql: str) -> str:
        return self.site.sh(node, f"{programs()}/psql -h /tmp -p {PORTS[self.name]} -U postgres -XAtc '{sql}'")

    def take_missing(self, owner: str) -> list[float]:
        """Return the times of the acknowledged rows that the database lacks, and forget these rows."""
        expected = set(self.acknowledged.copy())
        missing = expected - set(map(int, self.query(owner, "select number from orders").split()))
        return [self.acknowledged.pop(number) for number in missing]

    def longest_pause_s(self, since: float) -> float:
        times = sorted(self.acknowledged.copy().values())
        return max(later - earlier for earlier, later in zip(times, times[1:]) if later > since)


def programs() -> Path:
    return max(Path("/usr/lib/postgresql").glob("*/bin"))


def create_database(site: ReplicaSite, name: str) -> None:
    directory = DIRECTORIES[name]
    as_postgres = f"setpriv --reuid=postgres --regid=postgres --clear-groups {programs()}"
    script = f"""install -d -o postgres {directory}; cd /
{as_postgres}/initdb -D {directory} --no-sync --auth=trust --wal-segsize=1
echo "host all all 0.0.0.0/0 trust" >> {directory}/pg_hba.conf
printf '%s\\n' "listen_addresses='*'" "unix_socket_directories='/tmp'" max_wal_size=16MB port={PORTS[name]} \\
    >> {directory}/postgresql.conf
echo 'create table orders (number int primary key)' | {as_postgres}/postgres --single -D {directory} postgres"""
    site.lab.exec("n1", ["/bin/sh", "-ec", script], timeout=600)


class Switchover(NamedTuple):
    is_cut: bool
    has_moved: bool
    downtime_s: float


class PowerCut(NamedTuple):
    is_cut: bool
    has_failed_over: bool  # otherwise the group has waited for its owner
    loss_s: float


def switch_over(database: Database, is_cut: bool, dice: random.Random) -> Switchover:
    """Move the group. If `is_cut`, the replication network fails at some moment of the move."""
    site = database.site
    owner = database.until_served()
    if database.name == "shop":
        site.until_in_step(owner)
    site.until_fit(other_node(owner), owner, PATIENCE_S)
    began_at = time.time()
    # The time is chosen within the length of the last move, so that a cut can hit any of its steps on any machine.
    cut = threading.Timer(dice.random() * database.move_s, site.lab.cut, (owner, "data"))
    heal = threading.Timer(cut.interval + dice.uniform(0.5, 15), site.lab.heal)
    for timer in (cut, heal) if is_cut else ():
        timer.start()
    done = site.sundog(owner, f"group move {database.name}")
    if is_cut:
        cut.join()
        heal.join()
    else:
        database.move_s = time.time() - began_at
    now_on = database.until_served()
    missing = database.take_missing(now_on)
    assert not missing, f"a switchover lost {len(missing)} rows\n" + "\n".join(map(site.told, site.nodes))
    downtime_s = database.longest_pause_s(began_at)
    print(f"switchover of {database.name}: {owner} -> {now_on}, {'cut, ' if is_cut else ''}downtime {downtime_s:.2f} s")
    if done.returncode:
        print(f"  {done.stderr.strip()}")
    return Switchover(is_cut, now_on != owner, downtime_s)


def cut_power(database: Database, is_cut: bool, dice: random.Random) -> PowerCut:
    """Cut the owner's power, after a time without replication if `is_cut`."""
    site = database.site
    owner = database.until_served()
    standby = other_node(owner)
    site.until_in_step(owner)
    site.until_leases_are_short(standby)
    max_loss_s = site.entry(owner)["replica"]["max_loss_s"]
    if is_cut:
        site.lab.cut(owner, "data")
    time.sleep(dice.uniform(0, max_loss_s if is_cut else 2))
    site.lab.kill(owner)
    killed_at = time.time()
    site.lab.heal()

    def is_settled():
        entry = site.entry(standby)
        return site.owner(standby) == standby or entry.get("state") == "offline" and not entry["replica"]["in_step"]

    site.until("the group has failed over, or waits for its source", is_settled)
    site.boot(owner)
    now_on = database.until_served()
    missing = database.take_missing(now_on)
    loss_s = killed_at - min(missing, default=killed_at)
    print(f"power cut of {owner}: -> {now_on}, {'cut, ' if is_cut else ''}{len(missing)} rows of {loss_s:.2f} s lost")
    assert loss_s <= (0 if now_on == owner else max_loss_s), "\n".join(map(site.told, site.nodes))
    site.until_in_step(now_on)
    for kept in site.ask(owner, op="replicas")["replicas"][0]["copies"][owner]["kept"]:
        reply = site.ask(owner, op="replica-discard", group="shop", name=kept["name"], node=owner, wait_s=120)
        assert reply["result"] == "done", reply
    return PowerCut(is_cut, now_on != owner, loss_s)


@contextmanager
def administering(database: Database, seed: int):
    """Check that no chore harms the undisturbed database, and then do them at random in the background."""
    site = database.site
    owner = database.until_served()
    site.until_in_step(owner)
    started_at = database.query(owner, "select pg_postmaster_start_time()")
    administrator = Administrator(site, {"shop": "tank/shop"}, seed)
    administrator.do_each_once()
    site.sync(owner)
    assert database.query(owner, "select pg_postmaster_start_time()") == started_at, site.told(owner)
    assert "kept-" not in site.sh(other_node(owner), "zfs list"), site.told(other_node(owner))
    with administrator.working():
        yield
    print(f"chores completed in the background: {dict(administrator.completed)}")


def describe(times: list[float]) -> str:
    if not times:
        return "none"
    return f"median {statistics.median(times):.2f} s ({min(times):.2f} to {max(times):.2f}, n={len(times)})"


def describe_downtimes(moves: list[Switchover]) -> str:
    return describe([move.downtime_s for move in moves if move.has_moved and not move.is_cut])


def soak(site: ReplicaSite, options: argparse.Namespace) -> None:
    dice = random.Random(options.seed)
    site.sh("n1", "zfs create -o com.sun:auto-snapshot=true tank/shop")
    create_database(site, "shop")
    if options.compare:
        site.sh("n1", f"zpool create san {SHARED_DISK}")
        create_database(site, "shared")
        site.sh("n1", "zpool export san")
    site.start()
    shop, shared = Database(site, "shop"), Database(site, "shared")
    moves, shared_moves = [], []
    with shop.writing(), nullcontext() if options.idle_hosts else administering(shop, options.seed):
        with shared.writing() if options.compare else nullcontext():
            for _ in range(options.switchovers):
                moves.append(switch_over(shop, dice.random() < options.cuts, dice))
                if options.compare:
                    shared_moves.append(switch_over(shared, False, dice))
        if options.compare:
            site.run(shop.until_served(), "group offline shared")
        power_cuts = [cut_power(shop, dice.random() < options.cuts, dice) for _ in range(options.power_cuts)]
        max_loss_s = site.entry(shop.until_served())["replica"]["max_loss_s"]
    print(f"\n{len(shop.acknowledged)} acknowledged rows are in the database; max_loss is {max_loss_s:g} s")
    print(
        f"{len(moves)} switchovers lost no row: {sum(move.is_cut for move in moves)} with a cut network, "
        f"{sum(not move.has_moved for move in moves)} left the group on its node"
    )
    print(f"switchover downtime, replicated:  {describe_downtimes(moves)}")
    if options.compare:
        print(f"switchover downtime, shared disk: {describe_downtimes(shared_moves)}")
    for is_cut, network in ((False, "working"), (True, "cut")):
        cuts = [each for each in power_cuts if each.is_cut == is_cut]
        losses = [each.loss_s for each in cuts if each.has_failed_over]
        print(
            f"{len(cuts)} power cuts with a {network} network: {len(cuts) - len(losses)} waited for the owner and lost "
            f"nothing; loss in the failovers: {describe(losses)}"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--switchovers", type=int, default=50)
    parser.add_argument("--power-cuts", type=int, default=20)
    parser.add_argument("--cuts", type=float, default=0.3, help="the share of events with a cut replication network")
    parser.add_argument("--compare", action="store_true", help="also switch a database on a shared disk over")
    parser.add_argument("--idle-hosts", action="store_true", help="do no administration in the background")
    parser.add_argument("--timeout", type=int, default=2, help="timing.timeout in seconds")
    parser.add_argument("--max-loss", type=int, default=5, help="max_loss in seconds")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    subprocess.run([TOP / "lib/sunlab/packages", "lab", "postgresql"], check=True)
    storage = {"shop": f"type: zfs-replica, dataset: tank/shop, link: data, max_loss: {options.max_loss}s"}
    if options.compare:
        storage["shared"] = "type: zpool, pool: san"
    groups = "".join(
        GROUP.format(name=name, storage=keys, directory=DIRECTORIES[name], address=ADDRESSES[name])
        for name, keys in storage.items()
    )
    with (
        tempfile.TemporaryDirectory() as folder,
        replica_lab(
            Path(folder), "soak", NET, groups, options.timeout, "512M", has_shared_disk=options.compare
        ) as site,
    ):
        soak(site, options)


if __name__ == "__main__":
    main()
