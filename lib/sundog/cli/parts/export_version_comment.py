"""The comment in an exported cluster.yaml that records its base version, so that applying it undoes no later change."""

import re

_LINE = r"# sundog: based on configuration (\d{1,9}) of cluster (\S+)"


def format_stamp(version: int, cluster: str) -> str:
    return f"# sundog: based on configuration {version} of cluster {cluster}"


def split(source: str, cluster: str) -> tuple[str, int | None]:
    """Return the text without the comment, and the recorded version, or None if there is none for this cluster."""
    pattern = re.compile(rf"^{_LINE}[ \t]*\r?\n", re.MULTILINE)
    match = pattern.search(source)
    return pattern.sub("", source), int(match[1]) if match and match[2] == cluster else None


def renew(file: str, version: int, cluster: str) -> None:
    """Record `version` as the base of a file that has just been applied. Raises OSError."""
    with open(file, "r+b") as opened:
        text = re.sub(_LINE.encode(), format_stamp(version, cluster).encode(), opened.read(), count=1)
        opened.seek(0)
        opened.write(text)
        opened.truncate()
