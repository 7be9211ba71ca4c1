"""The error about a mistyped value is Japanese in all its parts: the kind of value, the objection and the remedy."""

import ast
import re

import pytest
from message_sources import ROOT

from sundog.config import fields
from sundog.language import load_catalogue, translate_line

MISTYPED = {
    fields.Name: ("1n", "n1.example.com", "n" * 33),
    fields.Address: ("10.0.0", "10.0.0.1/24"),
    fields.Cidr: ("10.0.0.1", "10.0.0.0/24", "10.0.0.255/24"),
    fields.Network: ("10.0.0.1/24",),
    fields.PoolName: ("mirror", "rpool"),
    fields.RawPartition: ("c0t5d0s6", "/dev/dsk/c0t5d0s6"),
    fields.Fmri: ("apache24", "svc:/network/http"),
    fields.Duration: ("5", "5sec", "0s"),
}


@pytest.mark.parametrize("kind, text", [(kind, text) for kind, texts in MISTYPED.items() for text in texts])
def test_no_english_remains(kind, text):
    with pytest.raises(fields.BadValue) as refused:
        kind.parse(text)
    japanese = [translate_line(part, "ja") for part in (refused.value.what, refused.value.remedy)]
    assert not re.search(r"\b(it|is|an?|the|write)\b", " ".join(japanese))


def test_every_kind_of_value_has_its_japanese():
    sources = (path.read_text(encoding="utf-8") for path in ROOT.rglob("*.py"))
    kinds = {kind for source in sources for kind in re.findall(r'(?m)^    kind = "((?:an?|the) .+)"$', source)}
    assert len(kinds) > 40 and sorted(kinds - load_catalogue("ja").keys()) == []


def literal_objections():
    """Yield the complete sentences in the methods of classes that object to a value."""
    sources = (path.read_text(encoding="utf-8") for path in ROOT.rglob("*.py"))
    for source in (source for source in sources if "def objection(cls" in source):
        for method in ast.walk(ast.parse(source)):
            if isinstance(method, ast.FunctionDef) and method.name in ("objection", "refusal"):
                yield from re.findall(r'(?<!["f])"(its? [^"]+)"', ast.get_source_segment(source, method))


def test_every_objection_to_a_value_has_its_japanese():
    objections = set(literal_objections())
    assert len(objections) > 60 and [text for text in objections if translate_line(text, "ja").isascii()] == []
