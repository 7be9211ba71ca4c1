"""The manual stays readable and whole: short paragraphs, links that lead somewhere, no page that nobody finds."""
import re
from pathlib import Path

import pytest

TOP = Path(__file__).parents[2]
PAGES = [TOP / "README.md", *sorted((TOP / "docs").rglob("*.md"))]
FOR_OPERATORS = [page for page in PAGES if page.parent.name != "developer" or page.name == "timing.md"]


def named(page):
    return str(page.relative_to(TOP))


def prose(page):
    return re.sub(r"(?s)```.*?```|<!--.*?-->", "\n", page.read_text(encoding="utf-8"))


def links(page):
    return [((page.parent / file).resolve() if file else page, anchor)
            for file, anchor in re.findall(r"\]\(([^)#: ]*)(?:#([^)]*))?\)", prose(page))]


def anchors(page):
    return {re.sub(r"[^\w -]", "", one).lower().replace(" ", "-") for one in re.findall(r"(?m)^#+ (.*)", prose(page))}


@pytest.mark.parametrize("page", FOR_OPERATORS, ids=named)
def test_no_paragraph_has_more_than_60_words(page):
    paragraphs = re.split(r"\n\n|\n *(?:[*-]|\d+\.) ", re.sub(r"(?m)^ *[|#].*", "", prose(page)))
    assert [one.strip()[:70] for one in paragraphs if len(re.findall(r"\S*\w\S*", one)) > 60] == []


@pytest.mark.parametrize("page", PAGES, ids=named)
def test_every_link_leads_somewhere(page):
    assert [(file.name, anchor) for file, anchor in links(page)
            if not file.exists() or anchor and anchor not in anchors(file)] == []


def test_the_readme_names_every_page():
    assert sorted(map(named, set(PAGES[1:]) - {file for file, _ in links(PAGES[0])})) == []


def test_pages_that_messages_and_comments_name_are_there():
    cited = {name for path in (TOP / "lib").rglob("*.py")
             for name in re.findall(r"docs/[\w/-]+\.md", path.read_text(encoding="utf-8"))}
    assert [name for name in cited if not (TOP / name).exists()] == []
