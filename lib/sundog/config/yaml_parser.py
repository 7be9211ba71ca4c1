"""Parses YAML text into a tree of nodes with source positions. It constructs no Python objects, and raises only
ConfigError.

YAML features that a configuration does not need are rejected: aliases, tags, multiple documents and deep nesting.
"""

import re
from typing import Any

import yaml
from yaml.nodes import Node

from sundog.config import size_limits
from sundog.config.validation_errors import ERROR, ConfigError, Problem, SourcePosition
from sundog.messages import msg

MAX_DEPTH = 20
EMPTY_FILE_REMEDY = msg("begin with 'cluster: NAME'; see docs/reference/configuration.md")


class UnsupportedYaml(yaml.MarkedYAMLError):
    """Well-formed YAML that a configuration may not use. Its `note` is the remedy."""


class RestrictedComposer(yaml.SafeLoader):
    """PyYAML's composer, restricted to the features that a hand-written file needs."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.depth = 0

    def compose_node(self, parent: Node | None, index: Any) -> Node:
        event = self.peek_event()  # type: ignore[no-untyped-call]
        if isinstance(event, yaml.AliasEvent) or getattr(event, "anchor", None):
            raise UnsupportedYaml(
                None,
                None,
                msg("anchors and aliases are not supported"),
                event.start_mark,
                note=msg("write the value out"),
            )
        if getattr(event, "tag", None):
            raise UnsupportedYaml(
                None, None, msg("tags are not supported"), event.start_mark, note=msg("remove the tag")
            )
        if self.depth >= MAX_DEPTH:
            raise UnsupportedYaml(
                None,
                None,
                msg("the file is nested more than {max_depth} levels deep", max_depth=MAX_DEPTH),
                event.start_mark,
            )
        self.depth += 1
        node = super().compose_node(parent, index)
        self.depth -= 1
        return node


def compose(text: str, name: str, begin: str = EMPTY_FILE_REMEDY) -> Node:
    """Parse `text` and return its root node. Raises ConfigError.

    `name` is the file name to use in messages, and `begin` is the remedy for an empty file.
    """

    def fail(mark: SourcePosition, what: str, remedy: str = "") -> ConfigError:
        return ConfigError((Problem(ERROR, name, mark, what, remedy),))

    if size_limits.size_of(text) > size_limits.MAX_FILE_BYTES:
        raise fail(SourcePosition(1, 1), size_limits.larger_than_limit(msg("the file")), size_limits.SHRINK_REMEDY)
    try:
        root = RestrictedComposer(text).get_single_node()
    except yaml.reader.ReaderError as error:
        raise fail(
            position_of_index(text, error.position),
            msg("character {character} is not allowed in YAML", character=ascii(text[error.position])[1:-1]),
            msg("remove it"),
        ) from error
    except yaml.MarkedYAMLError as error:
        found = None if isinstance(error, UnsupportedYaml) else find_paste_artifact(text)
        mark, what, remedy = found or (position_of_error(error), *explain_yaml_error(error))
        raise fail(mark, what, remedy) from error
    except (ValueError, OverflowError) as error:
        # The scanner passes \U escapes and version numbers to chr() and int() without checking them.
        raise fail(
            SourcePosition(1, 1),
            msg("the file is not YAML ({error})", error=error),
            msg("look for a '\\U' or '%YAML' in it"),
        ) from error
    if root is None:
        raise fail(SourcePosition(1, 1), msg("the file is empty"), begin)
    return root


def position_of_index(text: str, index: int) -> SourcePosition:
    before = text[:index]
    return SourcePosition(before.count("\n") + 1, index - before.rfind("\n"))


def position_of_error(error: yaml.MarkedYAMLError) -> SourcePosition:
    mark = error.problem_mark or error.context_mark
    return SourcePosition(mark.line + 1, mark.column + 1) if mark else SourcePosition(1, 1)


#: Text that is not YAML and typically comes from a web page, a word processor or git.
PASTE_ARTIFACTS = (
    (
        re.compile(r"^(?:<{7}|={7}|>{7})(?= |$)", re.MULTILINE),
        msg("unresolved git merge conflict"),
        msg("keep one side, and remove the lines of <, = and >"),
    ),
    (
        re.compile("^[^#\n]*?([\u00a0\u2000-\u200d\u202f\u2060\u3000])", re.MULTILINE),
        msg("an invisible character, or one that only looks like a space"),
        msg("retype the line, which was probably pasted"),
    ),
    (
        re.compile("^[ -]*[a-z][a-z0-9_-]*(\uff1a)", re.MULTILINE),
        msg("a full-width colon after a key"),
        msg("write 'key: value', with a space after the colon"),
    ),
)


def find_paste_artifact(text: str) -> tuple[SourcePosition, str, str] | None:
    """Return the position, problem and remedy of a paste artifact. The parser often reports such an error elsewhere."""
    for pattern, what, remedy in PASTE_ARTIFACTS:
        match = pattern.search(text)
        if match:
            return position_of_index(text, match.start(match.lastindex or 0)), what, remedy
    return None


#: A fragment of PyYAML's error message -> a plainer message and its remedy.
YAML_ERROR_MESSAGES: dict[str, tuple[str, str]] = {
    "'\\t' that cannot start any token": (msg("a tab where YAML requires spaces"), msg("indent with spaces only")),
    "expected <block end>": (
        msg("the indentation does not match the lines above"),
        msg("indent all keys of a section equally"),
    ),
    "expected '<document start>'": (
        msg("the indentation does not match the lines above"),
        msg("start every top-level key in the first column"),
    ),
    "could not find expected ':'": (msg("a key without ':'"), msg("write 'key: value', with a space after the colon")),
    "mapping values are not allowed": (
        msg("a second ':' in one line, or a key indented too far"),
        msg("put a value that has ': ' in it in quotes"),
    ),
    "expected ',' or '}'": (msg("'{' is not closed, or a comma is missing"), msg("write {key: value, key: value}")),
    "expected ',' or ']'": (msg("'[' is not closed, or a comma is missing"), msg("write [value, value]")),
    "unexpected end of stream": (msg("a quote is not closed"), msg("close it")),
    "but found another document": (msg("a second document begins here"), msg("remove '---'")),
}


def explain_yaml_error(error: yaml.MarkedYAMLError) -> tuple[str, str]:
    """Return the problem and the remedy for a parser error, in plainer words if the error is a known one."""
    message = error.problem or msg("unknown")
    if isinstance(error, UnsupportedYaml):
        return message, error.note or ""
    for fragment, explanation in YAML_ERROR_MESSAGES.items():
        if fragment in message:
            return explanation
    return msg("this is not YAML: {output}", output=f"{message} {error.context}" if error.context else message), msg(
        "see docs/reference/configuration.md"
    )
