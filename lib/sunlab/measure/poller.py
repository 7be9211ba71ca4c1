"""A client that polls services every few milliseconds and logs each result with its time.

Run it in a client's network namespace: `python -m sunlab.measure.poller --every 0.01 --out FILE web=10.0.0.100:80 …`.
Every poll opens a new TCP connection, so a response proves that the address, the service and (for a write) its disk
work at that moment. Every `--write-each`-th poll is a write, which the server acknowledges only after an fsync.

The output has one JSON object per line. "at" and "done" are the times of sending and of completion, in seconds since
the epoch. "service" is the name, "n" the number of the write or null, "ok" a boolean, and "by" the host that responded
or the error. The poller exits on SIGTERM.
"""

import argparse
import asyncio
import json
import signal
import time
from typing import IO

RESPONSE_TIMEOUT_S = 0.5  # A later response counts as a failure.


async def send_request(host: str, port: int, number: int | None) -> str:
    """Send one request on a new connection, and return the response body.

    Raises OSError, ValueError or asyncio.TimeoutError.
    """
    request = "GET / HTTP/1.0\r\n\r\n" if number is None else f"POST /{number} HTTP/1.0\r\nContent-Length: 0\r\n\r\n"
    reader, writer = await asyncio.open_connection(host, port)
    try:
        writer.write(request.encode())
        response = (await reader.read()).decode()
    finally:
        writer.close()
    head, _, body = response.partition("\r\n\r\n")
    if " 200 " not in head.split("\r\n")[0]:
        raise ValueError(f"answered {head[:40]!r}")
    return body.strip()


class Poller:
    """Polls every service on schedule, regardless of how long individual responses take."""

    def __init__(self, services: dict[str, tuple[str, int]], every_s: float, write_each: int, out: IO[str]) -> None:
        self.services = services
        self.every_s = every_s
        self.write_each = write_each
        self.out = out
        self.running: set[asyncio.Task[None]] = set()
        self.stopping = asyncio.Event()

    async def run(self) -> None:
        loop = asyncio.get_running_loop()
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, self.stopping.set)
        started = loop.time()
        turn = 0
        while not self.stopping.is_set():
            for service in self.services:
                write = turn if turn % self.write_each == 0 else None
                task = loop.create_task(self.poll(service, write))
                self.running.add(task)
                task.add_done_callback(self.running.discard)
            turn += 1
            wait = max(0.0, started + turn * self.every_s - loop.time())
            try:
                await asyncio.wait_for(self.stopping.wait(), wait)
            except TimeoutError:
                pass
        if self.running:
            await asyncio.wait(self.running)

    async def poll(self, service: str, number: int | None) -> None:
        at = time.time()
        host, port = self.services[service]
        try:
            by = await asyncio.wait_for(send_request(host, port, number), RESPONSE_TIMEOUT_S)
            ok = True
        except (TimeoutError, OSError, ValueError) as error:
            by = str(error) or type(error).__name__
            ok = False
        line = {"at": at, "done": time.time(), "service": service, "n": number, "ok": ok, "by": by}
        self.out.write(json.dumps(line) + "\n")
        self.out.flush()


def parse_services(args: list[str]) -> dict[str, tuple[str, int]]:
    """Parse arguments of the form `name=host:port`. Raises ValueError for any other form."""
    services = {}
    for arg in args:
        name, _, endpoint = arg.partition("=")
        host, _, port = endpoint.rpartition(":")
        if not (name and host and port.isdigit()):
            raise ValueError(f"{arg!r} is not NAME=HOST:PORT")
        services[name] = (host.strip("[]"), int(port))
    return services


async def poll_all(options: argparse.Namespace) -> None:
    with open(options.out, "w", encoding="utf-8") as out:
        await Poller(parse_services(options.service), options.every, options.write_each, out).run()


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--every", type=float, default=0.01, help="seconds between polls")
    parser.add_argument("--write-each", type=int, default=5, help="make every Nth poll a write")
    parser.add_argument("--out", required=True)
    parser.add_argument("service", nargs="+", help="NAME=HOST:PORT")
    asyncio.run(poll_all(parser.parse_args()))


if __name__ == "__main__":
    main()
