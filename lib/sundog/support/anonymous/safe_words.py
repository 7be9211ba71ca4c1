"""The words that reveal nothing about a site: those in Sundog's own source, and those that the system prints."""

import builtins
import errno
import os
import re
import signal
from functools import cache, lru_cache
from pathlib import Path

import sundog

#: Words in the output of svcs, zpool, ipadm, dladm and uname, in SMF's and systemd's logs, and in tracebacks.
_SYSTEM = """
jan feb mar apr may jun jul aug sep oct nov dec mon tue wed thu fri sat sun am pm utc gmt min mins hr hrs day days
sunos solaris illumos omnios openindiana smartos generic pc sparc amd linux gnu smp average users stime impact dependent
administrator restarter rereading executing exited explanation repeatedly temporarily transitioning uninitialized
enabled disabled dumped core fatal delivered contract ckpoint expandsz frag cap dedup health altroot alloc cksum scrub
scrubbed resilver resilvered resilvering unavail faulted degraded healthy unrecoverable sufficient insufficient replicas
functioning corruption permanent detected persistent addrobj addrconf dhcp static inaccessible tentative phys aggr mtu
bridge etherstub igb ixgbe bge bnx nge vioif vmxnet excl ipkg lipkg sparse traceback recent most usr
initialized man quickly corefile occurred treating dropping throttling accessible corrected determine experienced
intervention manually possibly resulting unaffected deactivated successfully consumed debian ubuntu preempt
"""


@cache
def common_words() -> frozenset[str]:
    """Return the words in lower case. A word is a run of ASCII letters."""
    texts = [
        _SYSTEM,
        *dir(builtins),
        *errno.errorcode.values(),
        *map(os.strerror, errno.errorcode),
        *(number.name for number in signal.Signals),
        *"abcdefghijklmnopqrstuvwxyz",
    ]
    texts += [path.read_text(encoding="utf-8") for path in Path(sundog.__file__).parent.rglob("*.py")]
    return frozenset(re.findall("[a-z]+", " ".join(texts).lower()))


@lru_cache(maxsize=1 << 16)
def is_common(token: str) -> bool:
    """Return whether `token` consists only of common words and digits, like `net0` or `c1t0d0s6`."""
    return token.isascii() and common_words().issuperset(re.findall("[a-z]+", token.lower()))
