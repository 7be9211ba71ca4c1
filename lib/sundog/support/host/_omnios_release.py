"""Checks that the release of an OmniOS host has the fix for the order in which ZFS replays its intent log.

Every import of a pool after a crash replays that log, and so does every failover after a node failure. `uname -v` has
no patch level, so the release comes from os-release (omniosorg/omnios-build, build/release/build.sh).
"""

import re

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import os_release
from sundog.solaris.host import Host

RELEASE_FILE = "/etc/os-release"
#: The first patch level with the fix, by release (omniosorg/omnios-build, doc/ReleaseNotes.md).
FIXED_PATCH_LEVELS = {151046: "ee", 151054: "ad", 151056: "d"}
#: Every release from this one on has the fix. Development releases have odd numbers, and no patch levels.
FIRST_FIXED_RELEASE = 151058
_VERSION_LINE = re.compile(r"""^VERSION_ID=["']?r(\d{6})([a-z]*)["']?\s*$""", re.MULTILINE)


def check_intent_log_fix(host: Host) -> str:
    """Return the deviation, or "". No other platform names a release that could be judged.

    Raises CommandFailed, and OSError or SundogError if the release is not known.
    """
    if not os_release.read_release(host.run).startswith("omnios-"):
        return ""
    with open(RELEASE_FILE, encoding="utf-8", errors="replace") as file:
        version = _VERSION_LINE.search(file.read())
    if version is None:
        raise SundogError(msg("{path} names no release of OmniOS", path=RELEASE_FILE))
    number, patch_level = version.groups()
    if _has_fix(int(number), patch_level):
        return ""
    return msg("this host runs {output}", output=f"OmniOS r{number}{patch_level}")


def _has_fix(number: int, patch_level: str) -> bool:
    fixed_level = FIXED_PATCH_LEVELS.get(number)
    if fixed_level is None:
        return number >= FIRST_FIXED_RELEASE
    # A patch level counts the weeks since the release: a to z, then aa, ab and so on.
    return (len(patch_level), patch_level) >= (len(fixed_level), fixed_level)
