"""Lets the nodes of a pair talk through their quorum devices, so that a network fault costs neither its lease.

Each node adds a note to the blocks that it writes. As soon as the exchange of heartbeats and grants fails on the links,
the notes also carry the frames between the leader and its member. Both remain members, and the usual rules decide on
each group. Votes are never relayed (claims 114 to 120 of docs/developer/timing.md).

A node that misses its neighbours also asks in its note for the other's contacts, which member/reachability.py judges
like any others.
"""

from dataclasses import replace
from math import inf
from typing import Iterable, Mapping, Optional, TypeVar

from sundog.core.ledger._features import Feature, supports
from sundog.core.member import eviction
from sundog.core.member._gaps import keep_newest
from sundog.core.member.reachability import Contact, Contacts, find_missed_neighbours
from sundog.core.messages.effects import Effect, Send, WriteDisk
from sundog.core.messages.events import ContactsListed, FrameReceived
from sundog.core.messages.frames import Ask, Block, Body, DiskNote, Elected, Grant, Heartbeat, LedgerIs, Refused, Told
from sundog.core.node_state import NodeState
from sundog.core.vote.quorum_devices import find_partner

DISK_LINK_PREFIX = "disk:"  # traffic through a quorum disk is recorded on the link with this prefix
#: A frame stays in the notes for this many intervals, because a note may be overwritten before it is read.
_REPEAT_BEATS = 2.5
#: The links have failed if they have carried no heartbeat, or no grant for one, of the last so many intervals.
_LINKED_BEATS = 2.5
#: A member counts as relayed after this fraction of the timeout, so that a short fault changes no ledger.
_RELAYED_FRACTION = 0.5
#: An owner with less than this fraction of the timeout left of its lease exchanges notes at a faster pace.
_HURRY_FRACTION = 0.5
_HURRIED_BEATS = 0.25
#: The leader answers a note after this many intervals.
_ANSWER_BEATS = 0.01
#: The other node counts as running for this many intervals after a new note of it was read.
_RUNNING_BEATS = 1.5
#: A note has at most this many gaps of each contact, so that it fits its slot.
_MAX_GAPS = 8

Kind = TypeVar("Kind")


