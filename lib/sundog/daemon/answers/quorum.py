"""What `sundog quorum status` is told: who votes, who answers, which change is under way; plain values for JSON."""

import time
from typing import Optional

from sundog.config.model import DiskHolder, WitnessHolder, ZooKeeperHolder
from sundog.config.witness import DIRECTORY
from sundog.control.replies.quorum import ForcedQuorumStatus, QuorumStatus, VoterStatus
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import QueryQuorum
from sundog.core.vote import voters
from sundog.daemon.coordinator import Coordinator
from sundog.errors import NotPermitted

_OLDER = "never votes again: what it kept is older than what it acknowledged"


async def quorum(daemon: Coordinator) -> QuorumStatus:
    """The vote holders, by the ledger as this node knows it and by the answers that the leader has. Ages in seconds.

    Without a leader nobody knows who answers: `answered_s` is null for all.
    """
    node = daemon.node
    ledger = daemon.node.ledger
    leader = node.leader
    waits = ""
    heard: dict[str, tuple[float, str]] = {}
    if leader is not None:
        try:
            found = await daemon.request(QueryQuorum())
            waits = found["waits"]
            heard = found["holders"]
        except NotPermitted:
            leader = None
    else:
        waits = missed(daemon)
    names = sorted({*ledger.voters, *ledger.next_voters, *voters.wanted(daemon.cluster)})
    sets = [one for one in (ledger.voters, ledger.next_voters) if one]
    return {
        "leader": leader,
        "version": ledger.version,
        "config_digest": ledger.config_digest,
        "format": ledger.format,
        "majority": [voters.majority(one) for one in sets],
        "changing": bool(ledger.next_voters),
        "waits": waits,
        "holders": {name: _holder(daemon, name, heard.get(name), leader) for name in names},
        "forced": _forced(ledger),
        "this_node": {"life": node.voting.life, "votes": node.voting.roll.votes, "distrust": node.voting.roll.distrust},
    }


def _forced(ledger: Ledger) -> Optional[ForcedQuorumStatus]:
    """The last forced quorum, and the lost nodes that have not joined since."""
    forced = ledger.forced
    if forced is None:
        return None
    return {
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(forced.at)),
        "by": forced.by,
        "survivors": sorted(forced.survivors),
        "absent": list(forced.written_off),
    }


def missed(daemon: Coordinator) -> str:
    """What a cluster without a leader waits for. Empty: for no host.

    A new one waits for all: one that remembers another one might be the one that is missing.
    """
    if daemon.node.leader is not None:
        return ""
    if daemon.settlement.outside:
        return daemon.settlement.outside
    if daemon.node.ledger.version:
        return _outvoted(daemon)
    answered = {daemon.name, voters.ARBITER, *daemon.node.voting.memories.lives}
    silent = [name for name in voters.wanted(daemon.cluster) if name not in answered]
    waits = "a new cluster begins when every vote holder has answered"
    if not silent:
        return waits
    return f"{waits}; not heard yet: {', '.join(silent)}: bring it up, or take it out of cluster.yaml on every node"


def _outvoted(daemon: Coordinator) -> str:
    votes = daemon.node.ledger.voters
    since = daemon.loop.time() - daemon.cluster.timing.timeout_s
    silent = [
        name
        for name in votes
        if name in daemon.cluster.nodes
        and name != daemon.name
        and max(daemon.node.heard(name).values(), default=float("-inf")) < since
    ]
    if not silent:
        return ""
    return (
        f"nobody leads: {voters.majority(votes)} of {len(votes)} votes must agree, and nothing is heard of "
        f"{', '.join(silent)}"
    )


def _holder(daemon: Coordinator, name: str, heard: Optional[tuple[float, str]], leader: Optional[str]) -> VoterStatus:
    ledger = daemon.node.ledger
    named = ledger.next_voters.get(name, ledger.voters.get(name, ""))
    seen = daemon.node.voting.memories.lives.get(name, "")
    if heard is not None and heard[1]:
        seen = heard[1]
    elif name == daemon.name:
        seen = daemon.node.voting.life
    elif leader not in (None, daemon.name) and seen not in (named, ledger.distrusted.get(name)):
        seen = ""  # a follower remembers the lives of its last election, which may be over
    answers, state = _state(daemon, name, named, seen, heard, leader, ledger)
    return {
        "kind": _kind(daemon, name),
        "life": named,
        "seen_life": seen,
        "votes": name in ledger.voters,
        "wanted": name in voters.wanted(daemon.cluster),
        "answered_s": None if heard is None else round(heard[0], 3),
        "answers": answers,
        "state": state,
    }


def _kind(daemon: Coordinator, name: str) -> str:
    """node, ping, disk, witness or zookeeper; unknown: the ledger names it, and no configuration of this node did."""
    if name == voters.ARBITER:
        return "ping"
    if name in daemon.cluster.nodes:
        return "node"
    holder = daemon.disks.racks.known.get(name)
    return "unknown" if holder is None else holder.kind


def _remedy(daemon: Coordinator, name: str) -> str:
    """What gives a holder whose files are older than what it acknowledged a new life."""
    holder = daemon.disks.racks.known.get(name)
    cluster = daemon.cluster.name
    if isinstance(holder, DiskHolder):
        return f"sundog quorum init-disk {holder.on(daemon.name)} --force sundog"
    if isinstance(holder, WitnessHolder):
        return (
            f"stop the witness at {holder.address}, remove {cluster} from its directory ({DIRECTORY}/{cluster} by "
            "default) and start it again"
        )
    if isinstance(holder, ZooKeeperHolder):
        return f"remove {holder.path} from the ensemble, and run 'sundog quorum force'"
    return (
        "remove /var/sundog/ledger there and restart its coordinator. "
        "After 'sundog node replace', only join and start the new installation"
    )


def _arbiter(daemon: Coordinator) -> tuple[bool, str]:
    """The arbiter's vote is given on each node by itself: this says how it stands on this one."""
    if not daemon.pinger.state().get("reached"):
        return False, f"too few targets answer here: {daemon.pinger.line()}"
    other = daemon.node.voting.arbiter.other
    if not daemon.node.voting.alone.is_current:
        return False, (
            f"stands by until {other} has answered: timing.timeout was changed, and {other} might not know of it"
        )
    if daemon.node.voting.arbiter.absent:
        return True, f"votes in place of {other}"
    return True, f"stands by: {daemon.pinger.line()}"


def _state(
    daemon: Coordinator,
    name: str,
    named: str,
    seen: str,
    heard: Optional[tuple[float, str]],
    leader: Optional[str],
    ledger: Ledger,
) -> tuple[bool, str]:
    """Return whether the voter answers with a vote that counts, and its state in words."""
    if seen and ledger.distrusted.get(name) == seen or name == daemon.name and daemon.node.voting.roll.distrust:
        return False, f"{_OLDER}; {_remedy(daemon, name)}"
    if seen and named and seen != named:
        return False, f"has another life ({seen}): it votes when the others have taken it in"
    if name == voters.ARBITER:
        return _arbiter(daemon)
    if name not in ledger.voters and name not in ledger.next_voters:
        return False, "is to be taken in"
    if leader is None:
        return False, "unknown: nobody leads"
    if named == voters.NOBODY or heard is None:
        return False, "has not answered yet"
    answers = heard[0] <= daemon.cluster.timing.timeout_s
    state = "answers" if answers else "silent"
    return answers, state if name in voters.wanted(daemon.cluster) else f"{state}; is to be removed"
