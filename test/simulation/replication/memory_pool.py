"""A ZFS pool in memory that refuses whatever ZFS refuses, behind the promises of the adapter (zfs/interface.py).

Its checks follow those of the illumos kernel for receive, rollback, destroy, promote and rename, including the rules of
encryption roots. Where the platforms differ it takes the stricter rule. Data is a `Content`, which each write replaces.

Solaris lets a user destroy a dataset that has clones (`destroy_despite_clones`), and frees space late (`freeing`). A
step of a plan that would rely on the former is still refused, because it is the planner's mistake.
"""

from dataclasses import dataclass, field, replace
from itertools import count
from typing import NamedTuple, Optional

from sundog.replication import model
from sundog.replication._user_hold import UserHold
from sundog.replication.planning.names import ROUND_SNAPSHOT, is_within, parent_of
from sundog.replication.store import store_name
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

MAX_PROPERTY_LENGTH = 1024
#: These cannot be inherited, so clearing one leaves a local default.
LOCAL_DEFAULTS = {"canmount": "on", "quota": "0", "refreservation": "0", "keylocation": "prompt"}


class Platform(NamedTuple):
    stream_format: str
    has_written: bool
    can_resume: bool
    can_send_raw: bool


PLATFORMS = {
    "illumos": Platform("illumos", has_written=True, can_resume=True, can_send_raw=True),
    "solaris": Platform("solaris", has_written=False, can_resume=True, can_send_raw=True),
    "zfs-fuse": Platform("illumos", has_written=False, can_resume=False, can_send_raw=False),
}


class Content(NamedTuple):
    """`family` is the same in a dataset, its clones and its copies."""

    family: int
    version: int
    size: int = 0


@dataclass(eq=False)
class StoredSnapshot:
    name: str
    guid: int
    txg: int
    content: Content
    created: int
    holds: set = field(default_factory=set)


@dataclass(eq=False)
class StoredDataset:
    name: str
    content: Content | None
    is_volume: bool = False
    origin: StoredSnapshot | None = None
    key_root: Optional["StoredDataset"] = None
    snapshots: list = field(default_factory=list)
    properties: dict = field(default_factory=dict)
    is_mounted: bool = False
    partial: model.PartialReceive | None = None
    partial_follows: StoredSnapshot | None = None  # the latest snapshot when the interrupted receive began
    hidden_origin: str | None = None  # what Solaris may show as the origin, after that has been destroyed
    guid: int = field(default_factory=count(1).__next__)


class Stream(NamedTuple):
    guid: int
    base_guid: int | None
    content: Content
    created: int
    is_volume: bool
    is_raw: bool
    properties: dict  # on Solaris, `send -w crypto` implies -p
    key: str | None  # the content of the key file that they name


def require(condition, failure, name):
    if not condition:
        raise ZfsError(failure, "change", name)


def _latest(dataset):
    return dataset.snapshots[-1] if dataset.snapshots else None


