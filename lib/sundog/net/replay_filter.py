"""Replay protection for authenticated frames. Pure: the caller passes the time.

A run is the lifetime of one daemon process. It is identified by boot ID, incarnation and a random session. A body is
delivered only if its frame echoes this node's session, so a frame that was recorded before this daemon started cannot
be replayed. Within a run, each sequence number is accepted once per link.

Two hosts that use the same node name appear as two concurrent runs. The frames of both are delivered, so that the core
can refuse one of them.
"""

from dataclasses import dataclass, field
from typing import Any

from sundog.net.codec import FrameError
from sundog.net.fragments import FRAGMENT_MARK, Reassembler
from sundog.net.frame import Frame

WINDOW = 4096
_WINDOW_MASK = (1 << WINDOW) - 1
_RUN_EXPIRY_S = 5.0
_MAX_RUNS = 4

FIRST = "first"
NEW = "new"
DUPLICATE = "again"
GREET = "greet"


@dataclass
class PeerRun:
    """One run of a peer's daemon, and the sequence numbers received from it."""

    boot_id: str
    incarnation: int
    session: bytes
    heard_at: float
    sources: dict[str, Any] = field(default_factory=dict)  # link -> source address
    highest_seq: int = 0
    #: For each link, a bitmap of the sequence numbers that have arrived on it. Bit N stands for `highest_seq` - N.
    seen: dict[str, int] = field(default_factory=dict)
    parts: Reassembler = field(default_factory=Reassembler)

    def record_sequence(self, seq: int, link: str) -> bool:
        """Record a sequence number, and return whether it is new on all links.

        Raises FrameError if it has already arrived on this link, or is older than the window.
        """
        if seq > self.highest_seq:
            advance = min(seq - self.highest_seq, WINDOW)
            # A link that has carried nothing within the window is forgotten, because every node may once be one.
            self.seen = {name: kept for name, bits in self.seen.items() if (kept := bits << advance & _WINDOW_MASK)}
            self.seen[link] = self.seen.get(link, 0) | 1
            self.highest_seq = seq
            return True
        age = self.highest_seq - seq
        on_link = self.seen.get(link, 0)
        if age >= WINDOW or on_link >> age & 1:
            raise FrameError("stale", f"sequence {seq} was already received")
        bit = 1 << age
        is_new = not any(bits & bit for bits in self.seen.values())
        self.seen[link] = on_link | bit
        return is_new


class ReplayFilter:
    """The known runs of each peer, by node name."""

    def __init__(self, session: bytes) -> None:
        self.session = session
        self.runs: dict[str, list[PeerRun]] = {}

    def admit(self, now: float, link: str, source: Any, frame: Frame) -> str:
        """Decide what to do with an authenticated frame, and return one of these:
        * `NEW`: deliver the body.
        * `FIRST`: deliver the body and reply with a hello, because the sender may not know this node's session yet.
        * `DUPLICATE`: the body has already arrived on another link.
        * `GREET`: reply with a hello and deliver nothing.

        `source` is None for a frame that has come indirectly, because the address of a forwarder identifies no run.

        Raises FrameError("stale") for a replay, and for a run that a later run of the same boot has replaced.
        """
        runs = self.runs.setdefault(frame.sender, [])
        for run in runs:
            if run.boot_id == frame.boot_id and run.incarnation > frame.incarnation:
                raise FrameError(
                    "stale",
                    f"{frame.sender}: incarnation {frame.incarnation} has been replaced",
                )
        if frame.echo != self.session:
            return GREET
        run = self._find_or_add_run(now, frame)
        unknown = not run.seen
        first = run.record_sequence(frame.seq, link)
        run.heard_at = now
        if source is not None:
            run.sources[link] = source
        if len(runs) > 1:
            self._drop_replaced_runs(now, frame.sender, run)
        if unknown:
            return FIRST
        return NEW if first else DUPLICATE

    def reassemble(self, frame: Frame) -> Frame:
        """Reassemble a frame that was admitted as FIRST or NEW. Raises FrameError.

        A frame that is not a fragment is returned unchanged. A fragment is returned with the complete body, or with an
        empty body while other fragments are missing.
        """
        if not frame.packed.startswith(FRAGMENT_MARK):
            return frame
        run = next(run for run in self.runs[frame.sender] if run.session == frame.session)
        return frame._replace(packed=run.parts.join(frame.seq, frame.packed))

    def _find_or_add_run(self, now: float, frame: Frame) -> PeerRun:
        runs = self.runs[frame.sender]
        for run in runs:
            if run.session == frame.session and run.boot_id == frame.boot_id and run.incarnation == frame.incarnation:
                return run
        run = PeerRun(frame.boot_id, frame.incarnation, frame.session, now)
        runs.append(run)
        return run

    def _drop_replaced_runs(self, now: float, sender: str, newest: PeerRun) -> None:
        """Drop the runs that have the same boot ID or source address as `newest`, or have long been silent."""

        def stays(run: PeerRun) -> bool:
            moved = any(newest.sources.get(link) == address for link, address in run.sources.items())
            return run is newest or not (moved or run.boot_id == newest.boot_id or now - run.heard_at > _RUN_EXPIRY_S)

        self.runs[sender] = [run for run in self.runs[sender] if stays(run)][-_MAX_RUNS:]

    def live_runs(self, name: str, boot_id: str | None = None) -> list[PeerRun]:
        """Return the live runs of node `name`; with `boot_id`, only those of that boot."""
        return [run for run in self.runs.get(name, ()) if boot_id is None or run.boot_id == boot_id]
