"""Until when a certificate is good, read from its DER form (RFC 5280, 4.1): ssl tells it only of what it trusts."""

import calendar
import time
from typing import Optional

from sundog.monitor.parts.ber import parts

_VERSION = 0xA0
_UTC_TIME = 0x17
_TIME = 0x18


def end_of(der: bytes) -> Optional[float]:
    """Seconds since 1970; None for what is no certificate."""
    try:
        ((_, whole),) = parts(der)
        inner = [part for part in parts(next(parts(whole))[1]) if part[0] != _VERSION]
        _, (kind, text) = parts(inner[3][1])  # serial number, algorithm, issuer, validity
    except (IndexError, ValueError, StopIteration):
        return None
    if kind not in (_UTC_TIME, _TIME):
        return None
    if kind == _UTC_TIME:
        text = (b"19" if text[:2] >= b"50" else b"20") + text
    try:
        return float(calendar.timegm(time.strptime(text.decode("ascii"), "%Y%m%d%H%M%SZ")))
    except ValueError:
        return None
