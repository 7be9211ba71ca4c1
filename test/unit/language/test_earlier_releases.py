"""Text from a release whose messages had no IDs is still translated, and other programs' output in it is not."""

import re

import pytest

from sundog.core.cause import legacy
from sundog.language.matching import PLACEHOLDER, load_catalogue, translate_line
from sundog.language.records import load_codes, localise_entry, render_cause, translate_record
from sundog.message_codec import attach
from sundog.messages import msg, plain


def test_the_reasons_of_earlier_releases_are_translated():
    for template in legacy.ENCODING.values():
        text = template.format(node="N1", group="G1", detail="5 s", note=": D1", finding="R1: monitor M1: D1")
        assert not re.search("[a-z]", re.sub("'.*?'|sundog group online|5 s", "", translate_line(plain(text), "ja"))), (
            text
        )


@pytest.mark.parametrize("code", load_codes("ja", "causes"))
def test_a_cause_is_translated_from_its_fields_and_keeps_them_all(code):
    fields = {"node": "N1", "group": "G1", "resource": "R1", "monitor": "M1", "detail": "D1"}
    renderings = list(render_cause({"code": code, **fields}, "ja"))
    assert len(renderings) >= len(load_codes("ja", "causes")[code])
    for english, japanese in renderings:
        assert [value in japanese for value in fields.values()] == [value in english for value in fields.values()]
        assert not re.search("[a-z]", re.sub("'.*?'", "", japanese))


@pytest.mark.parametrize(
    "output",
    [
        "/data: write error",
        "write error",
        "umount: device busy",
        "mkdir: file exists",
        "sh: permission denied",
        "cat: input is empty",
        "error: use force",
    ],
)
def test_output_of_another_program_stays_as_it_is(output):
    assert translate_line(output, "ja") == output
    cause = {"code": "resource-failed", "resource": "db", "monitor": "disk", "detail": output}
    for known in (cause, None):
        assert translate_record(f"db: monitor disk: {output}", "ja", cause=known) == f"db: モニタ disk: {output}"


def test_entry_with_an_id_is_never_matched(monkeypatch):
    monkeypatch.setenv("LC_ALL", "ja_JP.UTF-8")
    text = "pool tank is not imported"
    entry = attach({"code": "RESOURCE-ILL", "text": msg("{output}", output=text)})
    assert localise_entry(entry) == localise_entry({**entry, "text": text}) == text
    assert localise_entry({"code": "RESOURCE-ILL", "text": text}) != text


def test_a_translation_has_the_placeholders_of_its_key():
    for key, text in load_catalogue("ja").items():
        assert set(re.findall(PLACEHOLDER, key)) == set(re.findall(PLACEHOLDER, text)), key
