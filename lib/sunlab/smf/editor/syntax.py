"""Parses svccfg's command language (svccfg.l, svccfg.y): words, quoted strings and multi-line value lists. No I/O."""

import re
from collections.abc import Iterator
from typing import NamedTuple

MAX_TOKEN_BYTES = 1024  # bytes (YYLMAX)


class SvccfgError(Exception):
    """A subcommand failed. The message is printed on stderr."""


class SvccfgSyntaxError(SvccfgError):
    """A line is not a valid command."""

    def __init__(self) -> None:
        super().__init__("Syntax error.")


class TokenTooLong(SvccfgError):
    """A token does not fit into the buffer of lex(1), which reports this on stdout."""

    def __init__(self) -> None:
        super().__init__(f"Input string too long, limit {MAX_TOKEN_BYTES}")


class Word(NamedTuple):
    """A token. `kind` is "word", "string" or one of the signs = ( ) >. The text of a string includes its quotes."""

    kind: str
    text: str


class Command(NamedTuple):
    line: int  # the line on which it ends, counted from 1
    words: tuple[Word, ...]


_TOKEN = re.compile(
    r'(?P<blank>[ \t]+)|(?P<comment>#[^\n]*)|(?P<word>[^ \t\n">=()]+)|(?P<string>"(?:[^"\\]|\\.)*")'
    r"|(?P<sign>[=()>])|(?P<newline>\n)",
    re.DOTALL,
)


def parse_commands(text: str) -> Iterator[Command]:
    """Yield the commands one by one, so that those before an error are executed.

    Raise `SvccfgSyntaxError` or `SvccfgError` at an error.
    """
    position = 0
    line = 1
    depth = 0
    words: list[Word] = []
    text = text if text.endswith("\n") else text + "\n"
    while position < len(text):
        match = _TOKEN.match(text, position)
        if match is None:
            raise SvccfgError(f"unrecognized character {text[position]}")
        position = match.end()
        kind = match.lastgroup or ""
        token = match.group()
        # The end of a word or a comment is found only by reading one more byte.
        if len(token.encode(errors="replace")) + (kind != "string") > MAX_TOKEN_BYTES:
            raise TokenTooLong()
        line += token.count("\n")
        if kind == "newline":
            if depth <= 0:
                if words:
                    yield Command(line - 1, tuple(words))
                words = []
                depth = 0
        elif kind == "string":
            words.append(Word("string", re.sub(r"\\(.)", r"\1", token, flags=re.DOTALL)))
        elif kind == "sign":
            depth += {"(": 1, ")": -1}.get(token, 0)
            words.append(Word(token, token))
        elif kind == "word":
            words.append(Word("word", token))
    if words:
        raise SvccfgSyntaxError()


def unquote_all(words: "tuple[Word, ...] | list[Word]") -> list[str]:
    """Return the texts of words and strings, without quotes. Raise `SvccfgSyntaxError` if there is a sign among
    them.
    """
    if any(w.kind not in ("word", "string") for w in words):
        raise SvccfgSyntaxError()
    return [unquote(w) for w in words]


def unquote(word: Word) -> str:
    return word.text[1:-1] if word.kind == "string" else word.text


class Assignment(NamedTuple):
    """`group/property = [type:] value` or `(values)`. `kind` is the type as written, with its colon."""

    path: str
    kind: str | None
    values: tuple[Word, ...]
    is_list: bool


def parse_assignment(words: tuple[Word, ...]) -> Assignment:
    """Parse the arguments of setprop. Raise `SvccfgSyntaxError` if they are malformed."""
    if len(words) < 3 or words[0].kind != "word" or words[1].kind != "=":
        raise SvccfgSyntaxError()
    rest = list(words[2:])
    kind = None
    if len(rest) > 1 and rest[0].kind == "word":
        kind = rest.pop(0).text
    if rest[0].kind == "(" and rest[-1].kind == ")":
        unquote_all(rest[1:-1])
        return Assignment(words[0].text, kind, tuple(rest[1:-1]), True)
    if len(rest) != 1:
        raise SvccfgSyntaxError()
    unquote_all(rest)
    return Assignment(words[0].text, kind, tuple(rest), False)


def split_redirection(words: tuple[Word, ...]) -> tuple[list[str], str | None]:
    """Return the operands, and the file after `>` or None. Raise `SvccfgSyntaxError` if they are malformed."""
    signs = [at for at, word in enumerate(words) if word.kind == ">"]
    if not signs:
        return unquote_all(words), None
    if len(words) != signs[0] + 2:
        raise SvccfgSyntaxError()
    return unquote_all(words[: signs[0]]), unquote(words[-1])
