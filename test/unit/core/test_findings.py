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
from sundog.core.placement.group_placement import Candidate
from sundog.net.codec import pack_body, unpack_body


@pytest.mark.parametrize("version", [formats.FIRST, formats.SECOND])
@pytest.mark.parametrize(
    ("question", "found", "text"),
    [
        ("explain", Findings({"n2": "chosen", "n1": "it is away"}), "n2 chosen\nn1 it is away"),
        ("standbys", Findings(), ""),
        ("links", Findings(silent={"n1": {}, "n2": {"n1/lan": 2.5, "n3/lan": -1.0}}), "n1\nn2 n1/lan=2.5 n3/lan=-1"),
        (
            "quorum",
            Findings(holders={"d1": (9.0, ""), "n1": (0.25, "abc")}, waits="why"),
            "why\nd1 9.000 \nn1 0.250 abc",
        ),
    ],
)
def test_query_reply_arrives_complete_and_is_text_only_in_format_1(version, question, found, text):
    request = parse_command(question)
    asking = OpenRequests("n2", "1")
    ask = asking.add(0.0, RequestEnvelope("n2:1", request))
    outcome = answer_query(request, Ledger(format=version), found)
    assert (outcome.text, outcome.findings) == ((text, None) if version == formats.FIRST else ("", found))
    [answer] = asking.handle_reply(unpack_body(pack_body(Told(ask.ask, True, outcome.text, "", outcome.findings))))
    assert answer.findings == found
    assert list(answer.findings.verdicts) == list(found.verdicts)


@pytest.mark.parametrize(("version", "codes"), [(formats.FOURTH, {}), (formats.FIFTH, {"n1": "fits"})])
def test_verdict_codes_are_sent_only_when_all_nodes_can_read_them(version, codes):
    found = Findings({"n1": "fits"}, verdict_codes={"n1": "fits"})
    outcome = answer_query(parse_command("explain"), Ledger(format=version), found)
    assert unpack_body(pack_body(Told("n2:1", True, "", "", outcome.findings))).findings.verdict_codes == codes


@pytest.mark.parametrize(
    ("verdict", "code"),
    [
        ("chosen", "chosen"),
        ("fits", "fits"),
        ("fits, but a preferred node may join yet", "fits-later"),
        ("it takes over only on request; run 'sundog group move web --node n1'", "on-request"),
        ("it is away", "excluded"),
    ],
)
def test_verdict_of_an_earlier_leader_gets_its_code(verdict, code):
    assert Candidate("n1", verdict).code == code
