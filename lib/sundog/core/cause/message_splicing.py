"""Fits a message into a line of the ledger, and keeps its IDs."""

from sundog.message_cuts import is_in_template, splice
from sundog.messages import edit, join, msg


def parenthesise_first_clause(verdict: str) -> str:
    """Put parentheses around the verdict up to its first semicolon that is not in parentheses itself."""
    end = verdict.find("; ")
    while end >= 0 and verdict.count("(", 0, end) > verdict.count(")", 0, end):
        end = verdict.find("; ", end + 1)
    return parenthesise(verdict, len(verdict) if end < 0 else end)


def parenthesise(text: str, end: int) -> str:
    """Put `text[:end]` in parentheses. If `end` is within a template, a translation has them around the whole text."""
    if end >= len(text):
        return join("", ("(", text, ")"))
    closed = splice(text, end, end + 1, ")" + text[end])
    if not is_in_template(text, end):
        return "(" + closed
    enclosed = msg("({text})", text=closed)
    return splice(enclosed, len(enclosed) - 1, len(enclosed))


def one_line(text: str) -> str:
    """Replace each run of white space by one blank."""
    return edit(text, lambda part: " ".join(part.split()))
