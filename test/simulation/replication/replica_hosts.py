"""Hosts that replicate one dataset with the real planner, and the invariants that must hold between them.

A job is a generator that yields after each step, so that anything can happen in between. Dropping it is a crash. The
invariants compare the pools with what users have done; they take nothing from a manifest or a record.
"""

import random
from dataclasses import dataclass, field
from typing import NamedTuple

from simulation.replication.memory_pool import LOCAL_DEFAULTS, PLATFORMS, MemoryPool, split_step
from sundog.replication.execution import plan_around_clones
from sundog.replication.manifest_codec import decode_manifest, encode_manifest
from sundog.replication.model import DestroySnapshots, ReceiveSnapshot, TakeSnapshot
from sundog.replication.planning import (
    anchor,
    copies,
    kept_layout,
    removal,
    restore,
    retention,
    source,
    standby,
    takeover,
)
from sundog.replication.planning._holds import with_holds
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import ROUND_SNAPSHOT
from sundog.replication.planning.removal import plan_forgetting, plan_retirement
from sundog.replication.store import store_name
from sundog.replication.zfs import solaris_encryption
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

ROOT = "tank/shop"
STORE = store_name(ROOT)
MAX_STAGES = 60


class Violation(AssertionError):
    def __init__(self, invariant, detail):
        super().__init__(f"{invariant}: {detail}")
        self.invariant = invariant


def check(condition, invariant, detail=""):
    if not condition:
        raise Violation(invariant, detail)


class TakenRound(NamedTuple):
    state: dict
    ancestors: frozenset  # the GUIDs of rounds, including its own


@dataclass(eq=False)
class Host:
    name: str
    pool: MemoryPool
    job: object | None = None
    #: What a takeover may serve: the last acknowledged round and those offered since.
    allowed: list = field(default_factory=lambda: [TakenRound({}, frozenset())])
    completed: set = field(default_factory=set)
    unsent: set = field(default_factory=set)
    user_snapshots: set = field(default_factory=set)
    cuts_stream: bool = False

    @property
    def view(self):
        return self.pool.view(ROOT)

    @property
    def copy(self):
        return copies.describe_copy(self.view)

    def state(self, snapshot_name=None):
        """Return the content and properties of each dataset, now or in a snapshot."""
        state = {}
        for dataset in self.pool.subtree(ROOT):
            if dataset.content is None:
                continue
            at = self.pool.locate(f"{dataset.name}@{snapshot_name}")[1] if snapshot_name else dataset
            own = dataset.properties.items()
            state[dataset.name] = (
                at.content,
                {k: v for k, v in own if v != LOCAL_DEFAULTS.get(k) and k != "keylocation"},
            )
        return state

    def contents(self, top="tank"):
        return {each.content for dataset in self.pool.subtree(top) for each in (dataset, *dataset.snapshots)}

    def guids(self, top="tank"):
        return {each.guid for dataset in self.pool.subtree(top) for each in dataset.snapshots}


def finish(job):
    for _ in job:
        pass


