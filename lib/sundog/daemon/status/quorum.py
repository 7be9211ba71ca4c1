"""Builds the reply for `sundog quorum status`: the voters, their states, and any change of voters in progress."""

import math
import time
from typing import Protocol

from sundog._cautions import after_drain, costing_a_vote
from sundog.config.model import DiskHolder, WitnessHolder, ZooKeeperHolder
from sundog.config.witness_config import DIRECTORY
from sundog.control.replies.quorum import ForcedQuorumStatus, QuorumStatus, VoterStatus
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import QueryQuorum
from sundog.core.vote import site_votes, voters
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.errors import NotPermitted
from sundog.health.redundancy import describe_relay
from sundog.messages import join, msg
from sundog.text import clean

_OUTDATED_STORE = msg("cannot vote: its stored data is older than the data that it acknowledged")
#: A node without a leader reads each device in every heartbeat interval. A device is silent after this fraction of the
#: timeout, so that it is named by the time the lease ends.
_DEVICE_SILENT_FRACTION = 0.5
_DEVICE_NAMES = {"disk": msg("disk {name}"), "witness": msg("witness {name}"), "ping": msg("the ping targets")}


class QuorumContext(Coordinator, Protocol):
    pinger: Pinger
    quorum_devices: QuorumDevices
    rollout: ConfigRollout

    def find_device_refusal(self, device: str) -> str: ...


async def build_quorum_status(daemon: QuorumContext) -> QuorumStatus:
    """Return the voters in this node's ledger, with the leader's view of their responses. Ages are in seconds.

    Without a leader, the voters are judged by this node's own contact with them, and `answered_s` is null for each.
    """
    node = daemon.node
    ledger = daemon.node.ledger
    leader = node.leader
    waits = ""
    heard: dict[str, tuple[float, str]] = {}
    if leader is not None:
        try:
            reply = await daemon.request(QueryQuorum())
            waits = reply["waits"]
            heard = reply["holders"]
        except NotPermitted:
            leader = None
    else:
        waits = explain_no_leader(daemon)
    names = sorted({*ledger.voter_names, *site_votes.wanted_names(daemon.cluster, ledger)})
    voter_sets = [voter_set for voter_set in (ledger.voters, ledger.next_voters) if voter_set]
    return {
        "leader": leader,
        "version": ledger.version,
        "config_digest": ledger.config_digest,
        "config_version": ledger.config_version,
        "local_digest": daemon.cluster.digest,
        "format": ledger.format,
        "majority": [voters.majority(voter_set) for voter_set in voter_sets],
        "changing": bool(ledger.next_voters),
        "electing": leader is None and _can_elect_leader(daemon),
        "waits": waits,
        "holders": {name: _voter_status(daemon, name, heard.get(name), leader) for name in names},
        "forced": _forced_quorum_status(ledger),
        "vote_site": ledger.vote_site or None,
        "this_node": {
            "life": node.voting.store_id,
            "votes": node.voting.roll.has_vote,
            "distrust": node.voting.roll.distrust,
        },
    }


def _forced_quorum_status(ledger: Ledger) -> ForcedQuorumStatus | None:
    """Return the last forced quorum, with the lost nodes that have not joined since."""
    forced = ledger.forced
    if forced is None:
        return None
    return {
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(forced.at)),
        "by": forced.by,
        "survivors": sorted(forced.survivors),
        "absent": list(forced.written_off),
    }


def explain_no_leader(daemon: QuorumContext) -> str:
    """Explain what a cluster without a leader is waiting for. Return "" if it waits for no host.

    A new cluster waits for all voters, because a missing voter might be the one that remembers an earlier cluster.
    """
    if daemon.node.leader is not None:
        return ""
    if daemon.rollout.exclusion_reason:
        return daemon.rollout.exclusion_reason
    if awaited := daemon.node.gate.list_awaited_nodes():
        return msg(
            "the ledger is from before Sundog 0.7.0, so {node} waits until it hears that version or a later one from "
            "{nodes}; start or upgrade each one, or see 'sundog quorum force --help' if one is lost",
            node=daemon.name,
            nodes=", ".join(awaited),
        )
    if others := daemon.node.list_other_side(daemon.loop.time()):
        return msg(
            "{node} has no heartbeat link to {nodes}, which continue without it",
            node=daemon.name,
            nodes=", ".join(others),
        )
    if daemon.node.ledger.version:
        return explain_missing_votes(daemon)
    answered = {daemon.name, voters.ARBITER, *daemon.node.voting.store_ids.by_voter}
    silent = [name for name in voters.configured_names(daemon.cluster) if name not in answered]
    reason = msg("a new cluster starts when all voters have responded")
    if not silent:
        return reason
    return msg(
        "{reason}; no response yet from {silent}; bring each one up, or remove it from cluster.yaml on every node",
        reason=reason,
        silent=", ".join(silent),
    )


def explain_election(daemon: QuorumContext) -> str:
    """Explain why there is no leader although no voting node is silent."""
    if daemon.node.ledger.written_off:
        return msg("quorum was forced, and the surviving nodes have not elected a leader yet")
    return msg("no voting node is silent, but no election has won a majority; see 'sundog quorum status'")


