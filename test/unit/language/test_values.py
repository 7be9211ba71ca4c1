"""The error about a mistyped value is Japanese in all its parts: the kind of value, the objection and the remedy."""

import re

import pytest

from sundog.config import fields
from sundog.language import load_catalogue, translate_line
from unit.language.source_messages import ROOT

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
