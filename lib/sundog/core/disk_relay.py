"""Lets nodes talk through their quorum devices, so that a network fault costs none of them its lease.

Each node adds a note to the blocks that it writes, with a section for each other node. As soon as the links fail to
bring a heartbeat, a grant or a vote, that section also carries the frames for the node. All remain members, and the
usual rules decide on each group (claims 114 to 120 and 124 to 130 of docs/developer/timing.md). Nodes that have a
quorum on their links take less from the notes of the others, or nothing (_linked_quorum.py).

A node that misses its neighbours also asks in its note for the others' contacts, which member/reachability.py judges
like any others.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from math import inf

from sundog.core import _note_sections
from sundog.core._linked_quorum import Standing
from sundog.core.member import eviction
from sundog.core.member._gaps import keep_newest
from sundog.core.member.reachability import Contact, Contacts, find_missed_neighbours
from sundog.core.messages.effects import Effect, Send, WriteDisk
from sundog.core.messages.events import ContactsListed, FrameReceived
from sundog.core.messages.frames import (
    Ask,
    Block,
    Blocks,
    Body,
    DiskNote,
    Elected,
    Grant,
    Heartbeat,
    LedgerIs,
    NoteSection,
    Told,
    Write,
)
from sundog.core.node_state import NodeState
from sundog.core.vote import device_polling, ping_tie_breaker, quorum_devices

DISK_LINK_PREFIX = "disk:"  # traffic through a quorum disk is recorded on the link with this prefix
#: A frame stays in the notes for this many intervals, because a note may be overwritten before it is read.
_REPEAT_BEATS = 2.5
#: The links have failed if they have carried no heartbeat, or no grant for one, of the last so many intervals.
_LINKED_BEATS = 2.5
#: A link is late, and is tested, if it has brought no heartbeat or grant for this many intervals.
_LATE_BEATS = 1.05
#: The links have also failed if a write has had no reply for this many intervals, fewer than `_HURRIED_BEATS`.
_UNANSWERED_BEATS = 0.2
#: A member counts as relayed after this fraction of the timeout, so that a short fault changes no ledger.
_RELAYED_FRACTION = 0.5
#: Nodes that depend on each other's notes write the first after this many intervals, and the others at this pace.
_ANSWER_BEATS = 0.01
_HURRIED_BEATS = 0.25
#: A node counts as running for this many intervals after a new note of it was read.
_RUNNING_BEATS = 1.5
#: A note has at most this many gaps of each contact, so that it fits its slot.
_MAX_GAPS = 8
#: More numbered frames than one node sends to another while a frame stays in its notes.
_REMEMBERED_FRAMES = 48

_Run = tuple[str, int]  # boot ID and incarnation
_NO_SECTION = NoteSection()


@dataclass
class _Correspondent:
    """The exchange of notes with one other node."""

    name: str
    since: float
    outbox: dict[tuple[type, str], tuple[float, Body]] = field(default_factory=dict)  # the newest frame of each kind
    # the last numbered frames from it, by any path
    received: deque[tuple[_Run, type, int]] = field(default_factory=lambda: deque(maxlen=_REMEMBERED_FRAMES))
    last_notes: dict[str, tuple[_Run, float]] = field(default_factory=dict)  # by device: the run and the time
    note: DiskNote | None = None
    section: NoteSection = _NO_SECTION  # the part of `note` that is for this node
    read_at: float = -inf  # when `note` was first read
    linked_at: float = -inf  # when a link last brought the leader a heartbeat, or took a member's that was granted
    arrived_at: float = -inf  # when a link last brought a grant, or the leader a heartbeat
    unanswered_at: float = inf  # when the oldest write without a reply on a link was sent
    unanswered: int = 0  # its request number
    is_linked: bool = True  # the links bring everything that this node expects of it
    is_on_device: bool = True  # no link has brought a frame since the last one that only a note brought
    asked_since: float = inf  # since when it has told this leader that the links bring it no grants
    relayed_at: float = -inf  # when frames last came in a note
    overheard_at: float = -inf  # when a note last had frames for any node


def _find_number(body: Body | None) -> int | None:
    if isinstance(body, (Heartbeat, Grant)):
        return body.seq
    return body.request if isinstance(body, (Write, Blocks)) else None


class DiskRelay:
    """Writes this node's notes, and reads those of the other nodes."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self._run = (state.boot.boot_id, state.boot.incarnation)
        self._contacts: Mapping[str, Contacts] = {}  # by subnet
        self._listed_at = -inf
        self._is_asking = False
        self._others: dict[str, _Correspondent] = {}
        self._linked_quorum = state.linked_quorum
        self._interval_at = -inf  # when the current interval began
        self._was_hurried = False  # at that time
        self._exchanged_at = -inf  # when a device was last read

    # ---- contacts

    def record_contacts(self, now: float, event: ContactsListed) -> None:
        self._contacts = {
            subnet: {address: Contact(*row) for address, row in rows.items()} for subnet, rows in event.contacts.items()
        }
        self._listed_at = now
        self._is_asking = any(map(find_missed_neighbours, self._contacts.values()))

    def is_in_use(self, now: float) -> bool:
        """Return whether this node or another depends on the notes between them."""
        return self.needs_contacts(now) or any(
            self._is_relaying(now, other) or (self._is_recent(now, other) and other.section.has_frames)
            for other in self._others.values()
        )

    def needs_contacts(self, now: float) -> bool:
        return self._is_asking or any(
            other.note is not None and other.note.is_asking and self._is_recent(now, other)
            for other in self._others.values()
        )

    def list_peer_contacts(self, now: float, subnet: str) -> dict[str, Contacts]:
        """Return the fresh contacts of the other nodes, by name. Time in transit is no silence."""
        return {
            name: _read_contacts(other.note, subnet, now - other.section.echo_at)
            for name, other in self._others.items()
            if other.note is not None and other.note.contacts and self._is_fresh(now, other.section)
        }

    # ---- reading

    def read_notes(self, now: float, disk: str, blocks: Iterable[Block]) -> list[FrameReceived]:
        """Return the frames for this node in the new notes of the others."""
        read = tuple(blocks)
        if read:
            self._exchanged_at = now
        return [
            FrameReceived(DISK_LINK_PREFIX + disk, block.writer, *block.note.run, body)
            for block in read
            if block.note is not None and self._accept_note(now, disk, block, block.note)
            for body in self._take_frames(now, block, block.note.run, read)
        ]

    def _accept_note(self, now: float, disk: str, block: Block, note: DiskNote) -> bool:
        """Record a note, and return whether it is the newest of a node whose frames this one may take."""
        writer = block.writer
        other = self._others.get(writer)
        if other is None or other.last_notes.get(disk) == (note.run, note.written_at):
            return False
        other.last_notes[disk] = (note.run, note.written_at)
        if note.timeout_s and self._own_timeout_s not in (0.0, note.timeout_s):
            return False  # the links drop the frames of such a node too
        if other.note is None or other.note.run != note.run:
            other.outbox.clear()
            other.asked_since = inf
        elif note.written_at <= other.note.written_at:
            return False  # another device was faster
        other.note = note
        other.read_at = now
        other.section = note.sections.get(self._state.name, _NO_SECTION)
        if self._is_fresh(now, other.section):
            self._linked_quorum.record_note(now, writer, note)
            if note.is_outside:
                self._state.voting.handle_resignation(now, (writer, note.run[0]), block)
            if any(self._state.is_standby_falling_behind(writer, beat) for beat in other.section.heartbeats):
                self._linked_quorum.end_grace(writer)  # without a standby in step, its group could not fail over
        if self._judge(now, other) is Standing.ISOLATED:
            return False
        if note.frames or other.section.has_frames:
            other.overheard_at = now
        is_asked = not other.section.hears_reader and self._state.leadership is not None
        other.asked_since = min(now, other.asked_since) if is_asked else inf
        return True

    def _take_frames(self, now: float, block: Block, run: _Run, blocks: tuple[Block, ...]) -> list[Body]:
        """Return the frames of a note that was just accepted, except for those that have come before (claim 129)."""
        other = self._others[block.writer]
        if not (other.section.has_frames and self._is_fresh(now, other.section)):
            return []
        other.relayed_at = now
        # A slot has no room for a second ledger.
        chosen = eviction.newest_chosen_ledger([block], self._state.ledger)
        bodies: list[Body] = [LedgerIs(chosen, block.bal)] if block.leads and chosen is not self._state.ledger else []
        for body in _note_sections.list_frames(other.section, blocks):
            number = _find_number(body)
            if not block.leads and (isinstance(body, Elected) or (isinstance(body, Write) and body.block.leads)):
                continue  # its writer has resigned since
            if number is None:
                bodies.append(body)
            elif (run, type(body), number) not in other.received:
                other.received.append((run, type(body), number))
                other.is_on_device = True
                bodies.append(body)
        is_outside = self._judge(now, other) is not Standing.FULL
        return [body for body in bodies if not is_outside or isinstance(body, (Heartbeat, Ask))]

    def _judge(self, now: float, other: _Correspondent) -> Standing:
        return self._linked_quorum.judge(now, other.name, other.note)

    def is_from_outside_leader(self, now: float, event: FrameReceived) -> bool:
        """Return whether a link has brought a probe or an announcement of a leader that is outside (claim 161)."""
        body = event.body
        if event.sender not in self._others or not isinstance(body, (Write, Elected)):
            return False
        if isinstance(body, Write):
            accepted = self._state.voting.blocks.get(event.sender)
            is_repeated = accepted is not None and accepted.bal == body.block.mbal
        else:
            is_repeated = body.ballot == self._state.following.ballot
        return is_repeated and self._judge(now, self._others[event.sender]) is not Standing.FULL

    def _is_fresh(self, now: float, section: NoteSection) -> bool:
        """Return whether the section answers a note that this run has written within the timeout.

        An echo from the future answers this run as it was before its virtual machine was reverted.
        """
        return section.echo_run == self._run and section.echo_at <= now < section.echo_at + self._state.timing.timeout_s

    def _is_recent(self, now: float, other: _Correspondent) -> bool:
        return now < other.read_at + self._state.timing.timeout_s

    @property
    def _own_timeout_s(self) -> float:
        """The timeout that the other nodes must share, or 0 if that does not matter."""
        return self._state.timing.timeout_s if self._state.ledger.timeouts is None else 0.0

    # ---- relaying

    def record_link_frame(self, now: float, event: FrameReceived) -> None:
        """Record a frame that has come on a network or a serial line."""
        other = self._others.get(event.sender)
        if other is None:
            return
        body = event.body
        other.is_on_device = False
        if number := _find_number(body):
            other.received.append(((event.boot_id, event.incarnation), type(body), number))
        if type(body) is Grant and body.sent_at <= now:
            other.linked_at = max(other.linked_at, body.sent_at)
            other.arrived_at = now
        elif type(body) is Heartbeat and self._state.leadership is not None:
            other.linked_at = now
            other.arrived_at = now
            if body.vote == ping_tie_breaker.NONE:
                other.unanswered_at = inf  # a node that distrusts its store answers no write
        elif type(body) is Blocks and body.request >= other.unanswered:
            other.unanswered_at = inf
        if self._state.peers.relayed_nodes:
            self._update_relayed_nodes(now)

    def update_relaying(self, now: float) -> None:
        """Begin or end the relay of frames to each node, once in each interval."""
        state = self._state
        users = {
            device: quorum_devices.list_correspondents(state.peers.peers, state.ledger, idle == device_polling.PULSE)
            for device, idle in state.voting.roll.idle.items()
        }
        devices = [device for device, nodes in users.items() if state.name in nodes]
        names = sorted({node for device in devices for node in users[device]} - {state.name})
        self._others = {name: self._others.get(name) or _Correspondent(name, now) for name in names}
        beat_s = state.timing.beat_s
        leader = state.leader
        awaited = state.voting.roll.write_targets() if names and leader == state.name else []
        for name, other in self._others.items():
            if name not in awaited:
                other.unanswered_at = inf
            other.is_linked = leader not in (None, name, state.name) or (
                now < min(other.linked_at + _LINKED_BEATS * beat_s, other.unanswered_at + _UNANSWERED_BEATS * beat_s)
            )
            if other.is_linked and not self._is_recent(now, other):
                other.asked_since = inf  # a device that has failed or was removed brings no note that ends the request
            oldest_at = now - _REPEAT_BEATS * beat_s
            other.outbox = {key: (at, body) for key, (at, body) in other.outbox.items() if at > oldest_at}
        # Without a leader, even a working link brings no grant or heartbeat.
        since = now - state.timing.timeout_s if leader else inf
        failing = [name for name, other in self._others.items() if other.arrived_at > since and not other.is_linked]
        self._linked_quorum.run_interval(now, names if self._is_any_link_late(now) else [], failing, beat_s)
        self._interval_at = now
        self._was_hurried = self._is_hurried(now)
        state.voting.note_devices = devices if self.is_in_use(now) and not self._linked_quorum.has_quorum(now) else ()
        self._update_relayed_nodes(now)

    def _is_any_link_late(self, now: float) -> bool:
        """Return whether a link is late, and a third node could be part of a linked quorum."""
        state = self._state
        if len(self._others) < 2:
            return False
        late_at = now - _LATE_BEATS * state.timing.beat_s
        return any(
            self._lacks_link(now, other) or (state.leader in (name, state.name) and other.arrived_at < late_at)
            for name, other in self._others.items()
        )

    def _is_relaying(self, now: float, other: _Correspondent) -> bool:
        if not self._lacks_link(now, other):
            return False
        standing = self._judge(now, other)
        return standing is Standing.FULL or (standing is Standing.OUTSIDE and self._state.leadership is not None)

    def _lacks_link(self, now: float, other: _Correspondent) -> bool:
        return not other.is_linked or (not other.section.hears_reader and self._is_recent(now, other))

    def _update_relayed_nodes(self, now: float) -> None:
        """Tell the planner which nodes have long been answering in notes but not on a link, and which are outside."""
        state = self._state
        nodes = frozenset(name for name in self._others if self._is_relayed(name))
        unlinked = nodes.union(name for name, other in self._others.items() if other.note and other.note.is_outside)
        outside = frozenset(name for name in unlinked if self._judge(now, self._others[name]) is not Standing.FULL)
        running = [other for other in self._others.values() if self._is_recent(now, other)]
        notes = {other.name: other.note for other in running if other.note and other.name in unlinked}
        denied = outside | self._linked_quorum.list_nearly_isolated(now, notes)
        peers = state.peers
        if (nodes, outside, denied) == (peers.relayed_nodes, peers.outside_nodes, peers.nodes_denied_long_lease):
            return
        peers.relayed_nodes = nodes
        peers.outside_nodes = outside
        peers.nodes_denied_long_lease = denied
        if state.leadership is not None:
            state.leadership.dirty = True

    def _is_relayed(self, name: str) -> bool:
        other = self._others[name]
        leader = self._state.leader
        overheard_at = other.overheard_at
        if leader != name and leader in self._others and self._is_relayed(leader):
            overheard_at = other.read_at  # a follower that has a link to the leader puts no frames into its notes
        if overheard_at == -inf:
            return False
        links = self._state.peers.last_heard_by_link(name)
        heard_at = max([other.since, *(at for link, at in links.items() if not link.startswith(DISK_LINK_PREFIX))])
        timeout_s = self._state.timing.timeout_s
        # Two followers only greet each other, which takes less than a timeout.
        is_unheard = overheard_at > heard_at + timeout_s
        return is_unheard or other.relayed_at > min(heard_at, other.asked_since) + _RELAYED_FRACTION * timeout_s

    # ---- writing

    def _is_hurried(self, now: float) -> bool:
        """Return whether an authority, a lease or an election depends on the notes of a running node (claim 126)."""
        state = self._state
        return any(
            now < other.read_at + _RUNNING_BEATS * state.timing.beat_s
            and self._is_relaying(now, other)
            and (other.is_on_device or state.leader in (name, state.name))
            for name, other in self._others.items()
        )

    def find_next_write_at(self, now: float) -> float:
        """Return when this node must write its next note, if that cannot wait for the next interval.

        Only a read hastens a write, so that none queues up behind a slow device.
        """
        if now != self._exchanged_at or not self._is_hurried(now):
            return inf
        beat_s = self._state.timing.beat_s
        soonest_at = now + _ANSWER_BEATS * beat_s
        return max(soonest_at, self._interval_at + _HURRIED_BEATS * beat_s) if self._was_hurried else soonest_at

    def attach_notes(self, now: float, effects: list[Effect]) -> None:
        """Add this node's note, with the frames among these effects, to each write to a quorum device among them.

        There is a note even while the links work, so that each node can echo a recent one as soon as they fail.
        """
        if not self._others:
            return
        for effect in effects:
            if isinstance(effect, Send) and effect.to in self._others:
                self._record_sent(now, self._others[effect.to], effect.body)
        for index, effect in enumerate(effects):
            if isinstance(effect, WriteDisk) and effect.block is not None:
                effects[index] = replace(effect, block=replace(effect.block, note=self._build_note(now, effect.device)))

    def _record_sent(self, now: float, other: _Correspondent, body: Body) -> None:
        if isinstance(body, Write) and other.unanswered_at == inf:
            other.unanswered_at = now
            other.unanswered = body.request
        # An announcement is renewed for each note, and blocks that answer no write must not displace a vote.
        if not isinstance(body, (Elected, LedgerIs)) and _find_number(body) != 0:
            other.outbox[type(body), body.ask if isinstance(body, (Ask, Told)) else ""] = (now, body)

    def _build_note(self, now: float, device: str) -> DiskNote:
        contacts = {
            subnet: {address: contact.aged(now - self._listed_at) for address, contact in by_address.items()}
            for subnet, by_address in self._contacts.items()
            if self.needs_contacts(now)
        }
        sections = {name: self._build_section(now, device, other) for name, other in self._others.items()}
        return DiskNote(
            run=self._run,
            written_at=now,
            echo_run=None,
            echo_at=0.0,
            is_asking=self._is_asking,
            is_relaying=False,
            hears_reader=True,
            contacts={
                subnet: {address: contact[:4] for address, contact in by_address.items()}
                for subnet, by_address in contacts.items()
            },
            changes={
                subnet: {address: keep_newest(contact.changes_s, _MAX_GAPS) for address, contact in by_address.items()}
                for subnet, by_address in contacts.items()
            },
            timeout_s=self._own_timeout_s,
            sections=sections,
            side=self._linked_quorum.list_side(now),
            has_quorum=self._linked_quorum.has_quorum(now),
            is_outside=bool(self._linked_quorum.list_other_side(now)),
            has_network=self._linked_quorum.has_network(now),
        )

    def _build_section(self, now: float, device: str, other: _Correspondent) -> NoteSection:
        state = self._state
        answered = other.note
        section = NoteSection(hears_reader=other.is_linked)
        if answered is not None:
            section = NoteSection(answered.run, answered.written_at, other.is_linked)
        if not self._is_relaying(now, other):
            return section
        frames = [body for _, body in other.outbox.values()]
        if state.leadership is not None:
            frames.append(Elected(state.leadership.ballot, state.ledger.version))
        view = state.voting.disks.by_name.get(device)
        if view is None or state.voting.roll.idle.get(device) != device_polling.PULSE:
            # Only the client of a disk leaves out what does not fit.
            return _note_sections.fill_section(section, frames, lambda block: True)
        stored = view.last_blocks.values()
        return _note_sections.fill_section(
            section, frames, lambda block: bool(_note_sections.find_ledger(block, stored))
        )


def _read_contacts(note: DiskNote, subnet: str, age_s: float) -> Contacts:
    changes = note.changes.get(subnet, {})
    return {
        address: Contact(last_s, first_s, is_router, silent_after_s + age_s, changes.get(address, ())).aged(age_s)
        for address, (last_s, first_s, is_router, silent_after_s) in note.contacts.get(subnet, {}).items()
    }