def _is_heard(daemon: QuorumContext, voter: str, within_s: float = math.inf) -> bool:
    """Return whether the voter is this node, or has recently sent it a heartbeat or answered its request."""
    now = daemon.loop.time()
    timeout_s = daemon.cluster.timing.timeout_s
    if voter == voters.ARBITER:
        return bool(daemon.pinger.state().get("reached"))
    device = daemon.node.voting.disks.by_name.get(voter)
    if device is not None:
        return device.read_at is not None and now - device.read_at <= min(within_s, _DEVICE_SILENT_FRACTION * timeout_s)
    return voter == daemon.name or any(
        now - at <= min(within_s, timeout_s) for at in daemon.node.last_heard_by_link(voter).values()
    )


def _has_valid_store(daemon: QuorumContext, voter: str) -> bool:
    """Return False if the voter is known to have lost the data that it has stored."""
    voting = daemon.node.voting
    ledger = daemon.node.ledger
    if voter == daemon.name and voting.roll.distrust:
        return False
    seen = voting.store_id if voter == daemon.name else voting.store_ids.by_voter.get(voter)
    return not seen or (seen != ledger.distrusted.get(voter) and voters.is_valid_store(ledger.voters[voter], seen))


def list_missing_votes(daemon: QuorumContext, within_s: float = math.inf) -> list[str]:
    """Return the voters whose votes a node without a leader cannot get. `within_s` shortens the patience."""
    if daemon.node.leader is not None or daemon.rollout.exclusion_reason:
        return []
    return [
        name
        for name in daemon.node.ledger.voters
        if not (_is_heard(daemon, name, within_s) and _has_valid_store(daemon, name))
    ]


def _can_elect_leader(daemon: QuorumContext) -> bool:
    """Return whether a majority of the voters answers, and during a change also a majority of the new voters."""
    ledger = daemon.node.ledger
    if not ledger.voters or daemon.rollout.exclusion_reason or daemon.node.list_other_side(daemon.loop.time()):
        return False
    if daemon.node.gate.is_closed:
        return False
    missing = set(list_missing_votes(daemon))
    missing.update(name for name in ledger.next_voters if name not in ledger.voters and not _is_heard(daemon, name))
    voter_sets = filter(None, (ledger.voters, ledger.next_voters))
    return all(len(voter_set.keys() - missing) >= voters.majority(voter_set) for voter_set in voter_sets)


def explain_missing_votes(daemon: QuorumContext, within_s: float = math.inf) -> str:
    votes = daemon.node.ledger.voters
    missing = list_missing_votes(daemon, within_s)
    invalid = [name for name in missing if _is_heard(daemon, name, within_s)]
    nodes = [name for name in missing if name in daemon.cluster.nodes and name not in invalid]
    devices = [name for name in missing if name not in nodes and name not in invalid]
    if not missing or (not nodes and len(votes) - len(missing) >= voters.majority(votes)):
        return ""
    reasons = []
    if nodes:
        reasons.append(msg("there is no heartbeat from {nodes}", nodes=", ".join(nodes)))
    if devices:
        names = (_DEVICE_NAMES.get(_voter_kind(daemon, name), "{name}").format(name=name) for name in devices)
        reasons.append(msg("there is no answer from {devices}", devices=join(", ", names)))
    if invalid:
        reasons.append(msg("the vote of {voters} does not count", voters=", ".join(invalid)))
    return msg(
        "a leader needs {majority} of {count} votes, but {reasons}",
        majority=voters.majority(votes),
        count=len(votes),
        reasons=join(msg(", and "), reasons),
    )


def _voter_status(daemon: QuorumContext, name: str, heard: tuple[float, str] | None, leader: str | None) -> VoterStatus:
    ledger = daemon.node.ledger
    ledger_store_id = ledger.next_voters.get(name, ledger.admitted_voters.get(name, ""))
    seen_store_id = daemon.node.voting.store_ids.by_voter.get(name, "")
    if heard is not None and heard[1]:
        seen_store_id = heard[1]
    elif name == daemon.name:
        seen_store_id = daemon.node.voting.store_id
    elif leader not in (None, daemon.name) and seen_store_id not in (ledger_store_id, ledger.distrusted.get(name)):
        seen_store_id = ""  # a follower remembers the store IDs from its last election, which may be outdated
    is_responding, state = _voter_state(daemon, name, ledger_store_id, seen_store_id, heard, leader, ledger)
    error = ""
    if not is_responding:
        refusal = daemon.find_device_refusal(name)
        error = refusal or clean(str(daemon.quorum_devices.list_errors().get(name, "")))
        state = msg("refuses") if refusal and name in ledger.voters else state
    node = daemon.cluster.nodes.get(name)
    return {
        "kind": _voter_kind(daemon, name),
        "site": node.site if node else daemon.cluster.device_sites.get(name, ""),
        "life": ledger_store_id,
        "seen_life": seen_store_id,
        "votes": name in ledger.voters,
        "set_aside": name in ledger.set_aside and name not in ledger.voters,
        "wanted": name in site_votes.wanted_names(daemon.cluster, ledger),
        "answered_s": None if heard is None else round(heard[0], 3),
        "answers": is_responding,
        "state": state,
        "error": error,
        "exchange_s": _find_exchange_s(daemon, name),
    }