class MemoryPool:
    def __init__(self, platform, random):
        self.platform = platform
        self.random = random
        self.datasets = {"tank": StoredDataset("tank", Content(0, 0))}
        self.txg = random.randrange(1, 1000)
        self.clock = 1_000_000
        self.is_full = False
        self.capacity = None  # the room for the contents of all datasets, if it is limited
        self.freeing = 0  # on Solaris: the space of destroyed datasets that has not come back yet
        self.version = 50  # on Solaris
        self.key_files = {}  # the contents of the host's key files, by path
        self.unsupported = set()  # the names and values of properties for which this pool lacks a feature

    def dataset(self, name):
        require(name in self.datasets, ZfsFailure.NOT_FOUND, name)
        return self.datasets[name]

    def locate(self, name):
        dataset_name, _, label = name.partition("@")
        dataset = self.dataset(dataset_name)
        snapshot = next((each for each in dataset.snapshots if each.name == label), None)
        require(snapshot, ZfsFailure.NOT_FOUND, name)
        return dataset, snapshot

    def subtree(self, top):
        return [self.datasets[name] for name in sorted(self.datasets) if is_within(name, top)]

    def owner_of(self, snapshot):
        return next(each for each in self.datasets.values() if snapshot in each.snapshots)

    def clones_of(self, snapshot):
        return [each for each in self.datasets.values() if each.origin is snapshot]

    def inherited(self, name, key):
        while name and key not in self.datasets[name].properties:
            name = parent_of(name)
        return self.datasets[name].properties[key] if name else None

    def view(self, root):
        clones = self._list_clones() if self.platform.has_written else {}
        trees = (
            model.Tree(top, tuple(self._describe(each, clones) for each in self.subtree(top)))
            for top in (root, store_name(root))
        )
        return model.PoolView(*trees, self.platform.stream_format, self.platform.can_send_raw)

    def read_user_holds(self, root):
        snapshots = (each for dataset in self.subtree(root) for each in dataset.snapshots)
        users = (each for each in snapshots if not ROUND_SNAPSHOT.fullmatch(each.name))
        return [UserHold(each.guid, tag) for each in users for tag in sorted(each.holds)]

    def _list_clones(self):
        origins = {each.origin for each in self.datasets.values() if each.origin}
        return {origin: tuple(each.name for each in self.clones_of(origin)) for origin in origins}

    def find_unlisted_clones(self, _dataset):
        clones = {} if self.platform.has_written else self._list_clones()
        return {f"{self.owner_of(origin).name}@{origin.name}": names for origin, names in clones.items()}

    def _describe(self, dataset, clones):
        def written(content):
            return int(content != previous) if self.platform.has_written else None

        previous = dataset.origin.content if dataset.origin else None
        snapshots = []
        for each in dataset.snapshots:
            state = written(each.content), len(each.holds), each.created, clones.get(each, ())
            snapshots.append(model.Snapshot(each.name, each.guid, each.txg, *state))
            previous = each.content
        return model.Dataset(
            dataset.name,
            tuple(snapshots),
            dict(dataset.properties),
            dataset.is_volume,
            f"{self.owner_of(dataset.origin).name}@{dataset.origin.name}" if dataset.origin else dataset.hidden_origin,
            # A new clone gets an empty intent log (dsl_dataset_zero_zil), and `confirm_writes` needs a snapshot.
            written(dataset.content if dataset.snapshots or not dataset.origin else None),
            dataset.is_mounted,
            dataset.key_root.name if dataset.key_root else None,
            dataset.partial,
            dataset.guid,
        )

    def _check_new_name(self, name):
        require(name not in self.datasets, ZfsFailure.EXISTS, name)
        parent = self.dataset(parent_of(name))
        require(not parent.is_volume and parent.content is not None, ZfsFailure.OTHER, name)
        return parent

    def create(self, name, *, is_volume=False, has_key=False):
        parent = self._check_new_name(name)
        content = Content(self.random.getrandbits(48), self.random.getrandbits(48))
        dataset = self.datasets[name] = StoredDataset(name, content, is_volume)
        dataset.key_root = dataset if has_key else parent.key_root
        return dataset

    def write(self, name, size=0):
        dataset = self.dataset(name)
        require(self.inherited(name, "readonly") != "on" and dataset.content, ZfsFailure.OTHER, name)
        dataset.content = Content(dataset.content.family, self.random.getrandbits(48), size)
        return dataset.content

    def snapshot(self, name, recursive=False):
        top, _, label = name.partition("@")
        datasets = self.subtree(self.dataset(top).name) if recursive else [self.dataset(top)]
        if recursive:  # zfs passes over a dataset whose first receive is unfinished, and over all below it
            arriving = [each.name for each in datasets[1:] if each.content is None]
            datasets = [each for each in datasets if not any(is_within(each.name, other) for other in arriving)]
        for dataset in datasets:
            require(dataset.content is not None, ZfsFailure.BUSY, name)
            require(all(each.name != label for each in dataset.snapshots), ZfsFailure.EXISTS, name)
        self.txg += 1
        for dataset in datasets:
            dataset.snapshots.append(
                StoredSnapshot(label, self.random.getrandbits(64), self.txg, dataset.content, self.clock)
            )
        return datasets[0].snapshots[-1]

    def check_destroy(self, dataset, snapshot):
        require(not snapshot.holds, ZfsFailure.BUSY, snapshot.name)
        require(not self.clones_of(snapshot), ZfsFailure.HAS_DEPENDENTS, snapshot.name)
        require(not (dataset.partial and snapshot is dataset.snapshots[-1]), ZfsFailure.HAS_DEPENDENTS, snapshot.name)

    def destroy_snapshots(self, names):
        found = [self.locate(name) for name in names]
        for dataset, snapshot in found:
            self.check_destroy(dataset, snapshot)
        for dataset, snapshot in found:
            dataset.snapshots.remove(snapshot)

    def destroy(self, name):
        dataset = self.dataset(name)
        require(not dataset.snapshots and not dataset.partial, ZfsFailure.HAS_DEPENDENTS, name)
        require(len(self.subtree(name)) == 1, ZfsFailure.HAS_DEPENDENTS, name)
        del self.datasets[name]
        if self.is_solaris and dataset.content:
            self.freeing += dataset.content.size

    def destroy_despite_clones(self, name, promotes):
        """Destroy a dataset with its snapshots, as a user can on Solaris. Return the snapshots that are gone.

        Oracle's guide says both that a clone is promoted, and that the snapshots become hidden.
        """
        dataset = self.dataset(name)
        require(self.is_solaris and len(self.subtree(name)) == 1, ZfsFailure.HAS_DEPENDENTS, name)
        require(not dataset.partial and not any(each.holds for each in dataset.snapshots), ZfsFailure.BUSY, name)
        require(not dataset.key_root, ZfsFailure.KEY, name)  # this pool has only the encryption roots of illumos
        clones = [clone for each in dataset.snapshots for clone in self.clones_of(each)]
        if promotes and clones:
            self.promote(clones[-1].name)
        for clone in () if promotes else clones:
            clone.hidden_origin = f"tank/%hidden@{clone.origin.guid}"
            clone.origin = None
        gone, dataset.snapshots = dataset.snapshots, []
        self.destroy(name)
        return gone

    def _has_room_for(self, dataset, size):
        others = sum(each.content.size for each in self.datasets.values() if each.content and each is not dataset)
        fits_pool = self.capacity is None or others + self.freeing + size <= self.capacity
        return fits_pool and not self.is_full and not 0 < int(dataset.properties.get("quota", 0)) < size

    def rollback(self, name):
        dataset, snapshot = self.locate(name)
        require(snapshot is dataset.snapshots[-1], ZfsFailure.HAS_DEPENDENTS, name)
        require(not dataset.partial, ZfsFailure.BUSY, name)
        dataset.content = snapshot.content

    def clone(self, origin_name, name):
        owner, origin = self.locate(origin_name)
        self._check_new_name(name)
        self.datasets[name] = StoredDataset(name, origin.content, owner.is_volume, origin, owner.key_root)

    def promote(self, name):
        clone = self.dataset(name)
        require(clone.origin, ZfsFailure.OTHER, name)
        owner = self.owner_of(clone.origin)
        require(not clone.partial and not owner.partial, ZfsFailure.BUSY, name)
        count = owner.snapshots.index(clone.origin) + 1
        moved = owner.snapshots[:count]
        require(not {each.name for each in moved} & {each.name for each in clone.snapshots}, ZfsFailure.EXISTS, name)
        self._check_transfer(owner, clone, sum(content.size for content in {each.content for each in moved}))
        if owner.key_root is owner and not owner.origin:
            for dataset in self.datasets.values():
                if dataset.key_root is owner:
                    dataset.key_root = clone
            clone.properties["keylocation"] = owner.properties.pop("keylocation", "prompt")
        elif owner.key_root and not owner.origin:
            first, second = (self.datasets[parent_of(each.name)].key_root for each in (owner, clone))
            require(first is not None and first is second, ZfsFailure.KEY, name)
        clone.snapshots[:0] = moved
        del owner.snapshots[:count]
        clone.origin, owner.origin = owner.origin, clone.origin
        clone.hidden_origin, owner.hidden_origin = owner.hidden_origin, None

    def _check_transfer(self, owner, clone, size):
        """The snapshots that a promotion moves must fit under the quota of each ancestor that they enter."""
        name = parent_of(clone.name)
        while not is_within(owner.name, name):
            used = sum(each.content.size for each in self.subtree(name) if each.content)
            quota = int(self.datasets[name].properties.get("quota", 0))
            require(not quota or size <= max(quota - used, 0), ZfsFailure.NO_SPACE, clone.name)
            name = parent_of(name)

    def rename(self, name, new_name):
        if "@" in name:
            dataset, snapshot = self.locate(name)
            target, _, label = new_name.partition("@")
            require(target == dataset.name, ZfsFailure.OTHER, name)
            require(all(each.name != label for each in dataset.snapshots), ZfsFailure.EXISTS, new_name)
            snapshot.name = label
            return
        dataset = self.dataset(name)
        parent = self._check_new_name(new_name)
        require(not is_within(new_name, name), ZfsFailure.OTHER, name)
        if parent.name != parent_of(name) and dataset.key_root not in (None, dataset):
            require(parent.key_root is dataset.key_root, ZfsFailure.KEY, name)
        for each in self.subtree(name):
            del self.datasets[each.name]
            each.name = new_name + each.name[len(name) :]
            self.datasets[each.name] = each

    def set_properties(self, name, properties):
        dataset = self.dataset(name)
        for key, value in properties.items():
            require(len(value) <= MAX_PROPERTY_LENGTH, ZfsFailure.OTHER, key)
            require((key, value) not in self.unsupported, ZfsFailure.UNSUPPORTED, key)
            require(
                not dataset.is_volume or key not in ("canmount", "mountpoint", "sharenfs", "zoned"),
                ZfsFailure.OTHER,
                key,
            )
            require(key != "keylocation" or dataset.key_root is dataset, ZfsFailure.KEY, key)
            require(key != "quota" or not 0 < int(value) < dataset.content.size, ZfsFailure.NO_SPACE, key)
            dataset.properties[key] = value

    def clear_property(self, name, key):
        if key in LOCAL_DEFAULTS:
            self.set_properties(name, {key: LOCAL_DEFAULTS[key]})
        else:
            self.dataset(name).properties.pop(key, None)

    def mount_all(self, top="tank"):
        """Mount what `zfs mount -a` would."""
        for dataset in self.subtree(top):
            if not dataset.is_volume and dataset.properties.get("canmount", "on") == "on":
                dataset.is_mounted = True

    def unmount_all(self):
        for dataset in self.datasets.values():
            dataset.is_mounted = False

    def reboot(self):
        """The adapter imports the pool without mounting."""
        self.unmount_all()

    def send(self, name, base_name, is_raw):
        dataset, snapshot = self.locate(name)
        require(is_raw == (dataset.key_root is not None), ZfsFailure.KEY, name)
        base = self.locate(base_name)[1] if base_name else None
        earlier = [dataset.origin, *dataset.snapshots[: dataset.snapshots.index(snapshot)]]
        require(base is None or base in earlier, ZfsFailure.WRONG_BASE, name)
        properties = dict(dataset.properties) if self.is_solaris and is_raw else {}
        properties.pop("keylocation", None)  # Solaris has `keysource` instead
        header = snapshot.guid, base and base.guid, snapshot.content, snapshot.created, dataset.is_volume, is_raw
        return Stream(*header, properties, self._read_key(properties))

    @property
    def is_solaris(self):
        return self.platform.stream_format == "solaris"

    def _read_key(self, properties):
        return self.key_files.get(properties.get("keysource", "").partition("file://")[2])

    def receive(self, step, stream, is_cut=False, excluded=()):
        """Receive without -F. Snapshots after the base are no obstacle if nothing has changed, except to a raw stream.

        A snapshot that is taken after a receive has begun fails it (dsl_dataset_clone_swap_check_impl).
        """
        if self.is_solaris and stream.is_raw:
            require(self.version >= 50, ZfsFailure.OTHER, step.dataset)
            require(self._read_key(stream.properties) == stream.key, ZfsFailure.OTHER, step.dataset)
        label = step.snapshot.partition("@")[2]
        token = f"{stream.base_guid}-{stream.guid}"
        dataset = self.datasets.get(step.dataset)
        if step.resume_token:
            require(dataset and dataset.partial and dataset.partial.token == token, ZfsFailure.CANNOT_RESUME, label)
            require(dataset.partial_follows is _latest(dataset), ZfsFailure.OTHER, label)
        elif dataset:
            require(not dataset.partial, ZfsFailure.BUSY, step.dataset)
        if dataset is None:
            dataset = self._begin_new_dataset(step, stream)
        elif dataset.content is not None:
            require(stream.base_guid is not None and not step.origin, ZfsFailure.EXISTS, step.dataset)
            require(all(each.name != label for each in dataset.snapshots), ZfsFailure.EXISTS, step.snapshot)
            base = next((each for each in dataset.snapshots if each.guid == stream.base_guid), None)
            require(base, ZfsFailure.WRONG_BASE, step.dataset)
            if not self.platform.has_written:  # older ZFS has another error for a change that is in a snapshot
                require(_latest(dataset).content == base.content, ZfsFailure.WRONG_BASE, step.dataset)
            require(dataset.content == base.content, ZfsFailure.MODIFIED, step.dataset)
            require(not stream.is_raw or base is _latest(dataset), ZfsFailure.MODIFIED, step.dataset)
            require(stream.is_raw == (dataset.key_root is not None), ZfsFailure.KEY, step.dataset)
        for key in sorted(stream.properties.keys() - set(excluded)):
            dataset.properties.setdefault(key, stream.properties[key])  # a local value hides a received one
        has_room = self._has_room_for(dataset, stream.content.size)
        if (is_cut or not has_room) and self.platform.can_resume:
            dataset.partial = model.PartialReceive(token, stream.guid)
            dataset.partial_follows = _latest(dataset)
            self.datasets[dataset.name] = dataset
        require(has_room, ZfsFailure.NO_SPACE, step.dataset)
        require(not is_cut, ZfsFailure.BROKEN_STREAM, step.dataset)
        self.txg += 1
        self.datasets[dataset.name] = dataset
        dataset.content, dataset.partial = stream.content, None
        dataset.snapshots.append(StoredSnapshot(label, stream.guid, self.txg, stream.content, stream.created))

    def _begin_new_dataset(self, step, stream):
        parent = self._check_new_name(step.dataset)
        dataset = StoredDataset(step.dataset, None, stream.is_volume)
        if stream.base_guid is not None:
            require(step.origin, ZfsFailure.NOT_FOUND, step.dataset)
            owner, dataset.origin = self.locate(step.origin)
            require(dataset.origin.guid == stream.base_guid, ZfsFailure.WRONG_BASE, step.dataset)
            dataset.key_root = owner.key_root
        elif stream.is_raw:
            dataset.key_root = dataset
        else:
            require(parent.key_root is None, ZfsFailure.KEY, step.dataset)
        return dataset

    def abort_receive(self, name):
        dataset = self.dataset(name)
        dataset.partial = None
        if dataset.content is None:
            self.destroy(name)

    def apply(self, step):
        """Carry out any step of a plan but a receive."""
        actions = {
            model.CreateStore: lambda: self.create(step.dataset).properties.update(step.properties, canmount="off"),
            model.TakeSnapshot: lambda: self.snapshot(step.snapshot, recursive=True),
            model.AbortReceive: lambda: self.abort_receive(step.dataset),
            model.RollBack: lambda: self.rollback(step.snapshot),
            model.CloneSnapshot: lambda: self.clone(step.snapshot, step.dataset),
            model.PromoteClone: lambda: self.promote(step.dataset),
            model.Rename: lambda: self.rename(step.name, step.new_name),
            model.SetProperties: lambda: self.set_properties(step.dataset, step.properties),
            model.ClearProperty: lambda: self.clear_property(step.dataset, step.name),
            model.UnmountDataset: lambda: setattr(self.dataset(step.dataset), "is_mounted", False),
            model.DestroySnapshots: lambda: self.destroy_snapshots(step.snapshots),
            model.DestroyDataset: lambda: self.destroy(step.dataset),
            model.HoldSnapshots: lambda: [self.locate(name)[1].holds.add(step.tag) for name in step.snapshots],
            model.ReleaseSnapshots: lambda: [self.locate(name)[1].holds.discard(step.tag) for name in step.snapshots],
        }
        actions[type(step)]()


def split_step(step):
    """Yield the parts of a step that a crash can separate."""
    if isinstance(step, model.SetProperties):
        yield from (replace(step, properties={key: value}) for key, value in step.properties.items())
    elif isinstance(step, model.DestroySnapshots):
        yield from (model.DestroySnapshots((name,)) for name in step.snapshots)
    else:
        yield step
