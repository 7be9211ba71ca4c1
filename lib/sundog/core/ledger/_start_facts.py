"""The facts that a node reports about the next start of a group.

The checks of resources use this class. It is apart from _node_readiness.py, which would load `dataclasses` and
`inspect` into monitord.
"""

from collections.abc import Collection, Container, Mapping
from typing import NamedTuple


class StartFacts(NamedTuple):
    """A node's facts about the next start of a group: causes by resource (core/placement/_start_outlook.py)."""

    fails_here: Mapping[str, str] = {}
    fails_everywhere: Mapping[str, str] = {}
    doubts: Mapping[str, str] = {}  # these decide nothing, so heartbeats omit them
    down: Collection[str] = ()  # on the owner: the applications that have failed, or are off on request

    def about(self, resources: Container[str]) -> "StartFacts":
        """Return the facts without the findings about other resources."""
        here, everywhere, doubts = (
            {name: cause for name, cause in causes.items() if name in resources}
            for causes in (self.fails_here, self.fails_everywhere, self.doubts)
        )
        return StartFacts(here, everywhere, doubts, self.down)
