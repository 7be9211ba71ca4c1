"""A client that commits a numbered row to PostgreSQL every 10 ms, and logs each commit as sunlab.measure.poller does.

usage: python sql_writer.py ADDRESS FILE

It keeps its connection. After an error, it tries a new one every 10 ms. No number is sent twice.
"""

import contextlib
import itertools
import json
import socket
import sys
import time
from collections.abc import Iterator
from typing import IO

from pg8000.exceptions import Error
from pg8000.native import Connection

PORT = 5432
INTERVAL_S = 0.01
#: A server that has just recovered may be slow, so the client waits for its first commit.
FIRST_COMMIT_TIMEOUT_S = 10.0
#: This is shorter than any heartbeat timeout, so the client has left a dead host before another takes over.
COMMIT_TIMEOUT_S = 0.5
INSERT = "INSERT INTO writes VALUES ({}) RETURNING pg_read_file('/proc/sys/kernel/hostname')"


def write_until_error(address: str, numbers: Iterator[int], log: IO[str]) -> None:
    with socket.create_connection((address, PORT), INTERVAL_S) as stream:
        stream.settimeout(FIRST_COMMIT_TIMEOUT_S)
        connection = Connection("postgres", sock=stream, ssl_context=False)
        for number in numbers:
            sent_at = time.time()
            # The driver returns at ReadyForQuery, which follows the commit.
            host = connection.run(INSERT.format(number))[0][0].strip()
            row = {"at": sent_at, "done": time.time(), "service": "db", "n": number, "ok": True, "by": host}
            print(json.dumps(row), file=log, flush=True)
            stream.settimeout(COMMIT_TIMEOUT_S)
            wait_for_interval(sent_at)


def wait_for_interval(began_at: float) -> None:
    time.sleep(max(0.0, began_at + INTERVAL_S - time.time()))


def main(address: str, path: str) -> None:
    numbers = itertools.count()
    with open(path, "w", encoding="utf-8") as log:
        while True:
            began_at = time.time()
            with contextlib.suppress(OSError, Error):
                write_until_error(address, numbers, log)
            wait_for_interval(began_at)


if __name__ == "__main__":
    main(*sys.argv[1:])
