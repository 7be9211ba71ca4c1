"""Translates causes, journal entries and health problems: by ID, or by code if they come from an older release.

The catalogue lists the English clauses of each code with their translations. A cause is rendered from its fields. A
journal entry or a problem takes its cause from its fields too, and the other values from the clauses of its own code. A
rendering replaces only English text that says exactly the same, so no fact is lost: whatever else the text holds, such
as the wording of an earlier release, goes to matching.py.
"""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

from sundog.language import ENGLISH, current_language
from sundog.language.matching import PLACEHOLDER, CodeTable, fill, read_files, translate_line, translate_value
from sundog.language.translation import translate
from sundog.message_codec import restore
from sundog.messages import Message

Record = Mapping[str, Any]

#: The clauses of this cause code are also the forms of {check} in the other codes.
_CHECK_RESULT = "resource-failed"
#: Stands for the cause while the text around it is translated.
_CAUSE_MARK = "\ufffc"


@cache
def load_codes(language: str, kind: str) -> CodeTable:
    """Return the table of one kind of code: causes, events or problems."""
    return read_files(language, f"codes/{kind}.json")


def render_cause(cause: Record, language: str) -> Iterator[tuple[str, str]]:
    """Yield each English clause that the cause's fields can fill, with its translation. The fullest comes first."""
    detail = cause.get("detail")
    fields = {**cause, "why": detail, "text": detail}
    for english, translated in load_codes(language, "causes").get(cause.get("code", ""), {}).items():
        names = set(re.findall(PLACEHOLDER, english)) - {"check"}
        if not all(fields.get(name) for name in names):
            continue
        originals = {name: str(fields[name]) for name in names}
        values = {name: translate_value(name, value, language, english) for name, value in originals.items()}
        checks = render_cause({**cause, "code": _CHECK_RESULT}, language) if "{check}" in english else [("", "")]
        for check, translated_check in checks:
            yield fill(english, {**originals, "check": check}), fill(translated, {**values, "check": translated_check})


def translate_record(text: str, language: str, kind: str = "", code: str = "", cause: Record | None = None) -> str:
    """Translate the text of a record that has this code, and perhaps a cause."""
    if language == ENGLISH or isinstance(text, Message):
        return translate(text, language)
    clauses = load_codes(language, kind).get(code, {}) if kind else {}
    for english, translated in render_cause(cause, language) if isinstance(cause, dict) else ():
        before, found, after = f": {text}; ".rpartition(f": {english}; ")
        if found and _CAUSE_MARK not in text:
            head = translate_line(f"{before}: {_CAUSE_MARK}"[2:], language, clauses).replace(_CAUSE_MARK, translated)
            return f"{head}。{translate_line(after[:-2], language, clauses)}" if after else head
    return translate_line(text, language, clauses)


def localise_reason(text: str, cause: Record | None) -> str:
    """Translate the reason for a group's state, or for a recorded failure."""
    return translate_record(text, current_language(), cause=cause)


def localise_entry(entry: Record) -> str:
    """Translate the text of a journal entry. An operator's note stays as it was written."""
    text = str(restore(entry)["text"])
    if entry["code"] == "NOTE":
        return translate(text)
    fields = entry.get("fields")
    cause = fields.get("cause") if isinstance(fields, dict) else None
    return translate_record(text, current_language(), "events", str(entry["code"]), cause)


def localise_problem(problem: Record, key: str) -> str:
    """Translate the `message` or the `remedy` of a health problem."""
    return translate_record(problem[key], current_language(), "problems", problem["code"])
