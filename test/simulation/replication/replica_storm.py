"""A seeded storm of users' commands, crashes and moves on hosts that replicate a dataset.

usage: PYTHONPATH=lib:test python -m simulation.replication.replica_storm FIRST_SEED COUNT
"""

import sys
from contextlib import suppress

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import ROOT, ReplicaHosts, Violation, check, finish
from sundog.replication.model import PlanRefused, ReceiveSnapshot, RefusalCode
from sundog.replication.planning.names import ROUND_SNAPSHOT, parent_of
from sundog.replication.planning.record import read_local_snapshots
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

DATASET_NAMES = "abc"
SNAPSHOT_NAMES = ["daily", "weekly", "before-update"]
PROPERTIES = {
    "canmount": ["noauto", "off"],
    "compression": ["on"],
    "mountpoint": ["/shop", "legacy"],
    "org.example:note": ["one", "two"],
    "readonly": ["off"],
    "sharenfs": ["rw"],
    "zoned": ["on"],
}
#: Each event of the storm, and its weight.
EVENTS = {
    "advance_job": 60, "start_round": 12, "write": 12, "snapshot": 5, "create": 3, "clone": 3, "promote": 3,
    "rename": 3, "set_property": 3, "destroy_dataset": 2, "destroy_snapshot": 2, "rename_snapshot": 1, "roll_back": 1,
    "crash_job": 3, "cut_stream": 2, "reboot_standby": 1, "restart_service": 1, "step_clock": 1, "use_standby": 1,
    "fail_over_at_random": 2, "move_at_random": 1, "discard_at_random": 1, "settle": 1,
    "copy_dataset": 0.5, "run_snapshot_tool": 2,
}  # fmt: skip


