# SPDX-License-Identifier: BSD-2-Clause
"""The seeded cases of proxy_differential_test.py, and a connection that plays one between two of Linux's sockets."""
import asyncio
import contextlib
import dataclasses
import random
import socket
import struct

from mangler import FROM_CLIENT, FROM_SERVER, LEGS, PROXY_SIGNATURE, STRAYS, SYN_SHIFTS, TO_SERVER, Fault, Path
from support import RESET_AT_CLOSE, any_address, inside, make_socket
from lab.servers import VIP, VIP6

MTU, KEPT_MAX, IPV6_GROWTH = 1500, 1400, 20  # lb_proxy_fits
GREETING, BACKLOG = b"220 ready\r\n", 1
TCP_CLOSE = 7  # of tcp_info
NO_DELAY = (socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def header_of(client, frontend):
    """Version 2, from two socket addresses."""
    family, code = (socket.AF_INET6, 0x21) if ":" in client[0] else (socket.AF_INET, 0x11)
    body = socket.inet_pton(family, client[0]) + socket.inet_pton(family, frontend[0]) + struct.pack("!HH", client[1], frontend[1])
    return PROXY_SIGNATURE + struct.pack("!BBH", 0x21, code, len(body)) + body


@dataclasses.dataclass(frozen=True)
class Way:
    """server: its machine's name. family: of its address."""
    forward: str
    server: str
    family: int


@dataclasses.dataclass(frozen=True)
class Case:
    """
    opening   "client": it speaks first. "in ACK": with its handshake's ACK. "deferred": to a listener with TCP_DEFER_ACCEPT.
              "server": the client awaits a greeting, which follows the header. "both": neither waits, not even for the header.
    early_fin who closes its direction as soon as it has written: "client", "server" or nobody
    full_s    how long the accept queue is full. It fills between the SYN and the ACK.
    """
    way: Way
    frontend: str
    has_timestamps: bool
    opening: str
    writes: tuple
    answer_size: int
    early_fin: str
    full_s: float
    faults: tuple


def draw_fault(chance, legs):
    kind = chance.choice(("SYN", "ACK", "ACK", "ACK", "data", "data", "data", "FIN"))
    nth = 0 if kind in ("SYN", "FIN") else chance.choice((0, 0, 0, 1, 1, 2))
    action = chance.choice(("lose", "lose", "delay", "delay", "repeat", "stray", "stray"))
    if action == "stray":
        leg = chance.choice([leg for leg in (FROM_CLIENT, FROM_SERVER) if leg in legs])
        return Fault(leg, kind, nth, chance.choice(STRAYS), chance.choice((-1, -1, 0, 0.05)))
    leg = chance.choice([*legs, *(leg for leg in (FROM_CLIENT, TO_SERVER) if leg in legs)])
    return Fault(leg, kind, nth, action, chance.choice({"lose": (0,), "delay": (0.05, 0.05, 0.4), "repeat": (0, 0.05, 0.4)}[action]))


def draw_false_end(chance, legs):
    """A stray segment that seems to end the connection, and a stray SYN that seems to begin the client's next one."""
    leg = chance.choice([leg for leg in (FROM_CLIENT, FROM_CLIENT, FROM_SERVER) if leg in legs])
    action = "far reset" if leg == FROM_CLIENT else chance.choice(("far reset", "new SYN"))
    places = (("ACK", 0), ("data", 0), ("ACK", 1), ("data", 1))
    first = chance.randrange(len(places))
    second = chance.choice((first, chance.randrange(first, len(places))))
    return [Fault(leg, *places[first], action, chance.choice((-1, 0))),
            Fault(FROM_CLIENT, *places[second], chance.choice(list(SYN_SHIFTS)), chance.choice((-1, 0)))]


def draw_faults(chance, legs):
    faults = [draw_fault(chance, legs) for _ in range(chance.choice((0, 1, 1, 2, 2, 3, 4)))]
    if chance.random() < 0.2:
        faults += draw_false_end(chance, legs)
    return tuple(faults)


def draw_writes(chance, is_ipv6, has_timestamps):
    mss = MTU - (60 if is_ipv6 else 40) - (12 if has_timestamps else 0)
    fitting = mss - IPV6_GROWTH - (52 if is_ipv6 else 28)
    at_limit = chance.choice((KEPT_MAX, fitting, fitting + IPV6_GROWTH, mss)) + chance.choice((0, 1))
    return chance.choice(((), (1,), (100,), (at_limit,), (at_limit,), (3000,), (20000,), (2, 100), (100, 100, 100), (100, 3000)))


def draw_case(seed, number, ways):
    chance = random.Random(f"{seed}/{number}")
    way = chance.choice(ways)
    crosses_families = way.forward == "fullnat" and chance.random() < 0.3
    is_ipv6 = (way.family == 6) != crosses_families
    has_timestamps = chance.random() < 0.6
    writes = draw_writes(chance, is_ipv6, has_timestamps)
    opening = chance.choice(("client", "client", "in ACK", "deferred", "server", "both") if writes else ("client", "server", "both"))
    legs = [leg for leg in LEGS if way.forward != "local" or leg not in (TO_SERVER, FROM_SERVER)]
    answer_size, early_fin = chance.choice((10, 3000)), chance.choice(("", "", "client", "server"))
    full_s = chance.choice((0, 0, 0, 0.1, 0.5))
    if way.server != "web" and (opening == "server" or not writes):
        full_s = 0  # with cookies Linux forgets a silent client then, and only a stray segment at the right moment saves it
    return Case(way, VIP6 if is_ipv6 else VIP, has_timestamps, opening, writes, answer_size, early_fin, full_s, draw_faults(chance, legs))


class Connection:
    """One play of a case, with a listener of its own. streams: what the server has read from each socket that it accepted."""

    def __init__(self, case, client, server, port, has_header):
        self.case, self.port, self.path = case, port, Path(case.faults, self._fill_queue)
        self.request, self.answer = (random.Random(size).randbytes(size) for size in (sum(case.writes), case.answer_size))
        self.streams, self.heard, self.errors = [], bytearray(), []
        self._sockets, self._tasks, self._served = contextlib.ExitStack(), [], []
        self._client = self._own(make_socket(client, address=any_address(case.frontend), options=[NO_DELAY]))
        self._listener = self._own(make_socket(server, port=port, address="::", options=[NO_DELAY]))
        self._fillers = [self._own(inside(server, socket.socket)) for _ in range(BACKLOG + 1 if case.full_s else 0)]
        self._has_room = asyncio.Event()
        if case.opening == "deferred" and not case.full_s:
            self._listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 1)
        self._listener.listen(BACKLOG if case.full_s else 16)
        own = (client.ip6 if ":" in case.frontend else client.ip, self._client.getsockname()[1])
        self.header = header_of(own, (case.frontend, port)) if has_header else b""
        self._greeting = GREETING if case.opening in ("server", "both") else b""

    @property
    def is_delivered(self):
        return self.heard == self._greeting + self.answer and self.header + self.request in self.streams

    @property
    def is_closed(self):
        """Have both ends had their FINs acknowledged?"""
        states = {made.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] for made in (self._client, *self._served)}
        return states == {TCP_CLOSE} and not self.errors

    @property
    def has_wrong_bytes(self):
        expected = self.header + self.request
        return not (self._greeting + self.answer).startswith(self.heard) or not all(map(expected.startswith, self.streams))

    @property
    def is_over(self):
        """Has it delivered all, or can it no longer?"""
        return self.is_delivered or any(error.startswith("client") for error in self.errors)

    def start(self):
        self._spawn("client", self._ask())
        self._spawn("listener", self._accept())

    async def close(self):
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._sockets.close()

    def __str__(self):
        return (f"the server read {[len(stream) for stream in self.streams]} of {len(self.header)} + {len(self.request)} bytes, the client "
                f"{len(self.heard)} of {len(self._greeting + self.answer)}; {self.errors}\n{self.path.trace()}")

    def _own(self, made):
        made.setblocking(False)
        return self._sockets.enter_context(made)

    def _spawn(self, role, work):
        async def guarded():
            try:
                await work
            except OSError as error:
                self.errors.append(f"{role}: {error}")
        self._tasks.append(asyncio.create_task(guarded()))

    def _fill_queue(self):
        if self._fillers:
            asyncio.get_running_loop().call_later(self.case.full_s, self._has_room.set)
        while self._fillers:
            filler = self._fillers.pop()
            filler.setsockopt(*RESET_AT_CLOSE)
            filler.connect_ex(("127.0.0.1", self.port))

    @staticmethod
    async def _read(made, into, size=float("inf")):
        """Until `into` has that size, or the stream ends."""
        while len(into) < size and (data := await asyncio.get_running_loop().sock_recv(made, 65536)):
            into += data

    async def _ask(self):
        loop, made = asyncio.get_running_loop(), self._client
        if self.case.opening == "in ACK":  # on a client, this option holds the ACK back for data
            made.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 1)
        await loop.sock_connect(made, (self.case.frontend, self.port))
        if self.case.opening == "server":
            await self._read(made, self.heard, len(GREETING))
        sent = 0
        for size in self.case.writes:
            await loop.sock_sendall(made, self.request[sent:sent + size])
            sent += size
        if self.case.early_fin == "client":
            made.shutdown(socket.SHUT_WR)
        await self._read(made, self.heard)
        if self.case.early_fin != "client":
            made.shutdown(socket.SHUT_WR)

    async def _accept(self):
        if self.case.full_s:
            await self._has_room.wait()
        while True:
            made, peer = await asyncio.get_running_loop().sock_accept(self._listener)
            self._own(made)
            if peer[0] != "::ffff:127.0.0.1":
                self._served.append(made)
                self.streams.append(bytearray())
                self._spawn("server", self._serve(made, self.streams[-1]))

    async def _serve(self, made, stream):
        loop = asyncio.get_running_loop()
        if self.case.opening != "both":
            await self._read(made, stream, len(self.header))
        await loop.sock_sendall(made, self._greeting)
        if self.case.early_fin != "server":
            await self._read(made, stream, len(self.header + self.request))
        await loop.sock_sendall(made, self.answer)
        made.shutdown(socket.SHUT_WR)
        await self._read(made, stream)
