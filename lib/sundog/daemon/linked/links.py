"""Connects the inbox, the outbox and the listener to the coordinator's events and to its ledger."""

import os
import time

from sundog.core.ledger import events
from sundog.core.member.join import is_member
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.linked.inbox import Inbox
from sundog.daemon.linked.listener import Listener
from sundog.daemon.linked.outbox import Outbox, triggered
from sundog.daemon.linked.records import Records
from sundog.peers import PeerClient


class ClusterLinks:
    def __init__(self, daemon: Coordinator, peers: PeerClient, var: str) -> None:
        self._daemon = daemon
        self._ledger = daemon.node.ledger
        self.outbox = Outbox(daemon, Records(os.path.join(var, "events-sent")))
        self.inbox = Inbox(daemon, peers, Records(os.path.join(var, "events-received")))
        self._listener = Listener(daemon, self.inbox.take)

    def follow(self, event: events.Event) -> None:
        """Start listening and sending when configured, and queue the events of a ledger change.

        Call after each step of the core.
        """
        daemon = self._daemon
        before = self._ledger
        self._ledger = daemon.node.ledger
        if isinstance(event, (events.Adopted, events.Configured)):
            self._listener.follow()
            self.outbox.resume()
        if self._ledger is before or not daemon.cluster.cluster_links:
            return
        # A node that rejoins sees old changes, whose events the other nodes have already sent.
        if all(is_member(daemon.name, daemon.boot.boot_id, ledger) for ledger in (before, self._ledger)):
            for record in triggered(daemon.cluster.cluster_links, before, self._ledger, time.time()):
                daemon.begin(self.outbox.add(record, at_once=daemon.node.leader == daemon.name))
