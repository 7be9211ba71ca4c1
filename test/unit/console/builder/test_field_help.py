"""Every field of the builder has a title, a meaning, a default, a link into the manual, and their Japanese."""

import re

import pytest
from catalogues import SOURCES, read_catalogue

from sundog.config.load import validate
from sundog.config.yaml_editor import with_value
from sundog.console.builder import field_help
from sundog.console.manual import Manual
from sundog.language.translation import translate
from sundog.resource import parameters


def walk(schema, path="", required=False):
    """Yield the path of every field, its schema, and whether it is required."""
    if "meaning" in schema or path.endswith(">"):
        yield path, schema, required
    for name, child in schema.get("properties", {}).items():
        if "const" not in child:
            assert "meaning" in child, f"{path}.{name}"
            is_required = name in schema.get("required", ()) or name == "nodes" or f"{path}.{name}" == ".links"
            yield from walk(child, f"{path}.{name}", is_required)
    for branch in schema.get("allOf", ()):
        yield from walk(branch["then"], f"{path}<{branch['if']['properties']['type']['const']}>")
    for child in (*schema.get("anyOf", ()), schema.get("items"), schema.get("additionalProperties")):
        if isinstance(child, dict):
            yield from walk(child, path)


@pytest.fixture(scope="module")
def fields():
    return list(walk(field_help.build_translatable_schema()))


def texts_to_translate(fields):
    """Return every text that has words in it. A value in backticks, and an example of one word, are literal."""
    texts = []
    for _, field, _ in fields:
        texts += [field.get(part, "") for part in ("title", "meaning", "defaultText")]
        values = (field, field.get("items"), field.get("additionalProperties"))
        texts += [value["example"] for value in values if isinstance(value, dict) and " " in value.get("example", "")]
    return [text for text in dict.fromkeys(texts) if text and not re.fullmatch("`[^`]*`", text)]


def test_every_field_has_a_title_a_meaning_and_a_default(fields):
    assert len(fields) > 500
    assert [path for path, field, _ in fields if re.split("[.<]", path.rstrip(">"))[-1] == field["title"]] == []
    keys = [(path, field, required) for path, field, required in fields if not path.endswith(">")]
    assert [path for path, field, _ in keys if not field["meaning"]] == []
    assert [path for path, field, required in keys if not required and not field.get("defaultText")] == []


def test_every_manual_link_leads_to_a_page_and_a_heading(fields):
    manual = Manual()
    for link in {field["manual"] for _, field, _ in fields}:
        page, _, anchor = link.partition("#")
        assert f' id="{anchor}'.encode() + b'"' * bool(anchor) in manual.read(page), link


@pytest.mark.translation
def test_every_text_has_its_japanese_with_the_same_literals(fields):
    texts = texts_to_translate(fields)
    # A name, such as IPMI, is its own translation.
    listed = read_catalogue(SOURCES / "ja/fields.po")
    japanese = {text: translate(text, "ja") for text in texts}
    assert [text for text in texts if japanese[text] == text and text not in listed] == []
    for text in texts:
        assert set(re.findall("`[^`]*`", text)) == set(re.findall("`[^`]*`", japanese[text])), text


BASE = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {x: {type: lan, network: 10.0.0.0/24}}
quorum: {holders: {x: {type: witness, address: 10.0.0.9}}}
groups:
  x:
    nodes: [n1, n2]
    resources: {x: {type: zpool, pool: tank}}
    monitors: {m: {type: pool, pool: tank}}
"""
#: Where the fields of these paths are in BASE.
PLACES = {
    "": "",
    ".timing": "timing",
    ".recovery": "recovery",
    ".protection": "protection",
    ".protection.processes": "protection.processes",
    ".protection.memory": "protection.memory",
    ".protection.root_disk": "protection.root_disk",
    ".nodes": "nodes.n1",
    ".links<lan>": "links.x",
    ".quorum.holders<witness>": "quorum.holders.x",
    ".groups": "groups.x",
    ".groups.resources<zpool>.watch": "groups.x.resources.x.watch",
    ".groups.monitors<pool>": "groups.x.monitors.m",
    ".groups.monitors<pool>.recovery": "groups.x.monitors.m.recovery",
}


def test_writing_a_stated_default_changes_nothing(fields):
    def model(text):
        cluster = validate(text, name="cluster.yaml", types=parameters(), fetch=str).cluster
        values = vars(cluster)
        return {name: value for name, value in values.items() if name not in ("source", "digest", "setting_formats")}

    text = BASE
    for path, field, _ in fields:
        section, _, key = path.rpartition(".")
        literal = re.fullmatch(r"`(\w[^`]*|/[^`]*)`", field.get("defaultText", ""))
        if literal and section in PLACES:
            text = with_value(text, [*filter(None, PLACES[section].split(".")), key], literal[1])
    assert text.count("\n") > 30
    assert model(text) == model(BASE)