class ReplicaHosts:
    def __init__(self, platform="illumos", count=2, seed=0, is_encrypted=False):
        self.random = random.Random(seed)
        self.hosts = [Host(f"n{n + 1}", MemoryPool(PLATFORMS[platform], self.random)) for n in range(count)]
        self.source = None
        self.manifest = None
        self.needs = None
        self.rounds = {}
        self.ancestors = frozenset()
        #: The families of datasets whose bases somebody has destroyed, so that a full copy may be needed.
        self.excused = set()
        #: The families in which a full copy has cut the tie between a clone and its origin.
        self.unrelated = set()
        #: The GUIDs of users' snapshots that the other copies pass over, as they do most rounds.
        self.taken_on_standbys = set()
        self.steps = []
        self.hosts[0].pool.create(ROOT, has_key=is_encrypted)
        finish(self.take_over(self.hosts[0], may_adopt=True))

    @property
    def standbys(self):
        return [host for host in self.hosts if host is not self.source]

    def run_plans(self, host, make_plan, manifest=None):
        """Run the stages of a job as the service does."""
        modified = ()
        for _ in range(MAX_STAGES):
            plan = plan_around_clones(host.pool, host.view, lambda view, names=modified: make_plan(view, names))
            modified = ()
            try:
                for step in (part for whole in plan.steps for part in split_step(whole)):
                    self._run_step(host, step, manifest)
                    yield
            except ZfsError as error:
                if error.failure is ZfsFailure.CANNOT_RESUME:
                    host.pool.abort_receive(step.dataset)
                elif error.failure is ZfsFailure.MODIFIED or is_behind_snapshot(host.pool, step, error):
                    modified = (step.dataset,)
                else:
                    raise
                continue
            for step in (without_unlisted_origins(host.pool, each) for each in plan.cleanup):
                try:
                    self._run_step(host, step, manifest)
                except ZfsError as error:
                    if error.failure is not ZfsFailure.NO_SPACE:
                        raise
                yield
            if plan.is_last:
                return
        raise Violation("converges", f"{host.name} is still at {plan}")

    def _run_step(self, host, step, manifest):
        self.steps.append((host.name, step))
        if not isinstance(step, ReceiveSnapshot):
            try:
                host.pool.apply(step)
            except ZfsError:
                if not getattr(step, "is_optional", False):
                    raise
            return
        sent = source.resolve_stream(manifest, ROOT, step.guid, step.base_guid)
        stream = self.source.pool.send(*sent)
        origin = self.source.pool.locate(sent.snapshot)[0].origin
        lacks_origin = origin is not None and origin.guid not in host.guids()
        if step.base_guid is None and stream.content.family not in self.excused and not lacks_origin:
            shared = (self.rounds[guid].state.values() for guid in host.completed & self.ancestors)
            families = {content.family for state in shared for content, _ in state}
            check(stream.content.family not in families, "no needless full copy", step)
        if step.base_guid is None and (origin is not None or stream.content.family in self.excused):
            self.unrelated.add(stream.content.family)
        is_cut, host.cuts_stream = host.cuts_stream, False
        excluded = ()
        if host.pool.is_solaris and stream.is_raw:  # as the adapter does
            properties = manifest.by_guid[step.guid][0].properties
            has_file = host.pool.key_files.__contains__
            solaris_encryption.check_receiver(step.snapshot, properties, host.pool.version, has_file)
            excluded = solaris_encryption.exclusion_options(properties)[1::2]
        host.pool.receive(step, stream, is_cut, excluded)

    def restart_service(self):
        """The source forgets all that it knew about the standbys."""
        for host in self.standbys:
            host.job = None
        self.manifest = None
        self.needs = retention.SnapshotNeeds(self.source.view, [host.name for host in self.standbys])

    def take_round(self, is_final=False):
        host = self.source
        if not is_final:
            self.follow_rollback()
        token = self.random.getrandbits(64)
        yield from self.run_plans(host, lambda view, _: source.plan_snapshot(view, token, is_final))
        name = self.steps_of(host, TakeSnapshot)[-1].snapshot.partition("@")[2]
        manifest = source.build_manifest(host.view, self.needs.needed, token, host.pool.read_user_holds(ROOT))
        self.manifest = with_holds(decode_manifest(encode_manifest(manifest)), manifest.holds, manifest.inherited_holds)
        self.ancestors |= {manifest.round.guid}
        self.rounds[manifest.round.guid] = TakenRound(host.state(name), self.ancestors)

    def follow_rollback(self):
        """Do what the service does when the root of a running group has lost its anchor."""
        if anchor.is_rolled_back(self.source.view):
            token = len(self.steps)
            finish(self.run_plans(self.source, lambda view, _: takeover.plan_new_timeline(view, token)))

    def prune(self, use_holds=True):
        finish(self.run_plans(self.source, lambda view, _: source.plan_anchor(view)))
        finish(self.run_plans(self.source, lambda view, _: source.plan_prune(view, self.needs.keep, use_holds)))

    def send_round(self, host):
        manifest = self.manifest
        taken = self.rounds[manifest.round.guid]
        self.needs.note_report(host.name, standby.needed_snapshots(host.view))
        self.needs.note_offer(host.name, manifest)
        host.allowed.append(taken)
        yield from self.run_plans(host, lambda view, modified: standby.plan_round(view, manifest, modified), manifest)
        host.allowed = [taken]
        host.completed.add(manifest.round.guid)
        check(not any(each.is_mounted for each in host.pool.subtree(STORE)), "nothing mounts", host.name)
        yield  # the acknowledgement can be lost here
        self.needs.note_acknowledgement(host.name, manifest, kept_layout.list_kept_bases(PoolInventory(host.view)))

    def sync(self, *hosts, is_final=False):
        finish(self.take_round(is_final))
        for host in hosts or self.standbys:
            host.job = None
            finish(self.send_round(host))
        self.prune()

    def stop_source(self):
        """End the ownership without a last round, as a crash does."""
        host, self.source = self.source, None
        for each in self.hosts:
            each.job = None
        host.pool.reboot()
        self.check_nothing_is_mounted(host)
        host.allowed = [TakenRound(host.state(), self.ancestors)]

    def take_over(self, host, may_adopt=False):
        token = self.random.getrandbits(64)
        yield from self.run_plans(host, lambda view, _: takeover.plan_takeover(view, token, may_adopt))
        state = host.state()
        if not may_adopt:
            guid = host.copy.round and host.copy.round.guid
            served = [each for each in host.allowed if without_quotas(each.state) == without_quotas(state)]
            check(served, "serves a complete round", f"{host.name} has {state}, not one of {host.allowed}")
            self.ancestors = next((each for each in served if guid in each.ancestors), served[0]).ancestors
        self._serve_from(host)

    def _serve_from(self, host):
        self.source = host
        host.pool.mount_all()
        check(not any(each.is_mounted for each in host.pool.subtree(STORE)), "nothing mounts", "kept data is mounted")
        self._note_unsent_data()
        self.restart_service()

    def _note_unsent_data(self):
        known = self.source.contents(ROOT)
        known.update(content for guid in self.ancestors for content, _ in self.rounds[guid].state.values())
        for host in self.hosts:
            if host is not self.source and len(host.allowed) == 1:
                host.unsent.update(content for content, _ in host.allowed[0].state.values())
            host.unsent -= known

    def fail_over(self, host):
        self.stop_source()
        finish(self.take_over(host))

    def move(self, host):
        self.source.pool.unmount_all()
        self.sync(host, is_final=True)
        self.fail_over(host)

    def discard(self, host, name):
        doomed = host.pool.subtree(name)
        host.unsent -= {each.content for dataset in doomed for each in (dataset, *dataset.snapshots)}
        host.user_snapshots -= host.guids(name)
        return self.run_plans(host, lambda view, _: removal.plan_discard(view, name))

    def restore(self, host, guid, timeline):
        token = self.random.getrandbits(64)
        yield from self.run_plans(host, lambda view, _: restore.plan_restore(view, token, guid, timeline))
        self.ancestors = frozenset()
        if len(host.allowed) == 1:
            host.unsent.update(content for content, _ in host.allowed[0].state.values())
        self._serve_from(host)

    def release(self, host):
        yield from self.run_plans(host, lambda view, _: plan_retirement(view))
        yield from self.run_plans(host, lambda view, _: plan_forgetting(view))

    def steps_of(self, host, kind=object):
        return [step for name, step in self.steps if name == host.name and isinstance(step, kind)]

    def check_nothing_is_mounted(self, host):
        check(not any(each.is_mounted for each in host.pool.subtree(ROOT)), "nothing mounts", host.name)

    def check_nothing_is_lost(self):
        for host in self.hosts:
            check(not host.unsent or host.unsent <= host.contents(), "keeps unsent data", host.name)
            check(host.user_snapshots <= host.guids(), "keeps users' snapshots", host.name)

    def check_copies_are_equal(self):
        def describe(host):
            state = host.state()
            for dataset in host.pool.subtree(ROOT):
                content, properties = state[dataset.name]
                properties.pop("readonly", None)
                if host is self.source and dataset.name == ROOT:  # as every standby must have it
                    properties["com.sun:auto-snapshot"] = "false"
                state[dataset.name] = content, properties, dataset.is_volume, dataset.key_root is None
            return state

        for host in self.standbys:
            check(describe(host) == describe(self.source), "converges", f"{describe(host)} != {describe(self.source)}")
            check(host.pool.inherited(ROOT, "readonly") == "on", "converges", "the standby is writable")
            staged = [each.name for each in host.pool.subtree(STORE) if each.name.startswith(f"{STORE}/sundog-")]
            check(not staged, "converges", staged)
            for dataset in host.pool.subtree(ROOT):
                if dataset.origin and dataset.content.family not in self.unrelated:
                    check(self._has_same_origin(host, dataset), "converges", f"the origin of {dataset.name}")

    def _has_same_origin(self, host, dataset):
        """A dataset that has gone on without a snapshot can only branch off earlier, from the same dataset."""
        wanted = self.source.pool.dataset(dataset.name).origin
        if wanted is None or wanted.guid == dataset.origin.guid:
            return wanted is not None
        owner = host.pool.dataset(self.source.pool.owner_of(wanted).name)
        guids = [each.guid for each in owner.snapshots]
        is_earlier = wanted.guid in guids and dataset.origin in owner.snapshots[: guids.index(wanted.guid)]
        return is_earlier and (wanted.guid in self.taken_on_standbys or bool(ROUND_SNAPSHOT.fullmatch(wanted.name)))


def is_behind_snapshot(pool, step, error):
    """Tell whether a receive has failed for a later snapshot. Any other wrong base is the planner's mistake."""
    if error.failure is not ZfsFailure.WRONG_BASE or error.name != step.dataset:
        return False
    return any(each.guid == step.base_guid for each in pool.dataset(step.dataset).snapshots[:-1])


def without_unlisted_origins(pool, step):
    """The adapter prunes past a snapshot whose clone no reading shows. Any other obstacle is the planner's mistake."""
    if not isinstance(step, DestroySnapshots):
        return step
    clones = pool.find_unlisted_clones(ROOT).items()
    origins = {origin for origin, names in clones if not all(name.startswith(ROOT) for name in names)}
    return DestroySnapshots(tuple(name for name in step.snapshots if name not in origins))


def without_quotas(state):
    """A quota is the one property that a takeover does not insist on."""
    return {
        name: (content, {key: value for key, value in properties.items() if key != "quota"})
        for name, (content, properties) in state.items()
    }
