"""Nodes with real history files, whose ledgers and clocks a test controls.

No service is checked here, so the records lack `metered`, like the stored records of ledger formats before 6.
"""

from dataclasses import replace

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.incident import queries
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.entry_fields import check_result_fields
from sundog.journal.writer import make_entry
from unit.components import make_history_recorder, make_history_store

NAMES = ("n1", "n2", "n3")
BEGAN = 1_700_000_000.0


def fetch(store, other):
    own = store.digests()
    differing = [one for one, digest in other.digests().items() if own.get(one) != digest]
    start = 0
    more = True
    added = []
    while more:
        lines, more = other.page(differing, start)
        start += len(lines)
        added += store.merge(lines)
    return added


class Node:
    def __init__(self, cluster, name):
        self.cluster = cluster
        self.name = name
        self.folder = cluster.folder / name
        self.folder.mkdir()
        self.ledger = Ledger()
        self.wall_offset_s = 0.0
        self.told = []
        self.bad_monitors = []
        self.boot()

    def boot(self):
        booted_at = self.cluster.now
        self.clock = ClusterClock(
            "", lambda: self.cluster.now - booted_at, lambda: BEGAN + self.cluster.now + self.wall_offset_s
        )
        self.chronicle = make_history_recorder(
            self.name, str(self.folder), lambda *line: self.told.append(line), lambda: self.ledger, self.clock, "shop"
        )
        self.chronicle.bad_monitors = lambda: self.bad_monitors
        self.store = make_history_store(str(self.folder), "shop")
        self.store.load()
        self.chronicle.on_written = lambda entry: self.store.add([entry])
        offer = self.chronicle._attempts.offer
        self.chronicle._attempts.offer = lambda now, entry: offer(now, {k: entry[k] for k in entry if k != "metered"})

    def learns(self, ledger, leaving=()):
        before = self.ledger
        self.ledger = ledger
        self.chronicle.record_ledger_change(
            before, ledger, self.cluster.leader == self.name, leaving, lambda node: 3.0, lambda entry: {}
        )

    def looks(self, leader):
        self.chronicle.check_leader(
            self.cluster.now, leader, self.ledger.version, lambda: "2 of 3 votes must agree", lambda: True
        )

    def says(self, code, group="", failing_s=0.0, **found):
        """Log an entry whose text is nonsense, so that only its fields can have an effect."""
        self.chronicle.failing_for_s = lambda group, resource: failing_s
        self.chronicle.record_journal_entry(
            make_entry(code, "warning", "lorem ipsum", group, self.name, check_result_fields("no answer", **found))
        )

    def fetches(self, other):
        if other.name == self.cluster.leader:
            self.clock.follow(other.clock.reading(), other.clock.time_of_day())
        for record in fetch(self.store, other.store):
            self.chronicle.track_record(record)

    def incidents(self, **words):
        return queries.incidents(str(self.folder), 1000, **words)["incidents"]

    def moves(self, group="db"):
        return queries.timeline(str(self.folder), group, 100)["moves"]


class Cluster:
    """A cluster with group db online on the leader, n1. `present` has the nodes that learn of each change."""

    def __init__(self, folder):
        self.folder = folder
        self.now = 0.0
        self.leader = "n1"
        self.ledger = Ledger()
        self.nodes = {name: Node(self, name) for name in NAMES}
        self.present = list(NAMES)
        self.commit(members={name: Member(f"boot-{name}", 1, name) for name in NAMES})
        self.start("db", "n1", Cause(codes.FIRST_START))
        self.merge()
        self.now += 1000

    def __getitem__(self, name):
        return self.nodes[name]

    def close(self):
        for node in self.nodes.values():
            node.chronicle.close()

    def commit(self, leaving=(), **changes):
        self.ledger = replace(self.ledger, version=self.ledger.version + 1, **changes)
        for name in self.present:
            self[name].learns(self.ledger, leaving if name == self.leader else ())

    def group(self, name, state, cause, leaving=(), members=None, **changes):
        entry = replace(self.ledger.groups.get(name, GroupEntry()), state=state, **changes).with_causes(cause)
        self.commit(leaving, groups={**self.ledger.groups, name: entry}, members=members or self.ledger.members)

    def start(self, name, node, cause, takes_s=1.0, **more):
        epoch = self.ledger.groups.get(name, GroupEntry()).epoch + 1
        self.group(name, "starting", cause, owner=node, epoch=epoch, target=None, **more)
        self.now += takes_s
        self.group(name, "online", cause, force=False)

    def move(self, name, node, cause, takes_s=1.0):
        self.group(name, "stopping", cause, target=node)
        self.now += 0.5
        self.start(name, node, cause, takes_s)

    def without(self, node):
        """Remove a node, and return the ledger's members without it."""
        self.present.remove(node)
        self.leader = self.present[0] if self.leader == node else self.leader
        return {**self.ledger.members, node: replace(self.ledger.members[node], joined=False)}

    def cut_power(self, node, successor):
        cause = Cause(codes.NODE_SILENT, node, detail="3 s")
        self.start("db", successor, cause, members=self.without(node), force=True)

    def bring_back(self, node, reboot=True):
        if reboot:
            self[node].chronicle.close()
            self[node].boot()
        self.present.append(node)
        self.commit(members={**self.ledger.members, node: Member(f"boot-{self.now}", 1, node)})
        self[node].looks(self.leader)

    def merge(self):
        for _ in range(2):
            for name in self.present:
                self[self.leader].fetches(self[name])
                self[name].fetches(self[self.leader])

    def incidents(self, **words):
        """Return what every present node lists, which must be the same."""
        self.merge()
        first, *others = (_without_age(self[name].incidents(**words)) for name in self.present)
        assert all(one == first for one in others)
        return first


def _without_age(incidents):
    """Ignore the downtime of an open incident, which grows between two queries."""
    return [
        one if one["ended"] else {**one, "text": "", "groups": [{**fared, "away_s": None} for fared in one["groups"]]}
        for one in incidents
    ]
