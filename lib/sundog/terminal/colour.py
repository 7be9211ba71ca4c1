"""Colours for a terminal, by rich. It is imported at the first coloured word, so a pipe never waits for it."""

import os


def coloured(text: str, style: str) -> str:
    """`style` as rich writes it: "bold red". Plain with NO_COLOR, at a dumb terminal, and without rich."""
    if os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb":
        return text
    try:
        from rich.style import Style
    except ImportError:
        return text
    return str(Style.parse(style).render(text))
