"""Cuts output between lines. A cut line is dropped whatever it contains, because half a secret is not recognised."""

from __future__ import annotations


def keep_start(output: str | bytes, limit: int) -> str:
    """Return the whole lines among the first `limit` characters or bytes."""
    if len(output) <= limit:
        return _decode(output)
    start = _decode(output[:limit])
    return start[: max(start.rfind("\n"), start.rfind("\r")) + 1]


def keep_end(output: str | bytes, limit: int) -> str:
    """Return the whole lines among the last `limit` characters or bytes. Read one more, to show whether it is cut."""
    if len(output) <= limit:
        return _decode(output)
    end = _decode(output[-limit - 1 :])
    return max(end.partition("\n")[2], end.partition("\r")[2], key=len)


def _decode(output: str | bytes) -> str:
    return output.decode("utf-8", "replace") if isinstance(output, bytes) else output
