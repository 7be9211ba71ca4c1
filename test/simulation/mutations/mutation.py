"""A mutation: one small change to the source of the core that removes a guard."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

_TOKEN = re.compile(
    r"""
      \#.*                                                         # a comment
    | [fr]? (?: "{3}(?s:.*?)"{3} | "(?:\\.|[^"\\\n])*" | '(?:\\.|[^'\\\n])*' )  # a string
    | \d+\.\d+ | \w+                                               # a number or a name
    | [-+*/|&<>=!:]= | [^\s\\]                                     # an operator
    """,
    re.VERBOSE,
)


@dataclass(frozen=True)
class Mutation:
    """Replaces `old` by `new` in lib/sundog/core/`module`.py.

    `old` must occur exactly once. White space, line breaks, comments and trailing commas do not count, so the source
    can be formatted freely. If `new` has several lines, they are indented like the line on which `old` begins.

    `survives` explains why the simulator finds no failure without the guard. If it is empty, the mutant must be killed.
    """

    module: str
    old: str
    new: str
    survives: str = ""

    @property
    def name(self) -> str:
        return f"{self.module}: {short(self.old)} -> {short(self.new)}"

    def applied(self, source: str) -> str:
        """Return the mutated source. Raise ValueError unless `old` occurs exactly once."""
        tokens = tokenize(source)
        texts = [token[0] for token in tokens]
        wanted = [token[0] for token in tokenize(self.old)]
        found = [index for index, text in enumerate(texts) if text == wanted[0]]
        found = [index for index in found if texts[index : index + len(wanted)] == wanted]
        if len(found) != 1:
            raise ValueError(f"{self.module}.py has {len(found)} occurrences of {self.old!r}")
        before = source[: tokens[found[0]].start()]
        after = source[tokens[found[0] + len(wanted) - 1].end() :]
        line = before.rpartition("\n")[2]
        indentation = " " * (len(line) - len(line.lstrip()))
        return before + self.new.replace("\n", "\n" + indentation) + after


def tokenize(text: str) -> list["re.Match[str]"]:
    """Return the tokens of Python source or of a fragment of it, without comments and trailing commas."""
    tokens: list[re.Match[str]] = []
    for token in _TOKEN.finditer(text):
        if token[0] in (")", "]", "}") and tokens and tokens[-1][0] == ",":
            tokens.pop()
        if not token[0].startswith("#"):
            tokens.append(token)
    return tokens


def short(text: str) -> str:
    return " ".join(text.split()) or "nothing"


def of(module: str, *changes: tuple[str, ...]) -> Iterator[Mutation]:
    return (Mutation(module, *change) for change in changes)
