"""Merges the templates from the source into the PO files of a language, for pkg/translations."""

import re
from codecs import BOM_UTF8
from collections.abc import Mapping
from difflib import get_close_matches
from io import BytesIO
from pathlib import Path

from babel.messages import Catalog, Message
from babel.messages.pofile import read_po, write_po

#: Has a directory of PO files for each language.
SOURCES = Path(__file__).with_name("po")
#: Nothing stores the texts of these areas, so their earlier wordings are not kept.
NEVER_STORED = ("fields", "help", "page")
_PLACEHOLDER = r"\{[A-Za-z_]\w*(?:[!:][^{} ]+)?\}"

#: The context and the ID, which is a pair for a message with a plural.
Key = tuple[str | None, object]


def read_catalogue(path: Path) -> Catalog:
    """Read the PO file, or begin one in the language that its directory names."""
    if path.exists():
        # Babel refuses the previous ID of an obsolete entry, which Poedit and msgmerge write.
        content = re.sub(rb"(?m)^#~\|.*\n", b"", path.read_bytes().removeprefix(BOM_UTF8))
        # It also wants one space after a keyword, where gettext takes any white space.
        content = re.sub(rb'(?m)^(#~)?[ \t]*(msg\w+(?:\[\d+\])?)[ \t]*"', rb'\1\2 "', content)
        return read_po(BytesIO(content), abort_invalid=True)
    catalogue = Catalog(
        path.parent.name,
        header_comment="# Sundog's messages. pkg/translations keeps the IDs in step with the source.",
        project="Sundog",
        version="(all releases)",
        msgid_bugs_address="none",
        last_translator="none",
        language_team="none",
        fuzzy=False,
    )
    catalogue.revision_date = catalogue.creation_date
    return catalogue


def write_catalogue(path: Path, catalogue: Catalog) -> None:
    for entry in (*catalogue, *catalogue.obsolete.values()):
        # Babel guesses these flags. A percent sign is never a placeholder, and gettext's tools do not know {name!r}.
        entry.flags -= {"python-format", "python-brace-format"}
        text = " ".join(forms(entry.id))
        if placeholders(text) and not entry.pluralizable and not re.search("[{}]", re.sub(r"\{\w+\}", "", text)):
            entry.flags.add("python-brace-format")
    catalogue.charset = "utf-8"
    with path.open("wb") as file:
        write_po(file, catalogue, width=0, sort_output=True, include_lineno=False)


def index(catalogue: Catalog) -> dict[Key, Message]:
    """Return the current entries, without the header."""
    return {key_of(entry): entry for entry in catalogue if entry.id}


def key_of(entry: Message) -> Key:
    return entry.context, entry.id


def forms(texts: object) -> tuple[str, ...]:
    """Return the forms of an entry's `id` or `string`."""
    return tuple(texts) if isinstance(texts, (list, tuple)) else (str(texts or ""),)


def placeholders(template: str) -> set[str]:
    return set(re.findall(_PLACEHOLDER, template))


def is_translated(entry: Message) -> bool:
    return all(forms(entry.string)) and not entry.fuzzy


def keeps_placeholders(entry: Message) -> bool:
    """Return whether the translation shows the same values as the English. A plural form need not show the count."""
    optional = {"{count}"} if entry.pluralizable else set()
    expected = placeholders(forms(entry.id)[-1]) - optional
    return all(placeholders(form) - optional == expected for form in forms(entry.string))


def merge(catalogue: Catalog, template: Catalog, elsewhere: Mapping[Key, Message]) -> None:
    """Give the catalogue the IDs of the template. `elsewhere` has the translated entries of the other areas.

    A new ID that resembles a removed one gets its translation, marked as fuzzy. The removed entry becomes obsolete, and
    still translates what was stored under it. Babel's own `update` would drop that entry, and would compare each new ID
    with the whole catalogue.
    """
    before = index(catalogue)
    wanted = index(template)
    earlier = {key_of(entry): entry for entry in catalogue.obsolete.values()}
    removed = {forms(entry.id)[0]: entry for key, entry in before.items() if key not in wanted}
    for entry in before.values():
        catalogue.delete(entry.id, entry.context)
    for key, source in wanted.items():
        known = [entries[key] for entries in (before, elsewhere, earlier) if key in entries]
        entry = max(known, key=is_translated).clone() if known else _suggest(source, removed, catalogue.num_plurals)
        entry.locations = source.locations
        catalogue[entry.id] = entry
    catalogue.obsolete = {
        key: Message(entry.id, entry.string, context=entry.context)
        for key, entry in {**earlier, **before}.items()
        if is_translated(entry) and catalogue.get(entry.id, entry.context) is None
    }


def _suggest(source: Message, removed: Mapping[str, Message], plural_count: int) -> Message:
    similar = get_close_matches(forms(source.id)[0], removed, n=1)
    text = forms(removed[similar[0]].string)[0] if similar else ""
    string = (text,) * plural_count if source.pluralizable else text
    return Message(source.id, string, flags=["fuzzy"] if text else [], context=source.context)


def update(folder: Path, templates: Mapping[str, Catalog]) -> dict[Path, list[Message]]:
    """Update a language's file of each area in `templates`. Return the entries that need a translator."""
    catalogues = {path.stem: read_catalogue(path) for path in sorted(folder.glob("*.po"))}
    translated = {
        key: entry
        for area, catalogue in catalogues.items()
        for key, entry in index(catalogue).items()
        if area != "help" and is_translated(entry)
    }
    unfinished = {}
    for area, template in templates.items():
        path = folder / f"{area}.po"
        if area not in catalogues and not len(template):
            continue
        catalogue = catalogues.get(area) or read_catalogue(path)
        merge(catalogue, template, translated)
        if area in NEVER_STORED:
            catalogue.obsolete.clear()
        write_catalogue(path, catalogue)
        entries = index(catalogue).values()
        unfinished[path] = [entry for entry in entries if not (is_translated(entry) and keeps_placeholders(entry))]
    return unfinished