def _find_exchange_s(daemon: QuorumContext, name: str) -> float | None:
    meter = daemon.quorum_devices.list_meters().get(name)
    if meter is None or meter.median_s is None or _voter_kind(daemon, name) != "disk":
        return None
    return round(meter.median_s, 4) if _is_heard(daemon, name) else None


def _voter_kind(daemon: QuorumContext, name: str) -> str:
    """Return node, ping, disk, witness or zookeeper, or unknown if no configuration on this node has named
    the voter.
    """
    if name == voters.ARBITER:
        return "ping"
    if name in daemon.cluster.nodes:
        return "node"
    device = daemon.quorum_devices.registry.devices.get(name)
    return "unknown" if device is None else device.kind


def _outdated_store_remedy(daemon: QuorumContext, name: str) -> str:
    """Return the steps that give a new store ID to a voter whose stored data is outdated."""
    device = daemon.quorum_devices.registry.devices.get(name)
    cluster = daemon.cluster.name
    if isinstance(device, DiskHolder):
        node = daemon.name if device.is_attached_to(daemon.name) else min(device.devices)
        command = f"sundog quorum init-disk {device.on(node)} --force sundog"
        return command if node == daemon.name else f"{node}: {command}"
    if isinstance(device, WitnessHolder):
        return costing_a_vote(
            msg(
                "stop the witness at {address}, remove {cluster} from its directory ({directory}/{cluster} by "
                "default) and start it again",
                address=device.address,
                cluster=cluster,
                directory=DIRECTORY,
            )
        )
    if isinstance(device, ZooKeeperHolder):
        return msg("remove {path} from the ensemble, and run 'sundog quorum force'", path=device.path)
    return after_drain(
        msg(
            "remove /var/sundog/ledger there and restart its coordinator. After 'sundog node replace', only "
            "join and start the new installation"
        )
    )


def _tie_breaker_state(daemon: QuorumContext) -> tuple[bool, str]:
    """Return whether the tie-breaker can vote on this node, and its state. Each node casts that vote for itself."""
    if not daemon.pinger.state().get("reached"):
        return False, msg(
            "too few ping targets respond on this node: {targets}", targets=daemon.pinger.describe_targets()
        )
    other = daemon.node.voting.arbiter.other
    if not daemon.node.voting.alone.has_current_timeout:
        return False, (
            msg(
                "stands by until {other} has answered: timing.timeout was changed, and {other} might not know of it",
                other=other,
            )
        )
    if daemon.node.voting.arbiter.absent:
        return True, msg("votes in place of {other}", other=other)
    return True, msg("stands by: {targets}", targets=daemon.pinger.describe_targets())


def _voter_state(
    daemon: QuorumContext,
    name: str,
    ledger_store_id: str,
    seen_store_id: str,
    heard: tuple[float, str] | None,
    leader: str | None,
    ledger: Ledger,
) -> tuple[bool, str]:
    """Return whether the voter responds with a vote that counts, and its state as text."""
    if (
        seen_store_id
        and ledger.distrusted.get(name) == seen_store_id
        or name == daemon.name
        and daemon.node.voting.roll.distrust
    ):
        return False, msg(
            "{outdated_store}; {outdated_store_remedy}",
            outdated_store=_OUTDATED_STORE,
            outdated_store_remedy=_outdated_store_remedy(daemon, name),
        )
    if seen_store_id and ledger_store_id and seen_store_id != ledger_store_id:
        return False, msg(
            "has a new store ID ({seen_store_id}), and cannot vote until the other voters have readmitted it",
            seen_store_id=seen_store_id,
        )
    if name == voters.ARBITER:
        return _tie_breaker_state(daemon)
    relayed = daemon.list_relayed_nodes()
    if name not in ledger.voters and name not in ledger.next_voters:
        if name not in ledger.set_aside:
            return False, msg("is to be added")
        if name in relayed or (name == daemon.name and leader in relayed):
            return False, msg("set aside while the leader reaches it only through a quorum device")
        return False, msg("set aside until it answers the leader")
    if leader is None and name in daemon.cluster.nodes and ledger_store_id != voters.NO_STORE:
        return (True, msg("answers")) if _is_heard(daemon, name) else (False, msg("silent"))
    if leader is None:
        # A device that answers may give its vote to a leader that this node cannot hear.
        return False, msg("unknown: no leader") if _is_heard(daemon, name) else msg("silent")
    if ledger_store_id == voters.NO_STORE or heard is None:
        return False, msg("has not answered yet")
    is_responding = heard[0] <= daemon.cluster.timing.timeout_s
    if name in relayed and name != leader:
        return is_responding, describe_relay(daemon.name, name)
    if name == daemon.name and leader in relayed:
        return is_responding, describe_relay(leader, name)
    state = msg("answers") if is_responding else msg("silent")
    return is_responding, state if name in site_votes.wanted_names(daemon.cluster, ledger) else msg(
        "{state}; is to be removed", state=state
    )
