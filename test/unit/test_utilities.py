"""The developer manual lists every standard utility that the product runs or advises, with its conformance cases."""

import ast
import re
from collections.abc import Iterator

import pytest

from unit.test_layers import SUNDOG, sources

TOP = SUNDOG.parents[1]
SCRIPTS = ("smf/*", "pkg/bin/*", "pkg/python", "lib/sundog/**/*.sh", "examples/**/*.sh")
#: The utilities of POSIX and GNU that a script may be tempted to use. The shell's own commands are left out.
UTILITIES = """
awk base64 basename cat chgrp chmod chown cksum cmp comm cp cut date dd df diff dirname du egrep env expr fgrep find
flock fold gawk getconf getent grep gzip head hostname id install ln logger ls md5sum mkdir mkfifo mktemp mv nawk nice
nohup od pargs paste pgrep pkill ps readlink realpath rm rmdir sed seq setpgrp setsid sha256sum sleep sort stat stty su
sync tac tail tar tee timeout touch tr truncate uname uniq uptime wc who xargs
"""
_NAME = f"({'|'.join(UTILITIES.split())})"
_START = r"""(?:^\s*|[;|&({`] *|\) +|: +|(?<!\w)'|(?:\b(?:do|then|else|exec|if|while|until)|!) +)"""
#: What distinguishes a command from an English word: an option, a quoted or numeric operand, a path, or an operator.
_OPERAND = r"""(?= +(?:--?\w|["'$<>/|\d]|\w+(?:=| -\w)|\{\}))"""
_USE = re.compile(
    rf"(?m)(?:/s?bin/{_NAME}(?![\w.-])|(?:\$\(|`|\| +){_NAME}(?=[)`;]|$)|{_START}{_NAME}{_OPERAND})"
    r"""((?: +(?:"[^"\n]*"|'[^'\s]*'|[^\s;|&()`'"]+))*)"""
)


def find_uses(text: str) -> Iterator[tuple[str, str]]:
    """Yield each utility in a text with "", and with each of its options."""
    if "$" not in text:  # backquotes then mark a name in a description
        text = text.replace("`", "")
    position = 0
    while use := _USE.search(text, position):
        name = use[1] or use[2] or use[3]
        yield name, ""
        for option in re.findall(r" (--?[A-Za-z][\w-]*)", re.split(r" /\S*bin/| -exec | {} | [A-Z_]+=", use[4])[0]):
            yield name, option
        position = use.start(4)


def list_texts() -> Iterator[tuple[str, str]]:
    """Yield the file and the text of each shell script, and of each string that is not a docstring."""
    for path in (path for pattern in SCRIPTS for path in TOP.glob(pattern)):
        yield path.name, re.sub(r"(?m)^\s*#.*", "", path.read_text(encoding="utf-8"))
    for path in sources(SUNDOG):
        nodes = list(ast.walk(ast.parse(path.read_text(encoding="utf-8"))))
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
                yield str(path.relative_to(SUNDOG)), node.value


def read_table() -> list[list[str]]:
    page = (TOP / "docs/developer/host-interfaces.md").read_text(encoding="utf-8")
    section = page.partition("\n## Standard utilities\n")[2].partition("\n## ")[0]
    return [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("| `")]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('x=$(stat -c %u "$1") && echo "$x" | xargs -r rm', "stat stat-c xargs xargs-r"),
        ('if sed -i "s/a/b/" "$1"; then date +%s | wc; fi', "sed sed-i wc"),
        ("/usr/bin/timeout", "timeout"),
        ("check 'du -sh {path}'", "du du-sh"),
        ("find the slow requests; sort them, and raise `timeout`", ""),
    ],
)
def test_commands_are_told_from_prose(text, expected):
    assert [name + option for name, option in find_uses(text)] == expected.split()


@pytest.mark.slow
def test_every_utility_and_option_is_listed():
    listed = set()
    for commands, *_ in read_table():
        for name, *words in map(str.split, re.findall("`(.+?)`", commands)):
            listed.update((name, word) for word in ("", *words))
    found = {use: file for file, text in list_texts() for use in find_uses(text)}
    unlisted = [f"{file}: {' '.join(use)}" for use, file in found.items() if use not in listed]
    assert not unlisted, "\n".join(unlisted)
    assert {name for name, _ in listed if name in UTILITIES.split()} == {name for name, _ in found}


def test_every_listed_case_exists():
    suite = "".join(path.read_text(encoding="utf-8") for path in sources(TOP / "test/conformance"))
    cases = {case for row in read_table() for case in re.findall(r"[A-Z]+(?:-[A-Z]+)+", row[-1])}
    assert cases and {case for case in cases if f'@row("{case}-' not in suite} == set()
