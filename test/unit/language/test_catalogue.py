"""Every code, warning, help text and console text has its Japanese, and the catalogue has nothing else."""

import json
import re
from collections import defaultdict
from pathlib import Path

import pytest

from sundog.codes import CODES
from sundog.core.cause import legacy, sentences
from sundog.core.cause.codes import Cause
from sundog.health.problem_codes import PROBLEM_TYPES
from sundog.language import PLACEHOLDER, load_catalogue, read_files, translate_line
from sundog.language.records import load_codes, render_cause
from unit.language import source_messages
from unit.language.help_texts import help_texts
from unit.language.source_messages import ROOT, skeleton, word_runs

JAPANESE = load_catalogue("ja")
FOLDER = ROOT / "language/ja"
#: The strings that look like messages in the source, but are shown only as a part of one, or not at all.
NOT_MESSAGES = set(Path(__file__).with_name("not-messages.txt").read_text(encoding="utf-8").splitlines())
TRANSLATED = set(map(skeleton, JAPANESE)) | NOT_MESSAGES
#: The entries with these codes only pass on the text of an error or a device, which has clauses of its own.
PASSED_ON = {"IDENTITY-WRONG", "LEAVING", "SCSI-KEYLESS", "SCSI-OPEN"}


def read_pairs(path):
    """Return every English text in a file with its translation, also if a key is repeated."""
    pairs = json.loads(path.read_text(encoding="utf-8"), object_pairs_hook=list)
    return [pair for _, clauses in pairs for pair in clauses] if path.parent.name == "codes" else pairs


def missing(clauses, known=TRANSLATED):
    return {skeleton(clause): module for clause, module in clauses.items() if skeleton(clause) not in known}


@pytest.mark.parametrize("code", sentences.TEMPLATES)
def test_a_cause_is_translated_from_its_fields_and_keeps_them_all(code):
    fields = {"node": "N1", "group": "G1", "resource": "R1", "monitor": "M1", "detail": "D1"}
    for omitted in ((), ("monitor",), ("resource",), ("monitor", "resource")):
        cause = Cause(code, **{name: value for name, value in fields.items() if name not in omitted})
        english = sentences.render_cause(cause)
        japanese = dict(render_cause(cause.as_json(), "ja"))[english] if english else ""
        assert [value in japanese for value in fields.values()] == [value in english for value in fields.values()]
        assert not re.search("[a-z]", re.sub("'.*?'", "", japanese))


def test_the_reasons_of_earlier_releases_are_translated():
    for template in legacy.ENCODING.values():
        text = template.format(node="N1", group="G1", detail="5 s", note=": D1", finding="R1: monitor M1: D1")
        assert not re.search("[a-z]", re.sub("'.*?'|sundog group online|5 s", "", translate_line(text, "ja"))), text


@pytest.mark.parametrize(
    "kind, codes, find",
    [
        ("events", CODES.keys(), source_messages.journal_messages),
        ("problems", PROBLEM_TYPES.keys(), source_messages.problem_messages),
    ],
    ids=["journal", "health"],
)
def test_every_code_has_the_japanese_of_all_its_clauses(kind, codes, find):
    table = load_codes("ja", kind)
    assert {code for code, clauses in table.items() if clauses} == codes - PASSED_ON
    found = find()
    assert len(found) > 0.8 * len(codes)
    lacking = {
        code: missing(clauses, set(map(skeleton, table.get(code, ()))) | NOT_MESSAGES)
        for code, clauses in found.items()
    }
    assert {code: clauses for code, clauses in lacking.items() if clauses} == {}


def test_every_journal_code_has_its_advice_in_japanese():
    assert {code.remedy for code in CODES.values() if code.remedy} - JAPANESE.keys() == set()


def test_every_warning_about_a_configuration_has_its_japanese():
    clauses = source_messages.warning_messages()
    assert len(clauses) > 100 and missing(clauses) == {}


@pytest.mark.parametrize("part", source_messages.TRANSLATED_PARTS)
def test_every_message_of_a_part_has_its_japanese(part):
    clauses = source_messages.all_messages(*source_messages.TRANSLATED_PARTS[part])
    assert clauses and missing(clauses) == {}


def test_the_catalogue_has_exactly_the_texts_of_the_help():
    texts, translated = set(help_texts()), read_files("ja", "help/*.json").keys()
    assert (texts - translated, translated - texts) == (set(), set())


def test_the_catalogue_has_every_text_of_the_console():
    scripts = (ROOT / "console/static").rglob("*.js")
    call = re.compile(r'\bt\(\s*("(?:[^"\\]|\\.)*")\s*[,)]')
    texts = {json.loads(text) for path in scripts for text in call.findall(path.read_text(encoding="utf-8"))}
    assert texts and texts - JAPANESE.keys() == set()


def test_a_translation_has_the_placeholders_of_its_key():
    pairs = [pair for path in FOLDER.rglob("*.json") for pair in read_pairs(path)]
    differing = [key for key, text in pairs if set(re.findall(PLACEHOLDER, key)) != set(re.findall(PLACEHOLDER, text))]
    assert differing == []


def test_no_text_has_two_translations():
    translations = defaultdict(dict)
    for path in FOLDER.rglob("*.json"):
        for key, text in read_pairs(path):
            translations[path.parent.name == "help", key][text] = path.name
    assert {key: texts for (_, key), texts in translations.items() if len(texts) > 1} == {}


def test_the_catalogue_uses_the_terms_of_clusterpro():
    other_terms = re.compile(
        "ノード|オンライン|オフライン|ヘルスチェック|ハートビートリンク|定足数|電源断を確認$|(サーバ|フェイルオーバ|ユーザ|モニタ|リーダ)ー"
    )
    texts = [text for path in FOLDER.rglob("*.json") for _, text in read_pairs(path)]
    assert [text for text in texts if other_terms.search(text)] == []


def find_unused_keys():
    """Return the keys that are neither a form of a message nor made of words that follow each other in the source."""
    by_code = [*source_messages.journal_messages().values(), *source_messages.problem_messages().values()]
    parts = [*source_messages.TRANSLATED_PARTS.values(), source_messages.PARTLY_TRANSLATED]
    by_part = [source_messages.all_messages(*patterns) for patterns in parts]
    forms = {skeleton(form) for found in (*by_code, *by_part, source_messages.warning_messages()) for form in found}
    runs = source_messages.source_word_runs()
    # The help has its own test. The other two files have the words of click, and those of earlier releases.
    paths = [path for path in FOLDER.rglob("*.json") if path.stem not in ("commands", "usage", "earlier-releases")]
    keys = {key for path in paths for key, _ in read_pairs(path) if skeleton(key) not in forms}
    return {key for key in keys if not all(word_runs(literal) <= runs for literal in skeleton(key).split("{}"))}


def test_no_key_is_stale():
    """composed-keys.txt lists the keys whose words the code joins from several strings."""
    composed = set(Path(__file__).with_name("composed-keys.txt").read_text(encoding="utf-8").splitlines())
    assert (find_unused_keys() - composed, composed - JAPANESE.keys()) == (set(), set())
