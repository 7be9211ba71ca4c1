"""A restarted coordinator keeps the promises of its previous run, and begins them again unless it knows them."""

from dataclasses import replace

import pytest

from sundog.config.model import Cluster, DiskHolder, NodeSpec, Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import VoteState
from sundog.core.messages.events import Boot
from sundog.core.messages.frames import Block, Write
from sundog.core.vote.voting import Voting
from sundog.daemon.quorum._leader_contacts_file import ContactsFile, load_contacts

NODES = {name: NodeSpec(name, ()) for name in ("n1", "n2", "n3")}
CLUSTER = Cluster("shop", "key", NODES, {}, {}, Timing(10.0), {"disk1": DiskHolder("disk1", "/dev/rdsk/x")})
PROMISE_S = CLUSTER.timing.promise_s
PROBE = Block("n1", (1, "n1"), (1, "n1"), Ledger(), 0, counter=7, leads=True, led=7)


def start(now, contacts=None, boot_id="boot", incarnation=2, store_id="store"):
    stored = VoteState(blocks={"n1": PROBE}, store_id=store_id)
    voting = Voting(CLUSTER, "n2", Boot(boot_id, incarnation, "host"), stored, Membership(NODES, 10.0), [])
    voting.inherit_contacts(contacts)
    voting.start(now)
    return voting


@pytest.fixture
def contacts():
    """Return the record of a run whose voter last heard the leader at 20 s, and whose disk did at 21 s."""
    voting = start(0.0, incarnation=1)
    voting.handle_write(20.0, "n1", "leader", Write(1, PROBE))
    for now in (21.0, 22.0):
        voting.disks.record_read(now, "disk1", "label", (PROBE,))
    return voting.list_contacts()


def find_end_of_promise(voting, now):
    voting.handle_write(now, "n3", "candidate", Write(1, Block("n3", (2, "n3"))))
    return now + voting._out[-1].body.refused_for_s


def test_promise_ends_when_it_would_have_without_the_restart(contacts):
    assert find_end_of_promise(start(23.0, contacts), 23.0) == pytest.approx(20.0 + PROMISE_S)


@pytest.mark.parametrize("other", [{"boot_id": "next"}, {"incarnation": 3}, {"incarnation": 1}, {"store_id": "new"}])
def test_record_of_any_other_run_is_ignored(contacts, other):
    voting = start(23.0, contacts, **other)
    voting.disks.record_read(23.0, "disk1", "label", (PROBE,))
    assert find_end_of_promise(voting, 23.0) == voting.disks.free_at("disk1") == pytest.approx(23.0 + PROMISE_S)


@pytest.mark.parametrize(
    "label, block, since",
    [
        ("label", PROBE, 21.0),
        ("label", replace(PROBE, counter=8, led=8), 23.0),
        ("label", replace(PROBE, writer="n3"), 23.0),
        ("another label", PROBE, 23.0),
    ],
)
def test_wait_for_a_disk_continues_only_if_it_shows_the_same_probe(contacts, label, block, since):
    disks = start(23.0, contacts).disks
    disks.record_read(23.0, "disk1", label, (block,))
    assert disks.free_at("disk1") == since + PROMISE_S


def test_file_has_the_last_record_even_if_that_is_shorter(tmp_path, contacts):
    path = str(tmp_path / "contacts")
    file = ContactsFile(path)
    for record in (contacts, contacts._replace(sightings={})):
        file.save(record)
        assert load_contacts(path) == record


def test_outdated_record_is_removed_if_it_cannot_be_replaced(tmp_path, contacts, monkeypatch):
    def fail(*_):
        raise OSError("too many open files")

    path = str(tmp_path / "contacts")
    file = ContactsFile(path)
    file.save(contacts)
    with monkeypatch.context() as patch:
        patch.setattr("os.open", fail)
        file.save(contacts._replace(acknowledged_at=30.0))
        file.save(contacts._replace(acknowledged_at=31.0))
    assert load_contacts(path) is None


@pytest.mark.parametrize("content", (b"", b"null\n", b'["boot", 1, "sto', b'["boot", 1, "store", 1.0, []]\n', b"\xff"))
def test_damaged_file_is_no_record(tmp_path, content):
    (tmp_path / "contacts").write_bytes(content)
    assert load_contacts(str(tmp_path / "contacts")) is None
