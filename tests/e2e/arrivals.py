# SPDX-License-Identifier: BSD-2-Clause
"""HTTP clients that arrive at a steady rate, whatever becomes of the earlier ones, and a record of each."""
import dataclasses
import errno
import os
import selectors
import socket
import struct
import threading
import time

from support import inside

PATIENCE_S = 30
BURST = 32  # new clients in one turn. A loop that has fallen behind must still serve the earlier ones
TCP_INFO_SIZE, TOTAL_RETRANSMISSIONS_AT = 104, 100


@dataclasses.dataclass
class Arrival:
    """Times are of time.monotonic(). result: the server's name, or what went wrong."""
    began: float
    connected: float = 0
    ended: float = 0
    repeated_syn: bool = False
    is_served: bool = False
    result: str = "timeout"

    @property
    def wait_s(self):
        return (self.connected or self.ended) - self.began


class Arrivals:
    """with Arrivals(...) as arrivals: ...; then arrivals.all. count: it ends by itself after so many."""

    def __init__(self, machine, address, port, rate, count=None, padding=0):
        self.all = []
        self._peer, self._rate, self._count = (address, port), rate, count
        self._request = f"GET / HTTP/1.0\r\nPadding: {'x' * padding}\r\n\r\n".encode()
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=inside, args=(machine, self._run))

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exception):
        if not self._count:
            self._is_over.set()
        self._thread.join()

    def served_since(self, moment):
        """The names of the servers that have answered later clients."""
        return {each.result for each in self.all[-200:] if each.began > moment and each.is_served}

    def _has_more(self):
        return not self._is_over.is_set() and len(self.all) != self._count

    def _run(self):
        began = time.monotonic()
        with selectors.DefaultSelector() as selector:
            while self._has_more() or selector.get_map():
                for _ in range(BURST):
                    if self._has_more() and len(self.all) < (time.monotonic() - began) * self._rate:
                        self._open(selector)
                for key, _ in selector.select(0.002):
                    self._work(selector, key.fileobj, key.data)
                oldest = next(iter(selector.get_map().values()), None)
                if oldest and time.monotonic() - oldest.data.began > PATIENCE_S:
                    self._end(selector, oldest.fileobj, oldest.data, "timeout")

    def _open(self, selector):
        made = socket.socket(socket.AF_INET6 if ":" in self._peer[0] else socket.AF_INET)
        made.setblocking(False)
        self.all.append(Arrival(time.monotonic()))
        selector.register(made, selectors.EVENT_WRITE, self.all[-1])
        number = made.connect_ex(self._peer)
        if number not in (0, errno.EINPROGRESS):
            self._end(selector, made, self.all[-1], os.strerror(number))

    def _work(self, selector, made, arrival):
        try:
            if arrival.connected:
                name = made.recv(4096).partition(b"\r\n\r\n")[2].decode().strip()
                arrival.is_served = bool(name)
                self._end(selector, made, arrival, name or "closed")
            else:
                self._ask(selector, made, arrival)
        except OSError as error:
            self._end(selector, made, arrival, error.strerror)

    def _ask(self, selector, made, arrival):
        info = made.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO_SIZE)
        arrival.repeated_syn = struct.unpack_from("I", info, TOTAL_RETRANSMISSIONS_AT)[0] > 0
        number = made.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if number in (0, errno.ECONNRESET):  # a reset in SYN-SENT shows as a refusal
            arrival.connected = time.monotonic()
        if number:
            raise OSError(number, os.strerror(number))
        made.send(self._request)
        selector.modify(made, selectors.EVENT_READ, arrival)

    @staticmethod
    def _end(selector, made, arrival, result):
        arrival.result, arrival.ended = result, time.monotonic()
        selector.unregister(made)
        made.close()
