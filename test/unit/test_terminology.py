"""The operators' pages and `--help` use the standard terms of docs/glossary.md. Names in code font are exempt."""

import re

import click

from sundog.cli.main import sundog
from unit.test_manual import PAGES, TOP, named, prose

NONSTANDARD_TERMS = re.compile(
    r"\b(?:time-outs?|could not tell|vote holders?|must be there|if left out|upkeep|(?:is|are|was|were) ill"
    r"|in force|on trial|third vote|two owners)\b",
    re.IGNORECASE,
)


def find_terms(text):
    return NONSTANDARD_TERMS.findall(" ".join(re.sub(r"`[^`]*`", "``", text).split()))


def help_texts(command, name, parent=None):
    """Yield the path and the help of `command` and of all its subcommands. Lines are not wrapped."""
    context = click.Context(command, parent, name, terminal_width=10_000)
    yield context.command_path, command.get_help(context)
    if isinstance(command, click.Group):
        for child in command.list_commands(context):
            yield from help_texts(command.get_command(context, child), child, context)


def test_terms_are_found_across_lines_but_not_in_code_font():
    assert find_terms("A Time-out, if left\n  out. `upkeep` is illegal.") == ["Time-out", "if left out"]


def test_operator_pages_use_standard_terms():
    pages = [page for page in PAGES if TOP / "docs/developer" not in page.parents]
    assert TOP / "docs/reference/commands.md" in pages
    assert [(named(page), term) for page in pages for term in find_terms(prose(page))] == []


def test_help_uses_standard_terms():
    texts = dict(help_texts(sundog, "sundog"))
    assert "sundog group move" in texts
    assert [(path, term) for path, text in texts.items() for term in find_terms(text)] == []
