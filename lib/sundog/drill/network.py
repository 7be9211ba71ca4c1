"""Keeps what a drill starts in the global zone off the network."""

import os
from collections.abc import Sequence

from sundog.drill.events import NotTried
from sundog.messages import msg

PPRIV = "/usr/bin/ppriv"


def without_network(argv: Sequence[str]) -> list[str]:
    """Return the command so that neither it nor its descendants can open a TCP, UDP or SCTP socket. Raises NotTried."""
    if not os.path.exists(PPRIV):
        raise NotTried(msg("this host lacks {ppriv}, which keeps a drill off the network", ppriv=PPRIV))
    return [PPRIV, "-e", "-s", "A-net_access", *argv]