class DiskRelay:
    """Writes this node's notes, and reads those of the other node."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self._run = (state.boot.boot_id, state.boot.incarnation)
        self._contacts: Mapping[str, Contacts] = {}  # by subnet
        self._listed_at = -inf
        self._is_asking = False
        self._is_relaying = False
        self._outbox: dict[tuple[type, str], tuple[float, Body]] = {}  # the newest frame of each kind or request
        self._last_notes: dict[str, DiskNote] = {}  # by disk
        self._peer_note: Optional[DiskNote] = None
        self._read_at = -inf  # when `_peer_note` was first read
        self._partner: Optional[str] = None
        self._partner_at = -inf  # since when it has been the partner
        self._linked_at = -inf  # when a link last brought the leader a heartbeat, or took a member's that was granted
        self._is_linked = False
        self._asked_since = inf  # since when the member has told this leader that the links bring it no grants
        self._relayed_at = -inf  # when frames last came in a note

    # ---- contacts

    def record_contacts(self, now: float, event: ContactsListed) -> None:
        self._contacts = {
            subnet: {address: Contact(*row) for address, row in rows.items()} for subnet, rows in event.contacts.items()
        }
        self._listed_at = now
        self._is_asking = any(map(find_missed_neighbours, self._contacts.values()))

    def is_in_use(self, now: float) -> bool:
        """Return whether either node needs the other's notes."""
        note = self._recent_note(now)
        return self._is_asking or self._is_relaying or (note is not None and (note.is_asking or note.is_relaying))

    def needs_contacts(self, now: float) -> bool:
        note = self._recent_note(now)
        return self._is_asking or (note is not None and note.is_asking)

    def list_peer_contacts(self, now: float, subnet: str) -> dict[str, Contacts]:
        """Return the other node's contacts under its name, if they are fresh. Time in transit is no silence."""
        note = self._peer_note
        if note is None or not note.contacts or not self._is_fresh(now, note):
            return {}
        age_s = now - note.echo_at
        changes = note.changes.get(subnet, {})
        contacts = {
            address: Contact(last_s, first_s, is_router, silent_after_s + age_s, changes.get(address, ())).aged(age_s)
            for address, (last_s, first_s, is_router, silent_after_s) in note.contacts.get(subnet, {}).items()
        }
        return {} if self._partner is None else {self._partner: contacts}

    # ---- reading

    def read_notes(self, now: float, disk: str, blocks: Iterable[Block]) -> list[FrameReceived]:
        """Return the frames in a new note of the other node."""
        block = next((one for one in blocks if one.note is not None and one.writer == self._partner), None)
        if block is None or block.note is None or block.note == self._last_notes.get(disk):
            return []
        note = self._last_notes[disk] = block.note
        if note.timeout_s and self._own_timeout_s not in (0.0, note.timeout_s):
            return []  # the links drop the frames of such a node too
        if self._peer_note is not None and self._peer_note.run != note.run:
            self._outbox.clear()
            self._asked_since = inf
        elif self._peer_note is not None and note.written_at <= self._peer_note.written_at:
            return []  # another device was faster
        self._peer_note = note
        self._read_at = now
        is_asked = not note.hears_reader and self._state.leadership is not None
        self._asked_since = min(now, self._asked_since) if is_asked else inf
        self._is_relaying |= not note.hears_reader
        if not (note.is_relaying and self._is_fresh(now, note)):
            return []
        self._relayed_at = now
        # An earlier version repeats its announcement after it has resigned.
        bodies = [body for body in note.frames if block.leads or not isinstance(body, Elected)]
        # A slot has no room for a second ledger.
        chosen = eviction.newest_chosen_ledger([block], self._state.ledger)
        if block.leads and chosen is not self._state.ledger:
            bodies.insert(0, LedgerIs(chosen, block.bal))
        return [FrameReceived(DISK_LINK_PREFIX + disk, block.writer, *note.run, body) for body in bodies]

    def _is_fresh(self, now: float, note: DiskNote) -> bool:
        """Return whether the note answers one that this run has written within the timeout.

        An echo from the future answers this run as it was before its virtual machine was reverted.
        """
        return note.echo_run == self._run and note.echo_at <= now < note.echo_at + self._state.timing.timeout_s

    def _recent_note(self, now: float) -> Optional[DiskNote]:
        return self._peer_note if now < self._read_at + self._state.timing.timeout_s else None

    @property
    def _own_timeout_s(self) -> float:
        """The timeout that the other node must share, or 0 if that does not matter or cannot be told."""
        ledger = self._state.ledger
        is_needed = ledger.timeouts is None and supports(ledger.format, Feature.NOTE_TIMEOUTS)
        return self._state.timing.timeout_s if is_needed else 0.0

    # ---- relaying

    def record_link_frame(self, now: float, event: FrameReceived) -> None:
        """Record a frame that has come on a network or a serial line."""
        if event.sender != self._partner:
            return
        body = event.body
        if type(body) is Grant and body.sent_at <= now:
            self._linked_at = max(self._linked_at, body.sent_at)
        elif type(body) is Heartbeat and self._state.leadership is not None:
            self._linked_at = now
        if self._state.peers.relayed_node is not None:
            self._update_relayed_node()

    def update_relaying(self, now: float, not_ready: Iterable[str] = ()) -> None:
        """Begin or end the relay of frames, once in each interval. `not_ready` has no effect."""
        state = self._state
        partner = find_partner(state.name, state.peers.peers, state.ledger)
        if partner != self._partner:
            self._partner, self._partner_at = partner, now
            self._peer_note = None
            self._outbox.clear()
        note = self._recent_note(now)
        self._is_linked = now < self._linked_at + _LINKED_BEATS * state.timing.beat_s
        self._is_relaying = partner is not None and not (self._is_linked and (note is None or note.hears_reader))
        state.voting.has_note = partner is not None and self.is_in_use(now)
        self._update_relayed_node()

    def _update_relayed_node(self) -> None:
        """Tell the planner whether the partner has long been answering in notes, but not on the links."""
        state = self._state
        links = state.peers.last_heard_by_link(self._partner or "")
        heard_at = max([self._partner_at, *(at for link, at in links.items() if not link.startswith(DISK_LINK_PREFIX))])
        is_relayed = self._relayed_at > min(heard_at, self._asked_since) + _RELAYED_FRACTION * state.timing.timeout_s
        node = self._partner if is_relayed else None
        if node != state.peers.relayed_node and state.leadership is not None:
            state.leadership.dirty = True
        state.peers.relayed_node = node

    # ---- writing

    def find_next_write_at(self, now: float, effects: Iterable[Effect]) -> float:
        """Return when this node must write its next note, if that cannot wait for the next interval (claim 122)."""
        state = self._state
        if not self._is_relaying or now >= self._read_at + _RUNNING_BEATS * state.timing.beat_s:
            return inf
        if state.leadership is not None:
            # A heartbeat needs a probe with a later send time, and its grant needs another note.
            has_granted = any(isinstance(one, Send) and isinstance(one.body, Grant) for one in effects)
            return now + _ANSWER_BEATS * state.timing.beat_s if has_granted or self._relayed_at == now else inf
        is_short = not state.following.has_lease(now + _HURRY_FRACTION * state.timing.timeout_s)
        return now + _HURRIED_BEATS * state.timing.beat_s if is_short and state.agent.active else inf

    def attach_notes(self, now: float, effects: list[Effect]) -> None:
        """Add this node's note, with the frames among these effects, to each write to a quorum device among them.

        There is a note even while the links work, so that each node can echo a recent one as soon as they fail.
        """
        if self._partner is None:
            return
        if self._outbox:
            oldest_at = now - _REPEAT_BEATS * self._state.timing.beat_s
            self._outbox = {key: (at, body) for key, (at, body) in self._outbox.items() if at > oldest_at}
        for effect in effects if self._is_relaying else ():
            if isinstance(effect, Send) and effect.to == self._partner:
                body = effect.body
                self._outbox[type(body), body.ask if isinstance(body, (Ask, Told)) else ""] = (now, body)
        for index, effect in enumerate(effects):
            if isinstance(effect, WriteDisk) and effect.block is not None:
                effects[index] = replace(effect, block=replace(effect.block, note=self._build_note(now)))

    def _build_note(self, now: float) -> DiskNote:
        answered = self._peer_note
        leadership = self._state.leadership if self._is_relaying else None
        contacts = {
            subnet: {address: contact.aged(now - self._listed_at) for address, contact in by_address.items()}
            for subnet, by_address in self._contacts.items()
            if self.needs_contacts(now)
        }
        return DiskNote(
            run=self._run,
            written_at=now,
            echo_run=None if answered is None else answered.run,
            echo_at=0.0 if answered is None else answered.written_at,
            is_asking=self._is_asking,
            is_relaying=self._is_relaying,
            hears_reader=self._is_linked,
            contacts={
                subnet: {address: contact[:4] for address, contact in by_address.items()}
                for subnet, by_address in contacts.items()
            },
            changes={
                subnet: {address: keep_newest(one.changes_s, _MAX_GAPS) for address, one in by_address.items()}
                for subnet, by_address in contacts.items()
                if supports(self._state.ledger.format, Feature.NETWORK_GAPS)
            },
            elections=() if leadership is None else (Elected(leadership.ballot, self._state.ledger.version),),
            grants=self._list_frames(Grant),
            refusals=self._list_frames(Refused),
            heartbeats=self._list_frames(Heartbeat),
            requests=self._list_frames(Ask),
            replies=self._list_frames(Told),
            timeout_s=self._own_timeout_s,
        )

    def _list_frames(self, kind: type[Kind]) -> tuple[Kind, ...]:
        return tuple(body for _, body in self._outbox.values() if isinstance(body, kind))
