"""Finds the features of bash in scripts that /bin/sh runs, which is ksh93 on Solaris and illumos.

The search knows the common features, and skips comments and literal text. It does not parse the shell.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping

from sundog.clusterpro.importer.script_references import Reference
from sundog.text_encodings import decode_text

_SH_FIRST_LINE = re.compile(r"#![ \t]*(?:\S*/env[ \t]+|\S*/)sh(?!\S)")
_COMMAND_START = r"(?:^|[;&|`(){!]|\b(?:if|elif|then|else|while|until|do)[ \t])[ \t]*"
_SOURCE_COMMAND = re.compile(rf"{_COMMAND_START}(?:\.|source)[ \t](.*)", re.MULTILINE)
_SYNTAX = re.compile(
    rf"{_COMMAND_START}(local|declare|shopt|mapfile|readarray|pushd|popd|coproc|compgen)(?![^\s;])|(&>>|\|&(?= *\w))",
    re.MULTILINE,
)
_EXPANSION = re.compile(
    r"\$\{?(BASH_SOURCE|BASH_REMATCH|BASHPID|FUNCNAME|PIPESTATUS|HOSTNAME|E?UID)\b|(\$\{!\w+\}|\$\{\w+[,^]+\}|\$\[)"
)
_DEFINITION = re.compile(r"\b(\w+)(?:=| *\(\))")
_LITERAL = re.compile(
    r"""\\.|(?<![^\s;])\#[^\n]*|'[^']*'|\(\([^()]*\)\)|(?P<string>"(?:\\.|[^"\\])*")"""
    r"""|(?<!<)<<-?[ \t]*(?P<quote>["'\\]?)(?P<end>[A-Za-z_][\w-]*).*?(?:\n\t*(?P=end)$|\Z)""",
    re.DOTALL | re.MULTILINE,
)


def find_bash_features(files: Mapping[str, bytes]) -> Iterator[tuple[str, Reference]]:
    """Yield each file that /bin/sh reads and that needs bash, with its first such feature."""
    texts = {name: _decode(data) for name, data in files.items() if b"\0" not in data}
    for name in sorted(_select_sh_files(texts)):
        feature = _find_first_feature(texts[name])
        if feature:
            yield name, feature


def _decode(data: bytes) -> str:
    """In Shift_JIS, the second byte of a character may look like a backslash."""
    return decode_text(data).removeprefix("\ufeff").replace("\r", "")


def _select_sh_files(texts: Mapping[str, str]) -> set[str]:
    """Return the scripts for /bin/sh, and the libraries that they read, whose own first line has no effect."""
    sourced = {
        name: set(re.findall(r"[\w.@+-]+", " ".join(_SOURCE_COMMAND.findall(text)))) for name, text in texts.items()
    }
    libraries = {word for words in sourced.values() for word in words}
    added = {
        name
        for name, text in texts.items()
        if _SH_FIRST_LINE.match(text)
        or (name.endswith(".sh") and not text.startswith("#!") and posixpath.basename(name) not in libraries)
    }
    selected: set[str] = set()
    while added:
        selected |= added
        named = {word for name in added for word in sourced[name]}
        added = {name for name in texts if posixpath.basename(name) in named} - selected
    return selected


def _find_first_feature(text: str) -> Reference | None:
    code = _LITERAL.sub(_blank, text)
    defined = set(_DEFINITION.findall(code))  # as in `alias local=typeset` or `HOSTNAME=$(hostname)`
    found = []
    for pattern, searched in ((_SYNTAX, code), (_EXPANSION, _LITERAL.sub(_blank_unless_expanded, text))):
        match = next((match for match in pattern.finditer(searched) if match[1] not in defined), None)
        if match:
            found.append(Reference(match[1] or match[2], searched.count("\n", 0, match.end()) + 1))
    return min(found, key=lambda feature: feature.line) if found else None


def _blank(literal: re.Match[str]) -> str:
    return "_" + "\n_" * literal[0].count("\n")


def _blank_unless_expanded(literal: re.Match[str]) -> str:
    is_expanded = literal["string"] or (literal["end"] and not literal["quote"])
    return literal[0].replace("\\$", "") if is_expanded else _blank(literal)
