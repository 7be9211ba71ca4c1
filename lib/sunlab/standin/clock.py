"""A wall clock that a test can set for the product's Python processes on one node.

On Linux all nodes share the real one.
"""

import datetime
import time
from typing import Any


def follow_offset(path: str) -> None:
    """Make `time` and `datetime` run ahead by the number of seconds in the file `path`."""
    host_time = time.time

    def node_time() -> float:
        with open(path, encoding="ascii") as file:
            return host_time() + float(file.read())

    class NodeDatetime(datetime.datetime):
        @classmethod
        def now(cls, tz: datetime.tzinfo | None = None) -> Any:
            return cls.fromtimestamp(node_time(), tz)

    vars(time).update(time=node_time, time_ns=lambda: int(node_time() * 1e9))
    vars(datetime)["datetime"] = NodeDatetime
