# SPDX-License-Identifier: BSD-2-Clause
"""Servers on loopback whose answers are known, for load_test.py and tests/nightly/load-peers."""
import asyncio
import contextlib
import inspect
import re
import socket
import struct
import threading

CLOSE, RESET, SILENCE = "close", "reset", "silence"


def ok(name=b"alpha"):
    body = name + b" says hello\n"
    return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\nX-Backend: %s\r\n\r\n%s" % (len(body), name, body)


def status(code):
    return b"HTTP/1.1 %d Planted\r\nContent-Length: 0\r\n\r\n" % code


async def after(seconds, reply):
    await asyncio.sleep(seconds)
    return reply


class Server:
    """
    answer(number of the connection, number of the request among all, request) returns bytes, CLOSE, RESET, SILENCE or a
    tuple of those; a coroutine is awaited first. Numbers begin at 1. With echo, a request is a line.
    """

    def __init__(self, answer, tls=None, echo=False, address="127.0.0.1"):
        self.answer, self.echo, self.connections, self.requests, self.last = answer, echo, 0, 0, None
        self.loop = asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(self.listen(address, tls))
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    async def listen(self, address, tls):
        server = await asyncio.start_server(self.serve, address, 0, ssl=tls, limit=1 << 20)
        self.port = server.sockets[0].getsockname()[1]
        return server

    def run(self):
        self.loop.run_forever()
        self.server.close()
        for task in asyncio.all_tasks(self.loop):
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                self.loop.run_until_complete(task)
        self.loop.run_until_complete(asyncio.sleep(0))
        self.loop.close()

    async def replies(self, connection, request):
        self.requests += 1
        self.last = request
        reply = self.answer(connection, self.requests, request)
        reply = await reply if inspect.isawaitable(reply) else reply
        return [part for part in (reply if isinstance(reply, tuple) else (reply,)) if part is not SILENCE]

    async def read(self, reader):
        head = await reader.readuntil(b"\n" if self.echo else b"\r\n\r\n")
        length = re.search(rb"Content-Length: (\d+)", head)
        return head + (await reader.readexactly(int(length[1])) if length else b"")

    async def serve(self, reader, writer):
        self.connections += 1
        mine = self.connections
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, OSError, asyncio.CancelledError):
            while True:
                for reply in await self.replies(mine, await self.read(reader)):
                    if reply is RESET:
                        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    if reply in (CLOSE, RESET):
                        return
                    writer.write(reply)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()


class UdpServer(Server, asyncio.DatagramProtocol):
    """A connection's number is the client's port."""

    async def listen(self, address, tls):
        transport, _ = await self.loop.create_datagram_endpoint(lambda: self, (address, 0))
        self.port = transport.get_extra_info("sockname")[1]
        return transport

    def datagram_received(self, data, addr):
        async def reply():
            for part in await self.replies(addr[1], data):
                self.server.sendto(part, addr)
        self.loop.create_task(reply())
