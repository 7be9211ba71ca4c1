"""forward.py ADDRESS PORT: leads connections into a lab, from the listening socket that is its standard input.

The socket belongs to the machine's network, this process to that of a lab's client. It goes into the background.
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

    async def lead(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        running.add(asyncio.current_task())
        with closing(writer), suppress(OSError):
            far_reader, far_writer = await asyncio.open_connection(address, port)
            await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))
        running.discard(asyncio.current_task())

    await (await asyncio.start_server(lead, sock=socket.socket(fileno=0))).serve_forever()


if __name__ == "__main__" and os.fork() == 0:
    os.setsid()
    asyncio.run(serve(sys.argv[1], int(sys.argv[2])))
