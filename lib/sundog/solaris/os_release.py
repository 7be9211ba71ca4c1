"""Reads and compares operating system releases, as far as `uname -v` gives them an order."""

import re

from sundog.system.run import CommandFailed, Run

UNAME = "/usr/bin/uname"
QUERY_TIMEOUT_S = 20.0
#: Solaris 11.4 (11.4.42.111.0) and OmniOS (omnios-r151050-1f2e3d). OpenIndiana names a commit, which has no order.
_RELEASE_PATTERNS = (re.compile(r"(\d+(?:\.\d+)+)$"), re.compile(r"omnios-r(\d+)\b"))


def read_release(run: Run) -> str:
    """Return the output of `uname -v`. Raises CommandFailed."""
    result = run([UNAME, "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return result.out.strip()


def is_solaris(run: Run) -> bool:
    """Return whether the host runs Oracle Solaris rather than illumos. Raises CommandFailed."""
    return read_release(run).startswith("11.")


def is_later(candidate: str, other: str) -> bool:
    """Return whether `candidate` is known to be a later release than `other`."""
    candidate_version = _parse_release(candidate)
    other_version = _parse_release(other)
    return (
        candidate_version is not None
        and other_version is not None
        and candidate_version[0] == other_version[0]
        and candidate_version[1] > other_version[1]
    )


def _parse_release(text: str) -> tuple[int, tuple[int, ...]] | None:
    """Return the index of the matching pattern and the version numbers, or None if no pattern matches."""
    for kind, pattern in enumerate(_RELEASE_PATTERNS):
        match = pattern.match(text)
        if match:
            return kind, tuple(int(part) for part in match.group(1).split("."))
    return None
