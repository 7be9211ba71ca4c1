"""The pages and anchors to which messages and the console refer, now or in the last release, are in the manual."""

import ast
import re
from pathlib import Path

import pytest

from sundog.console.manual import Manual
from unit.compatibility.releases import COMMITS

pytestmark = pytest.mark.slow

LIBRARY = Path(__file__).parents[3] / "lib"
IN_MESSAGE = re.compile(r"docs/([\w/.-]+)\.md(?:#([\w-]+))?")
IN_CONSOLE = re.compile(r'manual(?:: "?|/)([\w/.-]+)\.html(?:#([\w-]+))?')


def find_printed_addresses(source):
    """Return the page and anchor of each address in the strings of a module, except in its docstrings."""
    nodes = list(ast.walk(ast.parse(source))) if IN_MESSAGE.search(source) else []
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    strings = [str(node.value) for node in nodes if isinstance(node, ast.Constant) and node not in docstrings]
    return set(IN_MESSAGE.findall(" ".join(strings)))


def find_addresses(library):
    addresses = set()
    for path in (library / "sundog").rglob("*"):
        if path.suffix == ".py":
            addresses |= find_printed_addresses(path.read_text(encoding="utf-8"))
        elif path.suffix in (".yaml", ".js", ".html"):
            text = path.read_text(encoding="utf-8")
            addresses.update(IN_MESSAGE.findall(text), IN_CONSOLE.findall(text))
    return addresses


def has_address(manual, page, anchor):
    name = f"{page}.html"
    return name in manual.names.values() and (not anchor or f' id="{anchor}"'.encode() in manual.read(name))


@pytest.fixture(scope="module")
def manual():
    return Manual()


@pytest.mark.parametrize("release", [max(COMMITS), "today"])
def test_every_address_leads_to_a_page_and_its_anchor(release, library_of, manual):
    addresses = find_addresses(LIBRARY if release == "today" else library_of(release))
    assert addresses
    assert sorted(address for address in addresses if not has_address(manual, *address)) == []


def test_a_missing_page_or_anchor_in_a_message_is_found(manual):
    addresses = find_printed_addresses('"docs/internal.md"\nprint(f"{x}: docs/gone.md, docs/index.md#gone")')
    assert addresses == {("gone", ""), ("index", "gone")}
    assert not any(has_address(manual, *address) for address in addresses)
