"""Connects the inbox, the outbox and the listener to the coordinator's events and to its ledger."""

import os

from sundog import runtime
from sundog.core.member.join import is_member
from sundog.core.messages import events
from sundog.daemon.remote_events.event_store import EventStore
from sundog.daemon.remote_events.inbox import EventInbox, InboxContext
from sundog.daemon.remote_events.listener import EventListener
from sundog.daemon.remote_events.outbox import EventOutbox, triggered_events
from sundog.peer_requests import PeerClient


class RemoteEventService:
    def __init__(self, daemon: InboxContext, peers: PeerClient, var: str) -> None:
        self._daemon = daemon
        self._ledger = daemon.node.ledger
        self.outbox = EventOutbox(daemon, EventStore(os.path.join(var, "events-sent")))
        self.inbox = EventInbox(daemon, peers, EventStore(os.path.join(var, "events-received")))
        self._listener = EventListener(daemon, self.inbox.receive)

    def handle_event(self, event: events.Event) -> None:
        """Start listening and sending when configured, and queue the events of a ledger change.

        Call after each step of the core.
        """
        daemon = self._daemon
        before = self._ledger
        self._ledger = daemon.node.ledger
        if isinstance(event, (events.Adopted, events.Configured)):
            self._listener.start_if_configured()
            self.outbox.resume()
        if self._ledger is before or not daemon.cluster.cluster_links:
            return
        # A node that rejoins sees old changes, whose events the other nodes have already sent.
        if all(is_member(daemon.name, daemon.boot.boot_id, ledger) for ledger in (before, self._ledger)):
            for record in triggered_events(
                daemon.cluster.cluster_links, before, self._ledger, runtime.current().time()
            ):
                daemon.start_task(self.outbox.add(record, at_once=daemon.node.leader == daemon.name))
