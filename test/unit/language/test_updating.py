"""What becomes of a translation when the source changes, or when a translator makes a mistake."""

import io
import json
from gettext import GNUTranslations

import message_sources
import pytest
from babel.messages.pofile import write_po
from catalogues import index, read_catalogue, update, write_catalogue
from compiled_catalogues import compile_language

from sundog.language.translation import page_catalogue, render, translate
from sundog.message_codec import attach, restore
from sundog.messages import join, msg, msg_in, msg_plural

SOURCE = """
msg("pool {pool} is full", pool=name)
msg("pool {pool} is faulted", pool=f"{translate(msg_in('pool', 'root'))}")
msg("{path}: {error}", path=path, error=msg_plural("a day", "{count} days", days))
"""
JAPANESE = {
    "pool {pool} is full": "{pool} は満杯です",
    "pool {pool} is faulted": "{pool} は異常です",
    "root": "ルート",
    ("a day", "{count} days"): ("{count} 日",),
}
FULL = msg("pool {pool} is full", pool="tank")


class Tree:
    """A source tree with a Japanese catalogue."""

    def __init__(self, root):
        self.root = root
        self.path = root / "ja/disks.po"
        self.path.parent.mkdir()

    def update(self, source, area="disks"):
        (self.root / area).mkdir(exist_ok=True)
        (self.root / area / "pools.py").write_text(source)
        (unfinished,) = update(self.path.parent, {area: message_sources.extract_area(area)}).values()
        return unfinished

    def enter(self, translations):
        catalogue = read_catalogue(self.path)
        for entry in index(catalogue).values():
            entry.string = translations[entry.id]
        write_catalogue(self.path, catalogue)

    def translate(self, message):
        compiled = compile_language(self.path.parent)["LC_MESSAGES/messages.mo"]
        return render(message, GNUTranslations(io.BytesIO(compiled)))


@pytest.fixture
def tree(tmp_path, monkeypatch):
    monkeypatch.setattr(message_sources, "ROOT", tmp_path)
    tree = Tree(tmp_path)
    assert {entry.id for entry in tree.update(SOURCE)} == JAPANESE.keys()
    tree.enter(JAPANESE)
    return tree


def test_rewording_marks_only_its_own_translation_and_stored_entries_keep_theirs(tree):
    stored = json.dumps(attach({"text": FULL}))
    for _ in range(2):
        (entry,) = tree.update(SOURCE.replace("is full", "is now full"))
        assert (entry.id, entry.string, entry.fuzzy) == ("pool {pool} is now full", "{pool} は満杯です", True)
        assert tree.translate(msg(entry.id, pool="tank")) == "pool tank is now full"
        assert tree.translate(restore(json.loads(stored))["text"]) == "tank は満杯です"
        assert tree.translate(msg("pool {pool} is faulted", pool="tank")) == "tank は異常です"


def test_removed_messages_still_translate_and_can_return(tree):
    before = tree.path.read_bytes()
    assert tree.update("") == tree.update("") == []
    assert tree.translate(msg_in("pool", "root") + msg_plural("a day", "{count} days", 1.5)) == "ルート1.5 日"
    assert tree.update(SOURCE) == [] and tree.path.read_bytes() == before


def test_moved_code_keeps_its_translations(tree):
    before = tree.path.read_bytes()
    assert tree.update("\n\n" + SOURCE) == tree.update(SOURCE, area="storage") == []
    assert tree.path.read_bytes() == before


@pytest.mark.parametrize("wrong", ["{poll}", "{pool", "}", "{}", "{pool:d}", "{pool!x}", "{pool.upper}"])
def test_bad_translation_is_reported_and_leaves_only_its_own_message_english(tree, wrong):
    tree.enter({**JAPANESE, FULL.template: wrong})
    assert [entry.id for entry in tree.update(SOURCE)] == [FULL.template]
    assert tree.translate(msg_in("pool", "root") + ": " + FULL) == "ルート: pool tank is full"


def test_language_whose_files_are_not_installed_is_english():
    assert (translate(FULL, "eo"), page_catalogue("eo")) == (FULL, {})


def test_file_from_an_editor_that_wraps_lines_is_read(tree):
    tree.enter({**JAPANESE, FULL.template: '"{pool}" は\n満杯 です \\ "x"'})
    wrapped = io.BytesIO()
    write_po(wrapped, read_catalogue(tree.path), width=12)
    tree.path.write_bytes(wrapped.getvalue().replace(b"\n", b"\r\n"))
    assert tree.translate(FULL) == '"tank" は\n満杯 です \\ "x"'


def test_joined_clauses_get_japanese_punctuation_but_values_keep_theirs(tree):
    assert tree.translate(join("; ", [FULL, FULL]) + ".") == "tank は満杯です。tank は満杯です。"
    assert tree.translate(msg("{a}, {a}{output}", a=FULL, output="; x")) == "tank は満杯です、tank は満杯です; x"


def test_nested_javascript_calls_are_extracted():
    script = rb'`${t("a \"{x}\"", { x: t("b " + "c") })} ${`${tIn("verb", "d")}`}`; split("e"); t(title)'
    found = [texts for _, _, texts, _ in message_sources.find_javascript_calls(io.BytesIO(script))]
    assert found == [('a "{x}"',), ("b c",), ("verb", "d")]
