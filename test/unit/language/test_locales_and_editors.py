"""Translation works with the locales, editors, answers and texts that users really have."""

import json
import re
from codecs import BOM_UTF8
from gettext import GNUTranslations
from io import BytesIO

import click
import pytest
from catalogues import read_catalogue, write_catalogue
from click.testing import CliRunner
from compiled_catalogues import compile_language

from sundog.cli.parts import dialogue
from sundog.language import choose_language
from sundog.language.translation import translate
from sundog.message_codec import attach, restore
from sundog.messages import msg
from sundog.terminal.vocabulary import word

# In Shift JIS, the second byte of 表 is a backslash.
PO = """msgid ""
msgstr ""
"Content-Type: text/plain; charset=UTF-8\\n"
"Plural-Forms: nplurals=1; plural=0;\\n"

# a translator's note
msgid ""
"a "
"table"
msgstr "表"

#, fuzzy, python-brace-format
#| msgid "a guess"
msgid "a {guess}"
msgstr "推測"

#, fuzzy
#~| msgid "older"
#~ msgid "old guess"
#~ msgstr "推測"

#~ msgid "old"
#~ msgstr ""
#~ "旧"
"""
SAVED = {
    "unchanged": PO.encode(),
    "Windows": BOM_UTF8 + PO.replace("\n", "\r\n").encode(),
    "no last newline": PO.rstrip().encode(),
    "trailing spaces": PO.replace("\n", " \n").encode(),
    "indented": PO.replace('\n"', '\n    "').encode(),
    "aligned": re.sub(r'(?m)^(#~ )?(msg\w+ |)"', lambda line: f'{line[1] or ""}{line[2]:8}"', PO).encode(),
    "tabs": PO.replace(' "', '\t"').replace("#~ ", "#~\t").replace('"a\t"', '"a "').encode(),
    **{charset: PO.replace("UTF-8", charset).encode(charset) for charset in ("EUC-JP", "Shift_JIS")},
}


@pytest.mark.parametrize("style", SAVED)
def test_file_is_read_and_updated_however_an_editor_saved_it(tmp_path, style):
    path = tmp_path / "ja/cli.po"
    path.parent.mkdir()
    path.write_bytes(SAVED[style])
    compiled = GNUTranslations(BytesIO(compile_language(path.parent)["LC_MESSAGES/messages.mo"]))
    texts = ["a table", "old", "a {guess}", "old guess"]
    assert list(map(compiled.gettext, texts)) == ["表", "旧", "a {guess}", "old guess"]
    write_catalogue(path, read_catalogue(path))
    assert 'msgstr "表"' in path.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("environment", "encoding", "language"),
    [
        ({"LANG": "ja_JP.PCK"}, "shift_jis", "ja"),
        ({"LANG": "ja_JP.PCK"}, "utf-8", "en"),
        ({"LC_ALL": "ja_JP.eucJP"}, "utf-8", "en"),
        ({"LANG": "ja_JP.eucJP", "LC_CTYPE": "ja_JP.utf8"}, "utf-8", "ja"),
        ({"LC_ALL": "C", "LANGUAGE": "ja", "LANG": "ja_JP.UTF-8"}, "utf-8", "en"),
    ],
)
def test_japanese_is_written_only_in_the_encoding_of_the_locale(environment, encoding, language):
    assert choose_language(environment, encoding) == language


@pytest.mark.parametrize("text", ["{user} {0} {", "}{{", "100% %s %(user)s", "表; online, down."])
@pytest.mark.translation
def test_text_of_a_user_is_no_template(text):
    sent = attach({"text": msg("{user} asks: {action}", user="root", action=text)})
    assert translate(restore(json.loads(json.dumps(sent)))["text"], "ja") == f"root の要求: {text}"


@pytest.mark.parametrize(
    ("typed", "answer"), [("y\n", True), ("\n", False), ("いいえ\nn\n", False), ("はい\ny\n", True)]
)
def test_japanese_question_takes_the_answers_that_it_offers_and_repeats_after_others(typed, answer):
    command = click.Command("ask", callback=lambda: dialogue.confirm(msg("Stop it?")))
    result = CliRunner().invoke(command, input=typed, env={"LC_ALL": "ja_JP.UTF-8"}, standalone_mode=False)
    assert result.return_value is answer
    assert result.output.count(translate(msg("Stop it?"), "ja") + " [y/N]") == typed.count("\n")


@pytest.mark.translation
def test_link_that_was_never_heard_is_not_a_threshold_that_never_applies():
    assert translate(word("never"), "ja") != translate(msg("never"), "ja")


@pytest.mark.translation
def test_spaces_surround_a_name_but_not_a_translated_word():
    assert translate(msg("{name} is {state}", name="表", state=word("offline")), "ja") == "表 の状態は停止済です"
