"""The tokenizer and parser for the command language of zonecfg(8) (zonecfg_lex.l, zonecfg_grammar.y)."""

from __future__ import annotations

from sunlab.zones import schema

VERBS = {
    "add": "add <resource-type>\n\t(global scope)\nadd <property-name> <property-value>\n\t(resource scope)",
    "cancel": "cancel",
    "clear": "clear <property-name>",
    "commit": "commit",
    "create": "create [-F] [ -a <path> | -b | -t <template> ]",
    "delete": "delete [-F]",
    "end": "end",
    "exit": "exit [-F]",
    "export": "export [-f output-file]",
    "help": "help [commands] [syntax] [usage] [<command-name>]",
    "info": "info [<resource-type> [property-name=property-value]*]",
    "remove": "remove [-F] <resource-type> [ <property-name>=<property-value> ]*\n\t(global scope)\n"
    "remove <property-name> <property-value>\n\t(resource scope)",
    "revert": "revert [-F]",
    "select": "select <resource-type> { <property-name>=<property-value> }",
    "set": "set <property-name>=<property-value>",
    "verify": "verify",
}
PUNCTUATION = "=[]()"
EXTRA_PROPERTY_NAMES = ("options", "value", "priv", "limit", "action", "zonename")


class Token:
    """A token. A `quoted` token was in quotation marks, so it is never punctuation or an option."""

    __slots__ = ("text", "quoted")

    def __init__(self, text: str, quoted: bool = False) -> None:
        self.text = text
        self.quoted = quoted

    @property
    def is_punctuation(self) -> bool:
        return not self.quoted and len(self.text) == 1 and self.text in PUNCTUATION + ","


class ZonecfgSyntaxError(Exception):
    """Parsing stopped at `token`. If `usage` names a subcommand, zonecfg prints its usage instead of the token."""

    def __init__(self, token: str, usage: str = "") -> None:
        super().__init__(token)
        self.token = token
        self.usage = usage


class PropertyValue:
    """A property value. `shape` is simple, complex (in parentheses) or list (in brackets)."""

    __slots__ = ("shape", "items")

    def __init__(self, shape: str, items: list[str]) -> None:
        self.shape = shape
        self.items = items


class Statement:
    """One subcommand: its verb, its options and operands, the property or resource it names, and the values."""

    __slots__ = ("verb", "options", "name", "value", "pairs")

    def __init__(self, verb: str) -> None:
        self.verb = verb
        self.options: list[str] = []
        self.name = ""
        self.value: PropertyValue | None = None
        self.pairs: dict[str, str] = {}


def property_names() -> set[str]:
    result = set(schema.scalars()) | set(schema.ALIASES) | set(EXTRA_PROPERTY_NAMES)
    for kind in schema.kinds().values():
        result |= set(kind.properties)
    return result


def tokenize(line: str) -> list[list[Token]]:
    """Split a line into statements, each a list of tokens. Raises ZonecfgSyntaxError for an unterminated quotation."""
    result: list[list[Token]] = [[]]
    index = 0
    depth = 0
    while index < len(line):
        letter = line[index]
        index += 1
        if letter in " \t":
            continue
        if letter == "#" and not result[-1]:
            break
        if letter == ";":
            result.append([])
        elif letter == '"':
            end = line.find('"', index)
            if end < 0:
                raise ZonecfgSyntaxError("\\n")
            result[-1].append(Token(line[index:end], True))
            index = end + 1
        elif letter in PUNCTUATION or letter == "," and depth:
            depth += (letter in "[(") - (letter in "])")
            result[-1].append(Token(letter))
        else:
            stops = ' \t";=[]()' + ("," if depth else "")
            end = index
            while end < len(line) and line[end] not in stops:
                end += 1
            result[-1].append(Token(line[index - 1 : end]))
            index = end
    return [tokens for tokens in result if tokens]


def token_text(tokens: list[Token], index: int = 0) -> str:
    return tokens[index].text if index < len(tokens) else "\\n"


