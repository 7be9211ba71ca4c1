"""The comment by which an exported cluster.yaml names its version, so that applying it undoes no later change."""

import re
from typing import Optional

_LINE = r"# sundog: based on configuration (\d{1,9}) of cluster (\S+)"


def line(version: int, cluster: str) -> str:
    return f"# sundog: based on configuration {version} of cluster {cluster}"


def split(source: str, cluster: str) -> tuple[str, Optional[int]]:
    """The text without the comment, and the version that it names; None: there is none for this cluster."""
    whole = re.compile(rf"^{_LINE}[ \t]*\r?\n", re.MULTILINE)
    found = whole.search(source)
    return whole.sub("", source), int(found[1]) if found and found[2] == cluster else None


def renew(file: str, version: int, cluster: str) -> None:
    """The file has been applied: the next edit of it is based on `version`. Raises OSError."""
    with open(file, "r+b") as opened:
        text = re.sub(_LINE.encode(), line(version, cluster).encode(), opened.read(), count=1)
        opened.seek(0)
        opened.write(text)
        opened.truncate()
