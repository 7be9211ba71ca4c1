"""Compares files of zonecfg(8) subcommands by the zone that they describe, and not by their text.

Comments, white space, line endings and quotes have no meaning. Nor has the order of properties, or of resources of
different types. The order of resources of one type counts wherever a brand may derive something from it, such as the
slot of a guest's network interface. In doubt two files differ, which costs a restart but never loses a change.

Every node decides by itself whether a change restarts a zone, so a change of these rules needs a format.
"""

import re
from typing import NamedTuple

#: Each word begins with a quote, which tells it from punctuation.
Statement = tuple[str, ...]

_UNQUOTED_BOOTARGS = re.compile(r'(?m)^set bootargs=([^\s";=]+[ =]+[^\s";][^\n";]*)$')
#: As in zonecfg_lex.l, a comma separates words only within brackets or parentheses.
_TOKEN = re.compile(r'"([^"\n]*)"?|([^ \t\n";=\[\]()]+)|([^ \t])')
_TOKEN_IN_LIST = re.compile(r'"([^"\n]*)"?|([^ \t\n",;=\[\]()]+)|([^ \t])')
_NESTING = {"[": 1, "(": 1, "]": -1, ")": -1}
_NO_EFFECT_AT_END = (('"verify',), ('"commit',), ('"exit',))
_NO_AUTOBOOT = ('"set', '"autoboot', "=", '"false')
_UNORDERED_TYPES = ('"admin', '"attr', '"dataset', '"rctl')


class _Resource(NamedTuple):
    type: str
    statements: list[Statement]

    def get(self, name: str) -> str:
        """Return the value of a property, or "" if it is not set."""
        values = [statement[-1][1:] for statement in self.statements if statement[:2] == ('"set', f'"{name}')]
        return values[-1] if values else ""


def normalize(text: str) -> str:
    """See `normalize` in resource/parts/_zone/zone_file.py."""
    text = text.replace("\ufeff", "").rstrip("\x1a").replace("\r\n", "\n").replace("\r", "\n")
    text = _UNQUOTED_BOOTARGS.sub(r'set bootargs="\1"', text)
    return text if text.endswith("\n") or not text else text + "\n"


def has_same_meaning(text: str, other: str) -> bool:
    return text == other or find_meaning(text) == find_meaning(other)


def find_meaning(text: str) -> list[Statement]:
    """Return the file's statements in a canonical order.

    A file with more than `create`, `set` and `add`, such as `select` or `remove`, keeps its order.
    """
    statements = _split_statements(normalize(text))
    while statements and statements[-1] in _NO_EFFECT_AT_END:
        statements.pop()
    parts = _split_resources(statements)
    if parts is None:
        return statements
    zone, *resources = parts
    if zone.get("autoboot") == "false":
        zone.statements[:] = [statement for statement in zone.statements if statement[:2] != _NO_AUTOBOOT[:2]]
    for part in parts:
        # Stable, so the statements about one property keep their order.
        part.statements.sort(key=lambda statement: statement[1])
    unordered = _list_unordered_types(statements, resources)
    resources.sort(key=lambda resource: (resource.type, resource.statements if resource.type in unordered else []))
    blocks = ([('"add', resource.type), *resource.statements, ('"end',)] for resource in resources)
    return [statements[0], *zone.statements, *(statement for block in blocks for statement in block)]


def find_global_value(text: str, name: str) -> str:
    """Return the value that the file gives to a global property, or "". The property's name must be unique."""
    return _Resource("", _split_statements(normalize(text))).get(name)


def _split_statements(text: str) -> list[Statement]:
    statements = []
    for line in text.split("\n"):
        tokens: list[str] = []
        position = 0
        depth = 0
        while match := (_TOKEN_IN_LIST if depth > 0 else _TOKEN).search(line, position):
            position = match.end()
            quoted, word, punctuation = match.groups()
            if not tokens and match[0].startswith("#"):
                break
            if punctuation == ";":
                statements.append(tuple(tokens))
                tokens = []
                depth = 0
            else:
                depth += _NESTING.get(punctuation, 0)
                tokens.append(punctuation or f'"{word or quoted}')
        statements.append(tuple(tokens))
    return [statement for statement in statements if statement]


def _split_resources(statements: list[Statement]) -> list[_Resource] | None:
    """Return the global properties and then the resources, or None if the file is not that simple."""
    if not statements or statements[0][0] != '"create':
        return None
    parts = [_Resource("", [])]
    current = parts[0]
    for statement in statements[1:]:
        is_in_resource = current is not parts[0]
        if len(statement) > 2 and (statement[0] == '"set' or statement[0] == '"add' and is_in_resource):
            current.statements.append(statement)
        elif len(statement) == 2 and statement[0] == '"add' and not is_in_resource:
            current = _Resource(statement[1], [])
            parts.append(current)
        elif statement == ('"end',) and is_in_resource:
            current = parts[0]
        else:
            return None
    return parts if current is parts[0] else None


def _list_unordered_types(statements: list[Statement], resources: list[_Resource]) -> list[str]:
    """A kernel zone numbers its devices in the file's order, and a file system may be mounted within another."""
    types = list(_UNORDERED_TYPES)
    if not any("solaris-kz" in word for statement in statements for word in statement):
        types.append('"device')
    directories = sorted(resource.get("dir").rstrip("/") + "/" for resource in resources if resource.type == '"fs')
    if not any(inner.startswith(outer) for outer, inner in zip(directories, directories[1:])):
        types.append('"fs')
    return types