def parse_statement(tokens: list[Token]) -> Statement:
    """Parse the tokens of one statement. Raises ZonecfgSyntaxError."""
    verb = "help" if tokens[0].text == "?" else tokens[0].text
    if verb not in VERBS:
        raise ZonecfgSyntaxError(verb[:1])
    parsed = Statement(verb)
    rest = tokens[1:]
    while rest and not rest[0].quoted and rest[0].text.startswith("-"):
        parsed.options.append(rest.pop(0).text)
    if verb in ("create", "export") or verb == "help":
        parsed.options += [word.text for word in rest]
        return parsed
    if verb in ("cancel", "commit", "delete", "end", "exit", "revert", "verify"):
        if rest:
            raise ZonecfgSyntaxError(rest[0].text, verb)
        return parsed
    if not rest:
        if verb == "info":
            return parsed
        raise ZonecfgSyntaxError("", verb)
    return _parse_operands(parsed, rest)


def _parse_operands(parsed: Statement, rest: list[Token]) -> Statement:
    """Parse the operands of set, clear, add, remove, select or info."""
    first = rest.pop(0)
    parsed.name = first.text
    if parsed.verb == "set":
        if first.text not in property_names() or token_text(rest) != "=":
            raise ZonecfgSyntaxError(token_text(rest))
        parsed.value = _parse_value(rest[1:])
        return parsed
    if parsed.verb == "clear":
        if first.text not in property_names() or rest:
            raise ZonecfgSyntaxError(token_text(rest) if first.text in property_names() else first.text)
        return parsed
    if first.text in schema.kinds():
        parsed.pairs = _parse_pairs(rest, parsed.verb)
    elif first.text in property_names() and parsed.verb == "info" and not rest:
        pass
    elif first.text in property_names() and parsed.verb in ("add", "remove") and rest:
        parsed.value = _parse_value(rest)
    else:
        raise ZonecfgSyntaxError("", parsed.verb)
    return parsed


def _parse_pairs(rest: list[Token], verb: str) -> dict[str, str]:
    """Parse NAME=VALUE pairs. A single number is the index of an anet or net, as on Solaris."""
    if len(rest) == 1 and rest[0].text.isdigit() and verb in ("remove", "select"):
        return {"": rest[0].text}
    result = {}
    while rest:
        if rest[0].text not in property_names():
            raise ZonecfgSyntaxError(rest[0].text)
        if token_text(rest, 1) != "=":
            raise ZonecfgSyntaxError(token_text(rest, 1))
        if len(rest) < 3 or rest[2].is_punctuation:
            raise ZonecfgSyntaxError(token_text(rest, 2))
        result[rest[0].text] = rest[2].text
        rest = rest[3:]
    return result


def _parse_value(rest: list[Token]) -> PropertyValue:
    if not rest:
        raise ZonecfgSyntaxError("\\n")
    if rest[0].is_punctuation and rest[0].text == "(":
        text, rest = _parse_complex_value(rest)
        parsed = PropertyValue("complex", [text])
    elif rest[0].is_punctuation and rest[0].text == "[":
        items: list[str] = []
        rest = rest[1:]
        while token_text(rest) != "]":
            if not rest:
                raise ZonecfgSyntaxError("\\n")
            if rest[0].text == "(":
                text, rest = _parse_complex_value(rest)
                items.append(text)
            elif rest[0].text == "," and not rest[0].quoted:
                rest = rest[1:]
            else:
                items.append(_item_text(rest))
                rest = rest[_item_length(rest) :]
        parsed = PropertyValue("list", items)
        rest = rest[1:]
    elif rest[0].is_punctuation:
        raise ZonecfgSyntaxError(rest[0].text)
    else:
        parsed = PropertyValue("simple", [rest[0].text])
        rest = rest[1:]
    if rest:
        raise ZonecfgSyntaxError(rest[0].text)
    return parsed


def _item_length(rest: list[Token]) -> int:
    """Return the number of tokens before the punctuation that ends a list item."""
    return next((index for index, word in enumerate(rest) if word.is_punctuation and word.text in ",]"), len(rest))


def _item_text(rest: list[Token]) -> str:
    return "".join(word.text for word in rest[: _item_length(rest)])


def _parse_complex_value(rest: list[Token]) -> tuple[str, list[Token]]:
    end = next((index for index, word in enumerate(rest) if word.is_punctuation and word.text == ")"), -1)
    if end < 0:
        raise ZonecfgSyntaxError("\\n")
    return "".join(word.text for word in rest[: end + 1]), rest[end + 1 :]
