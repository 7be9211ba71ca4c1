"""The PO files have exactly the messages of the source, each with a translation that fits it."""

import ast
import re
from collections import defaultdict
from functools import cache
from string import Formatter

import pytest
from catalogues import SOURCES, forms, index, is_translated, keeps_placeholders, placeholders, read_catalogue
from compiled_catalogues import compile_language
from message_sources import PYTHON_KEYWORDS, ROOT, extract_area, list_areas

from sundog.codes import CODES
from sundog.codes.remedies import find_remedy
from sundog.core.cause import sentences
from sundog.core.cause.codes import Cause
from sundog.language import ENGLISH, LANGUAGES
from sundog.language.translation import translate

#: The files with the texts of other programs. A translation there may leave out a value that is English.
NOT_EXTRACTED = ("click", "errno")
#: Only numbers are formatted. A precision would cut a text in the English, and leave it whole in the arguments.
NUMBER_FORMAT = re.compile(r"[+#]?\d{0,2},?([doxX]|(\.\d{1,2})?[fg%])?")
each_language = pytest.mark.parametrize("language", sorted(LANGUAGES.keys() - {ENGLISH}))


@cache
def read_areas(language):
    return {path.stem: index(read_catalogue(path)) for path in SOURCES.glob(f"{language}/*.po")}


def japanese_texts():
    entries = [entry for area in read_areas("ja").values() for entry in area.values()]
    return [form for entry in entries for form in forms(entry.string)]


@each_language
@pytest.mark.parametrize("area", list_areas())
@pytest.mark.translation
def test_catalogue_is_current_and_complete_and_keeps_the_placeholders(area, language):
    entries = read_areas(language).get(area, {})
    assert entries.keys() ^ index(extract_area(area)).keys() == set(), f"run pkg/translations {area}"
    assert [entry.id for entry in entries.values() if not is_translated(entry)] == []
    assert [entry.id for entry in entries.values() if not keeps_placeholders(entry)] == []


@each_language
def test_files_that_are_not_extracted_invent_no_placeholder(language):
    assert read_areas(language).keys() - set(list_areas()) == set(NOT_EXTRACTED)
    for area in NOT_EXTRACTED:
        for entry in read_areas(language)[area].values():
            assert is_translated(entry) and placeholders(entry.string) <= placeholders(entry.id), entry.id


@each_language
@pytest.mark.slow
def test_compiled_files_are_current(language):
    for name, content in compile_language(SOURCES / language).items():
        assert (ROOT / "language" / language / name).read_bytes() == content, "run pkg/translations"


@each_language
def test_no_id_has_two_translations(language):
    translations = defaultdict(dict)
    for area, entries in read_areas(language).items():
        for entry in filter(is_translated, entries.values()):
            translations[area == "help", entry.context, forms(entry.id)[0]][forms(entry.string)] = area
    assert {key: texts for key, texts in translations.items() if len(texts) > 1} == {}


def is_well_formed(call):
    """Return whether the call names exactly the values that its templates show, as far as the source tells."""
    templates = call.args[: len(PYTHON_KEYWORDS[call.func.id])]
    given = {keyword.arg for keyword in call.keywords}
    if not all(isinstance(template, ast.Constant) for template in templates):
        return not any(isinstance(template, (ast.JoinedStr, ast.IfExp, ast.BinOp)) for template in templates)
    implied = {"count"} if call.func.id == "msg_plural" else set()
    if not (given or implied) or None in given:
        return True
    fields = [field for template in templates for field in Formatter().parse(template.value)]
    shown = {name for _, name, _, _ in fields} - {None}
    return shown ^ given <= implied and all(NUMBER_FORMAT.fullmatch(spec) for _, _, spec, _ in fields if spec)


@pytest.mark.parametrize(
    "source",
    [
        "msg('{a}', b=1)",
        "msg('{a: b}', a=1)",
        "msg('{a:.60}', a=text)",
        "msg_plural('one {a}', '{count} {a}', 2)",
    ],
)
def test_call_that_would_raise_or_hide_a_value_is_noticed(source):
    assert not is_well_formed(ast.parse(source, mode="eval").body)


def is_faulty(node):
    if isinstance(node, ast.Compare):
        return any(map(is_message_call, (node.left, *node.comparators)))
    return is_message_call(node) and not is_well_formed(node)


def is_message_call(node):
    return isinstance(node, ast.Call) and getattr(node.func, "id", "") in PYTHON_KEYWORDS


def test_templates_are_not_computed_or_compared_and_show_all_their_arguments():
    """An argument that no template shows would be stored all the same, and nothing would mask a secret in it."""
    sources = {path: path.read_text(encoding="utf-8") for path in ROOT.rglob("*.py")}
    wrong = [
        f"{path.relative_to(ROOT)}:{node.lineno}"
        for path, source in sources.items()
        if "sundog.messages" in source
        for node in ast.walk(ast.parse(source))
        if is_faulty(node)
    ]
    assert wrong == []


@pytest.mark.parametrize("code", sentences.TEMPLATES)
@pytest.mark.translation
def test_a_cause_is_translated_from_its_fields_and_keeps_them_all(code):
    fields = {"node": "N1", "group": "G1", "resource": "R1", "monitor": "M1", "detail": "D1"}
    for omitted in ((), ("monitor",), ("resource",), ("monitor", "resource")):
        cause = Cause(code, **{name: value for name, value in fields.items() if name not in omitted})
        english = sentences.render_cause(cause)
        japanese = translate(english, "ja")
        assert [value in japanese for value in fields.values()] == [value in english for value in fields.values()]
        assert not re.search("[a-z]", re.sub("'.*?'", "", japanese))


@pytest.mark.translation
def test_every_journal_code_has_its_advice_in_japanese():
    assert [name for name, code in CODES.items() if code.remedy and translate(find_remedy(name), "ja").isascii()] == []
    assert "'sundog group clear web'" in translate(find_remedy("BLOCKED", group="web"), "ja")


def test_the_catalogue_uses_the_terms_of_clusterpro():
    other_terms = re.compile(
        "ノード|オンライン|オフライン|ヘルスチェック|ハートビートリンク|定足数|電源断を確認$|(サーバ|フェイルオーバ|ユーザ|モニタ|リーダ)ー"
        "|障害予測|反映中の構成"
    )
    assert [text for text in japanese_texts() if other_terms.search(text)] == []


@pytest.mark.parametrize("encoding", ["euc_jp", "shift_jis"])
def test_the_whole_catalogue_fits_the_older_japanese_locales(encoding):
    assert {
        character for character in set("".join(japanese_texts())) if not character.encode(encoding, "ignore")
    } == set()


def test_fencing_is_not_translated_like_the_forced_stop_of_a_group():
    entries = [entry for area in read_areas("ja").values() for entry in area.values() if "fenc" in str(entry.id)]
    assert [entry.id for entry in entries if "強制停止" in str(entry.string) and "forced" not in str(entry.id)] == []
