"""Forwards TCP connections into a lab.

Usage: forward.py ADDRESS PORT, with a listening socket as standard input. The socket is in the machine's network
namespace, and this process is in that of a lab client. The process puts itself in the background.
"""

import asyncio
import os
import socket
import sys
from contextlib import closing, suppress


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer), suppress(OSError):
        while part := await reader.read(65536):
            writer.write(part)
            await writer.drain()


async def serve(address: str, port: int) -> None:
    running = set()

    async def forward_connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        running.add(asyncio.current_task())
        with closing(writer), suppress(OSError):
            remote_reader, remote_writer = await asyncio.open_connection(address, port)
            await asyncio.gather(copy(reader, remote_writer), copy(remote_reader, writer))
        running.discard(asyncio.current_task())

    await (await asyncio.start_server(forward_connection, sock=socket.socket(fileno=0))).serve_forever()


if __name__ == "__main__" and os.fork() == 0:
    os.setsid()
    asyncio.run(serve(sys.argv[1], int(sys.argv[2])))
