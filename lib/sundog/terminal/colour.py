"""Colours text for a terminal."""

import os

_COLOURS = ("black", "red", "green", "yellow", "blue", "magenta", "cyan", "white")


def coloured(text: str, style: str) -> str:
    """Apply a style such as "bold red", and ignore its other words. Return plain text with NO_COLOR or TERM=dumb."""
    if not text or os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb":
        return text
    import click  # the daemons import this module, but never colour text

    words = style.split()
    colour = next((word for word in words if word in _COLOURS), None)
    return click.style(text, fg=colour, bold="bold" in words or None)
