"""The error about a mistyped value is Japanese in all its parts: the kind of value, the objection and the remedy."""

import ast
import re

import pytest
from message_sources import ROOT

from sundog.config import fields
from sundog.console.builder.field_help import build_form_schema
from sundog.language.translation import translate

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
@pytest.mark.translation
def test_no_english_remains(kind, text):
    with pytest.raises(fields.BadValue) as refused:
        kind.parse(text)
    japanese = [translate(part, "ja") for part in (refused.value.what, refused.value.remedy)]
    assert not re.search(r"\b(it|is|an?|the|write)\b", " ".join(japanese))


@pytest.mark.translation
def test_every_kind_of_value_has_its_japanese():
    build_form_schema()  # loads the kinds that the types define
    classes = [fields.Field]
    for known in classes:
        classes += known.__subclasses__()
    kinds = [one.kind for one in classes if one.__module__.startswith("sundog.") and re.match("(an?|the) ", one.kind)]
    assert len(kinds) > 40 and [kind for kind in kinds if re.match("(an?|the) ", translate(kind, "ja"))] == []


def test_every_objection_to_a_value_has_an_id():
    sources = (path.read_text(encoding="utf-8") for path in ROOT.rglob("*.py"))
    methods = [
        ast.unparse(node)
        for source in sources
        if "def objection(cls" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.FunctionDef) and node.name in ("objection", "refusal")
    ]
    objections = re.findall(r"""(msg\()?['"](its? [^'"]+)""", "\n".join(methods))
    assert len(objections) > 60 and [text for call, text in objections if not call] == []
