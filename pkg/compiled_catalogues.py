"""Compiles the PO files of a language into the files that Sundog reads, for pkg/translations.

The results are committed, so that no build and no installation needs Babel.
"""

import json
from collections.abc import Iterable
from io import BytesIO
from pathlib import Path

from babel.messages import Catalog
from babel.messages.mofile import write_mo
from catalogues import is_translated, key_of, read_catalogue

from sundog.language.translation import CONTEXT_END, HELP_DOMAIN, MESSAGES_DOMAIN, PAGE_FILE


def compile_language(folder: Path) -> dict[str, bytes]:
    """Return the content of each file, by its path in the language's directory of the library."""
    catalogues = {path.stem: read_catalogue(path) for path in sorted(folder.glob("*.po"))}
    help_texts = catalogues.pop("help", Catalog(folder.name))
    return {
        f"LC_MESSAGES/{MESSAGES_DOMAIN}.mo": _encode_for_gettext(folder.name, catalogues.values()),
        f"LC_MESSAGES/{HELP_DOMAIN}.mo": _encode_for_gettext(folder.name, [help_texts]),
        PAGE_FILE: _encode_for_page(catalogues.get("page", Catalog(folder.name))),
    }


def write_language(folder: Path, destination: Path) -> None:
    for name, content in compile_language(folder).items():
        (destination / name).parent.mkdir(parents=True, exist_ok=True)
        (destination / name).write_bytes(content)


def _encode_for_gettext(language: str, catalogues: Iterable[Catalog]) -> bytes:
    """Include the obsolete entries, which translate the IDs that were stored before a message was reworded."""
    obsolete = [entry for catalogue in catalogues for entry in catalogue.obsolete.values()]
    current = [entry for catalogue in catalogues for entry in catalogue]
    entries = {key_of(entry): entry for entry in (*obsolete, *current) if entry.id}
    merged = _UndatedCatalog(language, fuzzy=False)
    for entry in filter(is_translated, entries.values()):
        merged.add(entry.id, entry.string, context=entry.context)
    content = BytesIO()
    write_mo(content, merged)
    return content.getvalue()


class _UndatedCatalog(Catalog):
    """Has only the headers that gettext reads, so that the same translations always give the same bytes."""

    @property
    def mime_headers(self) -> list[tuple[str, str]]:
        return [("Content-Type", "text/plain; charset=utf-8"), ("Plural-Forms", self.plural_forms)]


def _encode_for_page(catalogue: Catalog) -> bytes:
    """An entry without a translation keeps its English, so that the pseudo-language finds its ID."""
    templates = {
        f"{entry.context}{CONTEXT_END}{entry.id}" if entry.context else entry.id: (
            entry.string if is_translated(entry) else entry.id
        )
        for entry in catalogue
        if entry.id
    }
    return json.dumps(templates, ensure_ascii=False, indent=0, sort_keys=True).encode() + b"\n"
