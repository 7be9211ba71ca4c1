"""Keeps the operator requests made on this node until the leader has replied.

Times are seconds on this node's clock.
"""

from sundog.core.cause import codes
from sundog.core.messages import request_codec
from sundog.core.messages.effects import AnswerRequest, Effect, JournalMessage
from sundog.core.messages.frames import Ask, Told
from sundog.core.messages.requests import LeaderRequest, OfflineGroup, OnlineGroup, RequestEnvelope
from sundog.messages import msg
from sundog.records import dataclass

#: After this time the operator is told that no leader replied. A leader may still have carried out the request.
GIVE_UP_AFTER_S = 15.0


@dataclass(frozen=True)
class OpenRequest:
    request: LeaderRequest
    ask: Ask  # the wire form, which is resent until a reply arrives
    since: float
    is_external: bool  # made through the service manager, so no client waits for the reply


class OpenRequests:
    """The requests that wait for the leader's reply, by request ID."""

    def __init__(self, name: str, run: str) -> None:
        self._prefix = f"{name}:{run}.svcadm"
        self._count = 0
        self._waiting: dict[str, OpenRequest] = {}

    def add(self, now: float, envelope: RequestEnvelope) -> Ask:
        """Remember a request whose sender waits for the answer. Return its wire form."""
        return self._remember(now, envelope, is_external=False)

    def add_external(self, now: float, request: OnlineGroup | OfflineGroup) -> Ask:
        """Remember a request that an operator has made through the service manager. Return its wire form.

        An earlier one for the same group is no longer resent, because it could overtake this one.
        """
        self._waiting = {
            key: waiting
            for key, waiting in self._waiting.items()
            if not waiting.is_external or request_codec.subject_of(waiting.request).get("group") != request.group
        }
        self._count += 1
        return self._remember(now, RequestEnvelope(f"{self._prefix}{self._count}", request), is_external=True)

    def _remember(self, now: float, envelope: RequestEnvelope, is_external: bool) -> Ask:
        ask = request_codec.encode(envelope)
        self._waiting[envelope.id] = OpenRequest(envelope.request, ask, now, is_external)
        return ask

    def pending(self) -> list[Ask]:
        """Return the wire form of every request that has no reply yet."""
        return [waiting.ask for waiting in self._waiting.values()]

    def handle_reply(self, reply: Told) -> list[Effect]:
        """Close a request. Return the effects that pass the reply to the client, or log the refusal of an external
        request.
        """
        waiting = self._waiting.pop(reply.ask, None)
        if waiting is None:
            return []
        if not waiting.is_external:
            return [AnswerRequest(reply.ask, reply.ok, reply.text, reply.remedy, reply.findings, reply.code)]
        if reply.ok:
            return []
        group = request_codec.subject_of(waiting.request).get("group", "")
        return [
            JournalMessage(
                "REQUEST-REFUSED",
                "warning",
                msg(
                    "request through the service manager for group {group}: {text}; {remedy}",
                    group=group,
                    text=reply.text,
                    remedy=reply.remedy,
                ),
                group,
            )
        ]

    def expire(self, now: float) -> list[Effect]:
        """Fail the requests that have waited too long, and return the resulting effects."""
        late = [waiting for waiting in self._waiting.values() if now > waiting.since + GIVE_UP_AFTER_S]
        return [
            effect
            for waiting in late
            for effect in self.handle_reply(
                Told(
                    waiting.ask.ask,
                    False,
                    msg("no leader has answered within {seconds:g} s", seconds=GIVE_UP_AFTER_S),
                    msg("run 'sundog status' to see whether the cluster has quorum"),
                    code=codes.NO_LEADER,
                )
            )
        ]
