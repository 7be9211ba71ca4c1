"""An operator's requests made on this node, until the leader has answered. Seconds of this node's clock."""

from dataclasses import dataclass
from typing import Union

from sundog.core.cause import codes
from sundog.core.ledger import request_codec
from sundog.core.ledger.effects import AnswerRequest, Effect, Journal
from sundog.core.ledger.findings import of_text
from sundog.core.ledger.frames import Ask, Told
from sundog.core.ledger.requests import LeaderRequest, OfflineGroup, OnlineGroup, RequestEnvelope

#: After this the operator is told that nobody answered; a leader may still have carried it out.
GIVE_UP_AFTER_S = 15.0


@dataclass(frozen=True)
class Waiting:
    request: LeaderRequest
    ask: Ask  # its wire form, which is sent again until it is answered
    since: float
    from_smf: bool  # svcadm, not the control socket: nobody waits for the answer


class Asking:
    def __init__(self, name: str, run: str) -> None:
        self._prefix = f"{name}:{run}.svcadm"
        self._count = 0
        self._waiting: dict[str, Waiting] = {}

    def requested(self, now: float, envelope: RequestEnvelope) -> Ask:
        """Remember a request whose sender waits for the answer. Return its wire form."""
        return self._remember(now, envelope, from_smf=False)

    def from_smf(self, now: float, request: Union[OnlineGroup, OfflineGroup]) -> Ask:
        """Remember a request that svcadm has caused. Return its wire form."""
        self._count += 1
        return self._remember(now, RequestEnvelope(f"{self._prefix}{self._count}", request), from_smf=True)

    def _remember(self, now: float, envelope: RequestEnvelope, from_smf: bool) -> Ask:
        ask = request_codec.encode(envelope)
        self._waiting[envelope.id] = Waiting(envelope.request, ask, now, from_smf)
        return ask

    def open(self) -> list[Ask]:
        return [one.ask for one in self._waiting.values()]

    def told(self, told: Told) -> list[Effect]:
        one = self._waiting.pop(told.ask, None)
        if one is None:
            return []
        if not one.from_smf:
            found = told.findings or (of_text(request_codec.name_of(one.request), told.text) if told.ok else None)
            return [AnswerRequest(told.ask, told.ok, told.text, told.remedy, found, told.code)]
        if told.ok:
            return []
        group = request_codec.subject_of(one.request).get("group", "")
        return [Journal("REQUEST-REFUSED", "warning", f"svcadm on group {group}: {told.text}; {told.remedy}", group)]

    def given_up(self, now: float) -> list[Effect]:
        late = [one for one in self._waiting.values() if now > one.since + GIVE_UP_AFTER_S]
        return [
            effect
            for one in late
            for effect in self.told(
                Told(
                    one.ask.ask,
                    False,
                    f"no leader has answered within {GIVE_UP_AFTER_S:g} s",
                    "sundog status tells whether a majority of votes is there",
                    code=codes.NO_LEADER,
                )
            )
        ]
