"""A conversation as the file of a socket, for drivers and http.client: what they read keeps to its bounds."""

import io
from contextlib import suppress
from typing import Any

from sundog.monitor.parts.verdicts import NotServed, NotTold

MOST_IN_ALL = 4 << 20


class Raw(io.RawIOBase):
    def __init__(self, talk: Any) -> None:
        self._talk = talk

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: "memoryview") -> int:  # type: ignore[override]
        data = self._talk.some(len(buffer))
        buffer[: len(data)] = data
        return len(data)


class File:
    """What a driver reads from and writes to; it may believe a length that a server has made up."""

    def __init__(self, talk: Any) -> None:
        self._talk = talk
        self._out = b""

    def read(self, count: int) -> bytes:
        if count > MOST_IN_ALL:
            raise NotTold(f"{self._talk.where} announces {count >> 20} MiB in one answer", tells=True)
        data: bytes = self._talk.exactly(count, MOST_IN_ALL)
        return data

    def write(self, data: bytes) -> None:
        self._out += data

    def flush(self) -> None:
        data = self._out
        self._out = b""
        with suppress(NotServed):  # why it has hung up stands in what it has said
            self._talk.send(data)

    def close(self) -> None:
        pass
