"""Runs PostgreSQL on a replicated dataset through switchovers and power cuts, and checks every acknowledged row.

usage: python test/bench/replica_soak.py [--switchovers N] [--power-cuts N] [--timeout SECONDS] [--seed N]

Run it as root. The replication network is cut at random. No switchover may lose a row, and no power cut a row that was
acknowledged more than `max_loss` before it. A second database on a shared disk makes the same switchovers, and the
downtimes of those without a cut are compared. A downtime is the longest pause between two acknowledged rows.
"""

import argparse
import random
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import contextmanager
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.replica_site import PATIENCE_S, SHARED_DISK, ReplicaSite, other_node, replica_lab  # noqa: E402

NET = 143
ADDRESSES = {"shop": f"10.{NET}.0.100", "shared": f"10.{NET}.0.101"}
DIRECTORIES = {"shop": "/tank/shop/pg", "shared": "/san/pg"}
STORAGE = {"shop": "type: zfs-replica, dataset: tank/shop, link: data", "shared": "type: zpool, pool: san"}
GROUP = """  {name}:
    nodes: [n1, n2]
    resources:
      data: {{{storage}}}
      db: {{type: postgresql, data: {directory}, needs: [data]}}
      ip: {{type: floating-ip, address: {address}/24, needs: [db]}}
"""
CUT_PROBABILITY = 0.3
#: Inserts numbered rows, and prints each number with the time of its acknowledgement.
CLIENT = """
import itertools, socket, sys, time
import pg8000.native
numbers = itertools.count()
while True:
    try:
        with socket.create_connection((sys.argv[1], 5432), 0.05) as sock:
            sock.settimeout(2)
            database = pg8000.native.Connection("postgres", sock=sock, ssl_context=False)
            for number in numbers:
                database.run(f"insert into orders values ({number})")
                print(number, time.time(), flush=True)
                time.sleep(0.02)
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

    @contextmanager
    def writing(self):
        argv = [sys.executable, "-c", CLIENT, ADDRESSES[self.name]]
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
        return self.site.sh(node, f"{programs()}/psql -h /tmp -U postgres -XAtc '{sql}'")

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


def create_database(site: ReplicaSite, directory: str) -> None:
    as_postgres = f"setpriv --reuid=postgres --regid=postgres --clear-groups {programs()}"
    script = f"""install -d -o postgres {directory}; cd /
{as_postgres}/initdb -D {directory} --no-sync --auth=trust --wal-segsize=1
echo "host all all 0.0.0.0/0 trust" >> {directory}/pg_hba.conf
printf '%s\\n' "listen_addresses='*'" "unix_socket_directories='/tmp'" max_wal_size=16MB >> {directory}/postgresql.conf
echo 'create table orders (number int primary key)' | {as_postgres}/postgres --single -D {directory} postgres"""
    site.lab.exec("n1", ["/bin/sh", "-ec", script], timeout=600)


def switch_over(database: Database, is_cut: bool, dice: random.Random):
    """Move the group, with a cut that begins during the move if `is_cut`. Return the downtime if it moved
    without one.
    """
    site = database.site
    owner = database.until_served()
    if database.name == "shop":
        site.until_in_step(owner)
    site.until_fit(other_node(owner), owner, PATIENCE_S)
    began_at = time.time()
    cut = threading.Timer(dice.uniform(0, 1.0), site.lab.cut, (owner, "data"))
    heal = threading.Timer(cut.interval + dice.uniform(0.5, 15), site.lab.heal)
    for timer in (cut, heal) if is_cut else ():
        timer.start()
    done = site.sundog(owner, f"group move {database.name}")
    for timer in (cut, heal) if is_cut else ():
        timer.join()
    assert is_cut or done.returncode == 0, done.stdout + done.stderr + site.told(owner)
    now_on = database.until_served()
    missing = database.take_missing(now_on)
    assert not missing, f"a switchover lost {len(missing)} rows\n" + "\n".join(map(site.told, site.nodes))
    downtime_s = database.longest_pause_s(began_at)
    print(f"switchover of {database.name}: {owner} -> {now_on}, {'cut, ' if is_cut else ''}downtime {downtime_s:.2f} s")
    return None if is_cut else downtime_s


def cut_power(database: Database, is_cut: bool, dice: random.Random) -> float:
    """Cut the owner's power, after a time without replication if `is_cut`. Return the period of the lost rows."""
    site = database.site
    owner = database.until_served()
    standby = other_node(owner)
    site.until_in_step(owner)
    max_loss_s = site.entry(owner)["replica"]["max_loss_s"]
    if is_cut:
        site.lab.cut(owner, "data")
    time.sleep(dice.uniform(0, 1.5 * max_loss_s if is_cut else 2))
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
    for kept in site.control(owner).ask(op="replicas")["replicas"][0]["copies"][owner]["kept"]:
        site.control(owner).ask(op="replica-discard", group="shop", name=kept["name"], node=owner, wait_s=15)
    return loss_s


def describe(downtimes: list[float]) -> str:
    return (
        f"median {statistics.median(downtimes):.2f} s ({min(downtimes):.2f} to {max(downtimes):.2f}, "
        f"n={len(downtimes)})"
    )


def soak(site: ReplicaSite, options: argparse.Namespace) -> None:
    dice = random.Random(options.seed)
    site.sh("n1", f"zfs create tank/shop && zpool create san {SHARED_DISK}")
    for directory in DIRECTORIES.values():
        create_database(site, directory)
    site.sh("n1", "zpool export san")
    site.start()
    shop, shared = Database(site, "shop"), Database(site, "shared")
    with shop.writing():
        with shared.writing():
            rounds = [
                (switch_over(shop, dice.random() < CUT_PROBABILITY, dice), switch_over(shared, False, dice))
                for _ in range(options.switchovers)
            ]
        site.run(shop.until_served(), "group offline shared")
        losses = [cut_power(shop, dice.random() < CUT_PROBABILITY, dice) for _ in range(options.power_cuts)]
        max_loss_s = site.entry(shop.until_served())["replica"]["max_loss_s"]
    print(f"\n{len(shop.acknowledged)} acknowledged rows checked; {options.switchovers} switchovers lost none")
    print(f"greatest loss in {len(losses)} power cuts: {max(losses, default=0):.2f} s; max_loss is {max_loss_s:g} s")
    replicated = [downtime for downtime, _ in rounds if downtime is not None]
    if replicated:
        print(f"switchover downtime, replicated:  {describe(replicated)}")
        print(f"switchover downtime, shared disk: {describe([downtime for _, downtime in rounds])}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--switchovers", type=int, default=50)
    parser.add_argument("--power-cuts", type=int, default=20)
    parser.add_argument("--timeout", type=int, default=2, help="timing.timeout, from which max_loss follows")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    subprocess.run([TOP / "lib/sunlab/packages", "test", "postgresql"], check=True)
    groups = "".join(
        GROUP.format(name=name, storage=STORAGE[name], directory=DIRECTORIES[name], address=ADDRESSES[name])
        for name in STORAGE
    )
    with (
        tempfile.TemporaryDirectory() as folder,
        replica_lab(Path(folder), "soak", NET, groups, options.timeout, "512M", has_shared_disk=True) as site,
    ):
        soak(site, options)


if __name__ == "__main__":
    main()
