"""Partitions between local processes, without privileges: each peer listener is behind a relay that can stall."""

import asyncio
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Self

from harness.ports import HOST


class Network:
    """`pids` gives the process of each running node. Traffic between `side` and the other nodes waits."""

    def __init__(self, pids: Callable[[], dict[str, int]]) -> None:
        self.side: frozenset[str] = frozenset()
        self.pids = pids
        self.servers: list[asyncio.Server] = []
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        asyncio.run_coroutine_threadsafe(self.close(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def relay(self, name: str, port: int) -> str:
        """The URL at which the other nodes reach this node's port."""
        starting = asyncio.start_server(partial(self.serve, name, port), HOST, 0)
        server = asyncio.run_coroutine_threadsafe(starting, self.loop).result()
        self.servers.append(server)
        return f"http://{HOST}:{server.sockets[0].getsockname()[1]}"

    async def close(self) -> None:
        """Called after the nodes have ended, so every connection ends by itself."""
        self.side = frozenset()
        for server in self.servers:
            server.close()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)

    async def serve(self, name: str, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ports = writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]
        source: str | None = None

        async def pump(incoming: asyncio.StreamReader, outgoing: asyncio.StreamWriter) -> None:
            nonlocal source
            with suppress(OSError):
                while data := await incoming.read(65536):
                    if self.side and source is None:
                        source = self.owner(*ports)
                    while self.side and (not source or (source in self.side) != (name in self.side)):
                        await asyncio.sleep(0.05)
                    outgoing.write(data)
                    await outgoing.drain()
            outgoing.close()

        with suppress(OSError):
            node_reader, node_writer = await asyncio.open_connection(HOST, port)
            await asyncio.gather(pump(reader, node_writer), pump(node_reader, writer))
        writer.close()

    def owner(self, source_port: int, relay_port: int) -> str:
        """The node that opened a connection; empty if it has closed it."""
        rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
        ends = f":{source_port:04X}", f":{relay_port:04X}"
        sockets = {f"socket:[{row[9]}]" for row in rows if (row[1][-5:], row[2][-5:]) == ends}
        for name, pid in self.pids().items():
            with suppress(OSError):
                for descriptor in Path(f"/proc/{pid}/fd").iterdir():
                    with suppress(OSError):
                        if os.readlink(descriptor) in sockets:
                            return name
        return ""
