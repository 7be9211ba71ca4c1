"""Forwards an old module path to its new module, for a daemon of the previous release that is still running.

The package delivers this file at each path in `FORWARDED` of pkg/generate. All other processes use sundog/aliases.txt.
"""

import sys
from functools import partial

from sundog import aliases

# Such a daemon may have read the table of its own release, which lacks the later moves.
if __name__ not in aliases.read_table():
    aliases.read_table().clear()
aliases.forward(__name__, outdated=("sundog.resource.parts.zonefile",))
# A thread that has waited for this import receives this module, not its replacement.
__getattr__ = partial(getattr, sys.modules[__name__])
