"""Replies to queries reach the requesting node as data, from a leader of either format."""

import pytest

from sundog.core.lead.operator_requests import answer_query
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.pending_operator_requests import OpenRequests
from sundog.core.messages.frames import Told
from sundog.core.messages.query_replies import Findings
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.requests import RequestEnvelope
from sundog.net.codec import pack_body, unpack_body


@pytest.mark.parametrize(
    ("question", "found"),
    [
        ("explain", Findings({"n2": "chosen", "n1": "it is away"}, verdict_codes={"n2": "chosen", "n1": "excluded"})),
        ("standbys", Findings()),
        ("links", Findings(silent={"n1": {}, "n2": {"n1/lan": 2.5, "n3/lan": -1.0}})),
        ("quorum", Findings(holders={"d1": (9.0, ""), "n1": (0.25, "abc")}, waits="why")),
    ],
)
def test_query_reply_arrives_complete(question, found):
    request = parse_command(question)
    asking = OpenRequests("n2", "1")
    ask = asking.add(0.0, RequestEnvelope("n2:1", request))
    outcome = answer_query(Ledger(format=formats.OLDEST), found)
    [answer] = asking.handle_reply(unpack_body(pack_body(Told(ask.ask, True, outcome.text, "", outcome.findings))))
    assert answer.findings == found
    assert list(answer.findings.verdicts) == list(found.verdicts)