class ReplicaStorm(ReplicaHosts):
    def __init__(self, seed):
        platform = list(PLATFORMS)[seed % 3]
        super().__init__(platform, 2 + seed // 3 % 2, seed, PLATFORMS[platform].can_send_raw and seed // 6 % 3 == 0)
        #: The hosts on which a user has interfered with the job in progress, which may therefore fail.
        self.disturbed = set()
        self.excused_for_ever = set()

    def run(self, events=250):
        for name in [*self.random.choices(list(EVENTS), list(EVENTS.values()), k=events), "settle"]:
            self.steps.append(("event", name))
            try:
                getattr(self, name)()
            except PlanRefused as error:
                raise Violation("converges", error) from error
            self.check_nothing_is_lost()
            for host in self.hosts:
                host.pool.clock += 1
        for host in self.hosts:
            finish(self.release(host))
            for dataset in host.pool.subtree(ROOT):
                own = [each for each in dataset.snapshots if ROUND_SNAPSHOT.fullmatch(each.name)]
                check(all(host.pool.clones_of(each) and not each.holds for each in own), "leaves nothing behind")
        self.check_nothing_is_lost()

    def settle(self):
        """Without interference, one round makes all copies equal."""
        for host in self.hosts:
            host.job, host.cuts_stream = None, False
        self.sync()
        self.check_copies_are_equal()
        self.check_nothing_is_lost()
        self.excused = set(self.excused_for_ever)

    def start_round(self):
        job = self.take_round()
        next(job)
        if self.random.random() < 0.2:
            self.random.choice([self.create, self.clone, self.promote, self.rename, self.write, self.roll_back])()
        try:
            finish(job)
        except PlanRefused as error:
            if error.refusal is not RefusalCode.TREE_CHANGED:
                raise
            self.manifest = None
        self.prune(use_holds=self.random.random() < 0.7)
        for host in self.standbys:
            if host.job is None and self.manifest and self.random.random() < 0.8:
                self.disturbed.discard(host)
                host.job = self.send_round(host)
                self._advance(host)

    def advance_job(self):
        host = self.random.choice(self.standbys)
        for _ in range(self.random.randrange(1, 5)):
            self._advance(host)

    def _advance(self, host):
        if host.job is None:
            return
        try:
            next(host.job)
        except StopIteration:
            host.job = None
        except ZfsError as error:
            host.job = None
            is_stream = isinstance(self.steps[-1][1], ReceiveSnapshot)
            if error.failure is not ZfsFailure.BROKEN_STREAM and not (is_stream and host in self.disturbed):
                raise

    def crash_job(self):
        self.random.choice(self.standbys).job = None

    def cut_stream(self):
        self.random.choice(self.standbys).cuts_stream = True

    def reboot_standby(self):
        host = self.random.choice(self.standbys)
        host.job = None
        host.pool.reboot()
        self.check_nothing_is_mounted(host)

    def step_clock(self):
        self.random.choice(self.hosts).pool.clock += self.random.choice([-3600, 3600])

    def fail_over_at_random(self):
        """Any host with a complete round may be chosen, as with an operator's consent. A takeover may crash, too."""
        self.stop_source()
        while self.source is None:
            for host in self.hosts:
                copy = host.copy
                check(copy.round or copy.is_source or not host.completed, "no round regresses", host.name)
            host = self.random.choice([each for each in self.hosts if each.copy.round or each.copy.is_source])
            for _ in self.take_over(host):
                if self.random.random() < 0.05:
                    break

    def move_at_random(self):
        host = self.random.choice(self.standbys)
        host.cuts_stream = False
        state = self.source.state()
        self.move(host)
        check(host.state() == state, "a move loses nothing")

    def discard_at_random(self):
        host = self.random.choice(self.hosts)
        host.job = None
        for name in host.copy.kept[:1]:
            try:
                for _ in self.discard(host, name):
                    if self.random.random() < 0.05:
                        break
            except PlanRefused as error:
                if error.refusal is not RefusalCode.KEPT_IN_USE:
                    raise
            self._excuse(host.pool.subtree(ROOT) + self.source.pool.subtree(ROOT))

    def use_standby(self):
        """Take a snapshot on a standby, also in the middle of a receive, or create a dataset there between rounds."""
        host = self.random.choice(self.standbys)
        datasets = host.pool.subtree(ROOT)
        if not datasets or (host.job and not isinstance(self.steps_of(host)[-1], ReceiveSnapshot)):
            return
        name = self.random.choice(datasets).name
        with suppress(ZfsError):
            if host.job or host.copy.is_source or self.random.random() < 0.7:
                guid = host.pool.snapshot(f"{name}@backup-{len(self.steps)}").guid
                host.user_snapshots.add(guid)
                self.taken_on_standbys.add(guid)
            else:
                host.unsent.add(host.pool.create(f"{name}/mine").content)

    def run_snapshot_tool(self):
        """Snapshot a standby's whole copy, under a name that the source may use too."""
        host = self.random.choice(self.standbys)
        if host.job and not isinstance(self.steps_of(host)[-1], ReceiveSnapshot):
            return
        before = host.guids()
        with suppress(ZfsError):
            host.pool.snapshot(f"{ROOT}@{self.random.choice([*SNAPSHOT_NAMES, len(self.steps)])}", recursive=True)
            self.disturbed.add(host)
        host.user_snapshots |= host.guids() - before
        self.taken_on_standbys |= host.guids() - before

    def _pick_dataset(self):
        return self.random.choice(self.source.pool.subtree(ROOT))

    def _pick_new_name(self):
        parent = self._pick_dataset().name
        return f"{parent if parent.count('/') < 4 else ROOT}/{self.random.choice(DATASET_NAMES)}"

    def _pick_snapshot(self):
        """Prefer users' snapshots. Return None for the snapshot if the dataset has none."""
        dataset = self._pick_dataset()
        users = [each for each in dataset.snapshots if not ROUND_SNAPSHOT.fullmatch(each.name)]
        choices = users if users and self.random.random() < 0.8 else dataset.snapshots
        return dataset, self.random.choice(choices or [None])

    def _excuse(self, datasets):
        self.excused.update(each.content.family for each in datasets if each.content)

    def _change_tree(self):
        self.disturbed.update(self.standbys)
        return suppress(ZfsError)

    def _destroy_snapshots(self, dataset, snapshots):
        self.source.pool.destroy_snapshots([f"{dataset.name}@{each.name}" for each in snapshots])
        self._note_destroyed(dataset, snapshots)

    def _note_destroyed(self, dataset, snapshots):
        guids = {each.guid for each in snapshots}
        contents = {each.content for each in snapshots}
        if any(ROUND_SNAPSHOT.fullmatch(each.name) for each in snapshots):
            self._excuse([dataset])
        for host in self.hosts:
            host.user_snapshots -= guids
            host.unsent -= contents
        self.follow_rollback()

    def write(self):
        self.source.pool.write(self._pick_dataset().name)

    def snapshot(self):
        with suppress(ZfsError):
            name = f"{self._pick_dataset().name}@{self.random.choice(SNAPSHOT_NAMES)}"
            self.source.user_snapshots.add(self.source.pool.snapshot(name).guid)

    def create(self):
        with suppress(ZfsError):
            self.source.pool.create(self._pick_new_name(), is_volume=self.random.random() < 0.2)

    def clone(self):
        dataset, snapshot = self._pick_snapshot()
        if snapshot and not (dataset.key_root and dataset.name == ROOT):
            name = self._pick_new_name()
            self._note_move([dataset], name)
            if ROUND_SNAPSHOT.fullmatch(snapshot.name) or snapshot.guid in read_local_snapshots(self.source.view):
                # A standby may have pruned this origin, or never have had it.
                self._excuse([dataset])
            with suppress(ZfsError):
                self.source.pool.clone(f"{dataset.name}@{snapshot.name}", name)

    def copy_dataset(self):
        """Send a snapshot to another dataset of the same tree, which gives two snapshots one GUID."""
        dataset, snapshot = self._pick_snapshot()
        if snapshot and not dataset.key_root:
            self.excused_for_ever.add(dataset.content.family)
            self._excuse([dataset])
            with suppress(ZfsError):
                stream = self.source.pool.send(f"{dataset.name}@{snapshot.name}", None, is_raw=False)
                step = ReceiveSnapshot(f"{self._pick_new_name()}@{snapshot.name}", snapshot.guid, None)
                self.source.pool.receive(step, stream)

    def _note_move(self, datasets, new_name):
        """A standby may have other encryption roots, and ZFS keeps a dataset within its own."""
        if datasets[0].key_root and parent_of(new_name) != parent_of(datasets[0].name):
            self.excused_for_ever.update(each.content.family for each in datasets)
            self._excuse(datasets)

    def promote(self):
        clones = [each for each in self.source.pool.subtree(ROOT) if each.origin]
        if clones:
            with self._change_tree():
                self.source.pool.promote(self.random.choice(clones).name)

    def rename(self):
        dataset, new_name = self._pick_dataset(), self._pick_new_name()
        self._note_move(self.source.pool.subtree(dataset.name), new_name)
        with self._change_tree():
            self.source.pool.rename(dataset.name, new_name)

    def set_property(self):
        name, key = self._pick_dataset().name, self.random.choice(list(PROPERTIES))
        with suppress(ZfsError):
            if self.random.random() < 0.3:
                self.source.pool.clear_property(name, key)
            else:
                self.source.pool.set_properties(name, {key: self.random.choice(PROPERTIES[key])})

    def destroy_dataset(self):
        dataset = self._pick_dataset()
        if dataset.name != ROOT and len(self.source.pool.subtree(dataset.name)) == 1:
            with self._change_tree():
                if self.source.pool.is_solaris and any(map(self.source.pool.clones_of, dataset.snapshots)):
                    self._destroy_origin(dataset)
                    return
                self._destroy_snapshots(dataset, list(dataset.snapshots))
                self.source.pool.destroy(dataset.name)

    def _destroy_origin(self, dataset):
        promotes = self.random.random() < 0.5
        before = self.source.guids(ROOT)
        gone = self.source.pool.destroy_despite_clones(dataset.name, promotes)
        for host in self.standbys:  # if the promoted clone is kept data, its snapshots have left the replica too
            host.user_snapshots -= before - self.source.guids(ROOT)
        if not promotes:
            self.unrelated.add(dataset.content.family)  # a standby keeps the ties between the surviving clones
        self._note_destroyed(dataset, gone)

    def destroy_snapshot(self):
        dataset, snapshot = self._pick_snapshot()
        if snapshot:
            with self._change_tree():
                self._destroy_snapshots(dataset, [snapshot])

    def rename_snapshot(self):
        dataset, snapshot = self._pick_snapshot()
        if snapshot and not ROUND_SNAPSHOT.fullmatch(snapshot.name):
            with self._change_tree():
                prefix = f"{dataset.name}@"
                self.source.pool.rename(prefix + snapshot.name, prefix + self.random.choice(SNAPSHOT_NAMES))

    def roll_back(self):
        dataset, snapshot = self._pick_snapshot()
        if snapshot:
            with self._change_tree():
                self._destroy_snapshots(dataset, dataset.snapshots[dataset.snapshots.index(snapshot) + 1 :])
                self.source.pool.rollback(f"{dataset.name}@{snapshot.name}")


def main(first_seed, count):
    failures = 0
    for seed in range(first_seed, first_seed + count):
        storm = ReplicaStorm(seed)
        try:
            storm.run()
        except (AssertionError, PlanRefused, ZfsError) as error:
            failures += 1
            sys.stdout.write(f"seed {seed}, step {len(storm.steps)}: {error!s:.200} {getattr(error, 'code', '')}\n")
    sys.stdout.write(f"{failures} of {count} seeds failed\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
