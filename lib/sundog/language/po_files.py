"""Reads the PO files of a language.

Python's gettext reads only compiled files. Reading the sources spares a build step, and also finds the obsolete entries
(#~), which a compiler drops: they translate the IDs that were stored before a message was reworded.
"""

import gettext
import json
import re
from codecs import BOM_UTF8
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

#: Separates the context from the ID in a key, as in gettext.
CONTEXT_END = "\x04"
#: The catalogue of the command's help. It is read only for --help, and may translate a text in its own way.
HELP = "help"

_ENTRY = re.compile(
    r'^(#,.*\bfuzzy\b.*\n(?:#.*\n)*)?(?:msgctxt\s*"(.*)"\n)?msgid\s*"(.*)"\n(?:msgid_plural\s*".*\n)?'
    r'msgstr(?:\[0\])?\s*"(.*)"\n((?:msgstr\[\d+\]\s*".*\n)*)',
    re.MULTILINE,
)


class PoTranslations(gettext.NullTranslations):
    """The translations in some PO files. Whatever is missing, fuzzy or unreadable stays English."""

    def __init__(self, paths: Iterable[Path]) -> None:
        super().__init__()
        self.forms = {key: forms for key, forms in read_entries(paths) if all(forms)}
        self._choose_form = _parse_plural_rule(self.forms.pop("", [""])[0])

    def gettext(self, message: str) -> str:
        return self.forms.get(message, [message])[0]

    def pgettext(self, context: str, message: str) -> str:
        return self.forms.get(context + CONTEXT_END + message, [message])[0]

    def ngettext(self, msgid1: str, msgid2: str, n: int) -> str:
        if msgid1 not in self.forms:
            return super().ngettext(msgid1, msgid2, n)
        return self.forms[msgid1][self._choose_form(n)]


def find_po_files(language: str, for_help: bool = False) -> list[Path]:
    paths = sorted(Path(__file__).with_name(language).glob("*.po"))
    return [path for path in paths if (path.stem == HELP) == for_help]


def find_page_files(language: str) -> list[Path]:
    """Return the file with the texts of the console's JavaScript, if the language has one."""
    return [path for path in find_po_files(language) if path.stem == "page"]


def read_entries(paths: Iterable[Path]) -> Iterator[tuple[str, list[str]]]:
    """Yield each key with its translated forms, which are empty if they are fuzzy. Obsolete entries come first."""
    obsolete = []
    current = []
    for path in paths:
        try:
            text = _read_text(path)
        except (OSError, LookupError, UnicodeError):
            continue
        for block in text.split("\n\n"):
            if "#~" in block:
                obsolete.append(re.sub(r"(?m)^#~(?!\|)[ \t]*", "", block))
            else:
                current.append(block)
    unwrapped = "\n\n".join([*obsolete, *current, ""]).replace('"\n"', "")
    for fuzzy, context, template, first, others in _ENTRY.findall(unwrapped):
        key = context + CONTEXT_END + template if context else template
        forms = [first, *re.findall('"(.*)"', others)] if others else [first]
        try:
            yield _unescape(key), [""] if fuzzy else [_unescape(form) for form in forms]
        except ValueError:
            continue


def _read_text(path: Path) -> str:
    """Decode a file as its header says, and drop what editors add: a byte order mark, and spaces around lines."""
    content = path.read_bytes().removeprefix(BOM_UTF8)
    declared = re.search(rb"Content-Type: text/plain; charset=([-\w]+)", content)
    text = content.decode(declared[1].decode() if declared else "utf-8")
    return "\n".join(map(str.strip, text.split("\n")))


def _unescape(text: str) -> str:
    return json.loads(f'"{text}"', strict=False) if "\\" in text else text


def _parse_plural_rule(header: str) -> Callable[[int], int]:
    try:
        return gettext.c2py(header.partition(" plural=")[2].partition(";")[0])
    except ValueError:
        return lambda count: 0
