"""Decides which quorum devices and ping targets a node uses (test/model/voters.pml).

The configuration is not enough. A voter that it has dropped votes until the ledger drops it too, and a node that was
down has not heard of the voters that were added meanwhile. The ledger therefore stores the locations of its voters. A
majority of the old voters has accepted each change, so a returning node finds the new voters in their blocks, and so on
for any number of changes.

A location is only a hint, because a vote counts by its store ID. It is thus safe to take one from a ledger that may
never be chosen, and to try two locations in turn.
"""

from collections.abc import Container, Iterable
from dataclasses import replace

from sundog.config.model import Cluster, PassiveHolder, PingArbiter
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.voter_locations import NO_LOCATIONS, build_locations
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos, voters


class VoterLocator:
    """Call `update` whenever the configuration or the ledger changes, or a `record_` method returns True."""

    def __init__(self, cluster: Cluster, ledger: Ledger) -> None:
        self.devices: dict[str, PassiveHolder] = dict(cluster.retired)  # those with a vote come first
        self.arbiter: PingArbiter | None = None
        self.locations = NO_LOCATIONS  # the same, as a ledger stores them
        self.ledgers = [ledger]  # the chosen one, and then the newer ones that voters have shown, oldest first
        self._cluster = cluster
        self._found: dict[str, Block] = {}  # by voter
        self._disputed: dict[str, PassiveHolder] = {}  # the newest ledger's locations that the configuration denies
        self._relocated: set[str] = set()  # those of them that are in use
        self._tried_since: dict[str, float] = {}
        self._answered: set[str] = set()

    def update(self, cluster: Cluster, chosen: Ledger) -> None:
        self._cluster = cluster
        if chosen.generation != self.ledgers[0].generation:
            self._answered.clear()  # their ledgers were hidden from us
        self._found = {voter: block for voter, block in self._found.items() if _has_news(block, chosen)}
        blocks = sorted(self._found.values(), key=lambda block: (block.bal, block.version))
        self.ledgers = [chosen, *(block.ledger for block in blocks if block.ledger is not None)]
        devices = self._locate_devices()
        self.devices = dict(sorted(devices.items(), key=lambda item: not chosen.voters.get(item[0])))
        retired_arbiter = (chosen.locations.arbiter or self.arbiter) if voters.ARBITER in chosen.voter_names else None
        self.arbiter = cluster.arbiter or retired_arbiter
        self.locations = build_locations(devices.values(), self.arbiter)

    def _locate_devices(self) -> dict[str, PassiveHolder]:
        cluster = self._cluster
        chosen = self.ledgers[0]
        newest = self.ledgers[-1]
        # Before format 5, the ledger has only the names.
        devices = {
            name: device for name, device in self.devices.items() if not chosen.voters or name in chosen.voter_names
        }
        for ledger in self.ledgers:
            devices.update(ledger.locations.devices)
        devices.update(cluster.holders)
        devices.update(cluster.heartbeat_disks)
        # A configuration that is not the active one may be outdated, or may have been repaired by hand.
        recorded = newest.locations.devices if newest.config_digest != cluster.digest else {}
        self._disputed = {name: device for name, device in recorded.items() if devices[name] != device}
        self._relocated.intersection_update(self._disputed)
        devices.update({name: self._disputed[name] for name in sorted(self._relocated)})
        return {name: device for name, device in devices.items() if not _is_renamed(device, newest)}

    @property
    def newest_block(self) -> Block | None:
        """The newest block that has other voters than the chosen ledger."""
        return paxos.newest_block(self._found.values())

    def record_blocks(self, voter: str, blocks: Iterable[Block]) -> bool:
        """Record the blocks that a voter has shown. Return whether they have a newer ledger than before."""
        chosen = self.ledgers[0]
        news = [block for block in blocks if _has_news(block, chosen)]
        known = self._found.get(voter)
        newest = paxos.newest_block(news if known is None else (known, *news))
        if newest is None or newest is known:
            return False
        self._found[voter] = newest
        return True

    def record_answer(self, now: float, device: str, store_id: str) -> bool:
        """Record a device's store ID, which is empty after a failure. Return whether to try its other location."""
        if store_id:
            self._answered.add(device)
        if device not in self._disputed or voters.has_vote(voters.active_sets(self.ledgers[-1], {}), device, store_id):
            self._tried_since.pop(device, None)
            return False
        if now < self._tried_since.setdefault(device, now) + self._cluster.timing.timeout_s:
            return False
        del self._tried_since[device]
        self._relocated ^= {device}
        return True

    def may_need_configuration(self, attached: Container[str]) -> bool:
        """Return whether an election may need this node's configuration, rather than the one that its ledger names.

        An operator may have copied a newer one here, because the old voters are gone.
        """
        cluster = self._cluster
        chosen = self.ledgers[0]
        if not chosen.voter_names <= {*cluster.nodes, *self.devices, voters.ARBITER}:
            return False
        has_unread_device = any(
            name in attached and name not in self._answered and chosen.locations.devices.get(name) != device
            for name, device in cluster.holders.items()
        )
        has_unknown_node = not cluster.nodes.keys() <= chosen.members.keys()
        return has_unread_device or has_unknown_node or self.ledgers[-1].config_digest != chosen.config_digest


def _has_news(block: Block, chosen: Ledger) -> bool:
    """Return whether the block has a later ledger with other voters or locations."""
    ledger = block.ledger
    return (
        ledger is not None
        and ledger.version > chosen.version
        and ledger.generation == chosen.generation
        and (ledger.voters, ledger.next_voters, ledger.locations)
        != (chosen.voters, chosen.next_voters, chosen.locations)
    )


def _is_renamed(device: PassiveHolder, ledger: Ledger) -> bool:
    """Return whether the ledger has this device under another name. Only one name can use it."""
    return device.name not in ledger.voter_names and any(
        replace(other, name=device.name) == device for other in ledger.locations.devices.values()
    )
