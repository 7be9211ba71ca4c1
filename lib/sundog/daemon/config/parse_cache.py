"""Parses and compares configurations, and keeps the last results: a change is first checked and then applied."""

import asyncio
from collections.abc import Mapping
from functools import partial

from sundog.config.diff import ConfigDiff, diff
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.daemon.tasks import in_thread

_LARGE_SOURCE_CHARS = 4096


class ParseCache:
    def __init__(self, loop: asyncio.AbstractEventLoop, types: Mapping[str, type], active: Cluster, node: str) -> None:
        self._node = node
        self._loop = loop
        self._types = types
        self.last_parsed = active
        self._last_diff: tuple[Cluster, Cluster, ConfigDiff] | None = None

    async def parse_config(self, source: str, files: Mapping[str, str]) -> Cluster:
        """Parse a configuration, as it applies to this node. Raises ConfigProblem.

        A large file is parsed in a thread, so that it does not delay heartbeats.
        """
        if (source, files) != (self.last_parsed.source, self.last_parsed.files):
            parse_source = partial(parse, source, name="cluster.yaml", types=self._types, files=files)
            parsed = parse_source() if len(source) < _LARGE_SOURCE_CHARS else await in_thread(self._loop, parse_source)
            self.last_parsed = parsed.at_node(self._node)
        return self.last_parsed

    def difference(self, old: Cluster, new: Cluster) -> ConfigDiff:
        """Compare two configurations.

        The last result is kept, because the preview, the apply and this node's own update all need the same one.
        """
        compared = self._last_diff  # read once: the thread that defines units calls this too
        if compared is None or compared[0] is not old or compared[1] is not new:
            compared = (old, new, diff(old, new))
            self._last_diff = compared
        return compared[2]
