"""The core's texts keep their IDs when they are cut, joined or sent, and their English does not depend on that."""

import json
import re
from itertools import combinations

import pytest

from sundog.core.cause import sentences, truncation
from sundog.core.cause.codes import Cause
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages import effects, events, requests
from sundog.core.messages.check_result import failed_check
from sundog.core.placement import group_placement, manual_standbys
from sundog.kinds import MOVE
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import describe
from sundog.message_cuts import splice
from sundog.messages import join, msg, msg_plural, plain
from sundog.net.codec import pack_body, unpack_body
from unit.core.instant_cluster import effects_of
from unit.core.test_maintenance import Site

PROBLEM = msg("no disk {disk}: {output}", disk="c1", output=" ".join(map(str, range(100, 200))))
REMEDY = msg("add one")


def test_splice_gives_the_english_of_a_slice():
    inner = msg("{{{a}}} {a} {b:.1f} {c!r}", a="xy", b=1.25, c="z")
    text = join("; ", [msg("in {inner}{empty}", inner=inner, empty=""), msg_plural("a day", "{count} days", 2), "end"])
    for start, end in combinations(range(len(text) + 1), 2):
        assert splice(text, start, end, "~") == text[:start] + "~" + text[end:]


@pytest.mark.parametrize("truncate", [truncation.truncate_reason, truncation.truncate_with_remedy])
def test_truncation_shortens_the_argument_and_keeps_the_sentence(truncate):
    text = join("; ", [PROBLEM, REMEDY])
    assert all(truncate(text, length) == truncate(plain(text), length) for length in range(len(text) + 1))
    short = truncate(truncate(text, 200), 100)
    assert re.fullmatch(r"ńó ďíśķ c1: [\d. ]+; áďď óńé", translate(short, PSEUDO))
    assert "150" not in json.dumps(describe(short))


def test_verdict_keeps_the_ids_of_problem_and_remedy():
    verdict = msg("bad {name}: {reason}", name="db", reason=join("; ", [msg("no disk"), REMEDY]))
    text = group_placement.describe_verdict(["n1", "n2"], verdict)
    assert translate(text, PSEUDO) == "n1, n2 (ƀáď db: ńó ďíśķ); áďď óńé"


@pytest.mark.parametrize("code", sentences.TEMPLATES)
@pytest.mark.parametrize("names", [("", ""), ("3", ""), ("", "4"), ("3", "4")])
def test_no_cause_has_untranslated_words(code, names):
    text = sentences.render_cause(Cause(code, "1", "2", *names, detail=REMEDY))
    assert not re.search("[a-z]", translate(text, PSEUDO))


def test_texts_that_other_releases_and_scripts_compare_keep_their_wording():
    verdicts = (group_placement.CHOSEN, group_placement.FITS, group_placement.FITS_LATER)
    assert verdicts == ("chosen", "fits", "fits, but a preferred node may join yet")
    assert manual_standbys.ON_REQUEST == "it takes over only on request"


class EncodingSite(Site):
    """Every frame passes through the codec."""

    def submit(self, name, event):
        if isinstance(event, events.FrameReceived) and event.sender in self.nodes:
            packed = pack_body(event.body, self.nodes[event.sender].ledger.format)
            event = event._replace(body=unpack_body(packed))
        return super().submit(name, event)


def test_failures_and_refusals_leave_no_english_on_any_node():
    site = EncodingSite().run(4.0)
    site.submit("n3", events.PreflightChecked({"web": join("; ", [msg("no disk"), REMEDY])}))
    for node in ("n1", "n2"):
        site.run(2.0).submit(node, events.ResourceUnhealthy("web", "ip0", failed_check(msg("no answer"), MOVE)))
    assert not site.ask(requests.MoveGroup("web"))[0]
    assert site.ask(requests.BeginMaintenance(MaintenanceRecord("1", "2", 1000), node="n1"))[0]
    site.run(3.0).dies("n1")
    site.ask(requests.OfflineGroup("mid"))
    site.ask(requests.OnlineGroup("mid"))
    assert {"GROUP-ILL", "MAINTENANCE", "NODE-DOWN"} <= set(site.codes())

    texts = [entry.reason for node in site.nodes.values() for entry in node.ledger.groups.values()]
    for done in site.done.values():
        texts += [entry.text for entry in effects_of(effects.JournalMessage, done)]
        texts += [answer.text + answer.remedy for answer in effects_of(effects.AnswerRequest, done)]
    shown = {re.sub(r"web|big|mid|boot-|ip0|n\d", "", translate(text, PSEUDO)) for text in texts}
    assert [text for text in shown if re.search("[a-z]", text)] == []
