"""Colours text for a terminal. rich is imported on first use, so output to a pipe never pays for the import."""

import os


def coloured(text: str, style: str) -> str:
    """Apply a rich style such as "bold red". Return plain text with NO_COLOR, at a dumb terminal, or without rich."""
    if os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb":
        return text
    try:
        from rich.style import Style
    except ImportError:
        return text
    return str(Style.parse(style).render(text))
