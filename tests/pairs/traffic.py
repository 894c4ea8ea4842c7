# SPDX-License-Identifier: BSD-2-Clause
"""Clients, backends and taps: sockets in the lab's namespaces, all on this process's event loop."""
import asyncio
import contextlib
import dataclasses
import ipaddress
import json
import socket
import struct

from lab import namespace

ANSWER_S = 10
QUESTION, HEALTH = b"who?\n", b"health?\n"
PROXY_SIGNATURE, PROXY_FIXED_BYTES = b"\r\n\r\n\0\r\nQUIT\n", 16
PROXY_ADDRESS_BYTES = {0x11: 4, 0x21: 16}
ETH_P_ALL, ETH_BYTES, GUE_BYTES, SO_RCVBUFFORCE = 3, 14, 12, 33
CLIENT_MSS = 1111  # marks their SYNs through any translation
SYN, ACK = 0x02, 0x10


@contextlib.contextmanager
def entered(network):
    """This thread is in the network namespace at that path. Await nothing meanwhile."""
    with open("/proc/thread-self/ns/net", "rb", buffering=0) as own, open(network, "rb", buffering=0) as other:
        namespace.setns(other.fileno())
        try:
            yield
        finally:
            namespace.setns(own.fileno())


def bound_socket(network, kind, address, port):
    with entered(network):
        made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind | socket.SOCK_NONBLOCK)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, port != 0)
    made.bind((address, port))
    return made


@dataclasses.dataclass
class Answer:
    """What the backend saw. proxied: the client that a PROXY header named."""
    backend: str
    port: int
    source: str
    source_port: int
    proxied: str


class Flow:
    """A client's TCP connection or UDP flow. The SYN leaves at once."""

    def __init__(self, network, kind, source, destination):
        self.socket = bound_socket(network, kind, *source)
        if kind == socket.SOCK_STREAM:
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, CLIENT_MSS)
        self.socket.connect_ex(destination)
        self.client = source[0]
        self.answer = None

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.socket.close()

    def is_connected(self):
        with contextlib.suppress(OSError):
            return bool(self.socket.getpeername())
        return False

    async def ask(self, patience_s=ANSWER_S):
        loop = asyncio.get_running_loop()
        async with asyncio.timeout(patience_s):
            await loop.sock_sendall(self.socket, QUESTION)
            text = await loop.sock_recv(self.socket, 1000)
        if not text:
            raise ConnectionAbortedError("the backend has closed the connection")
        self.answer = Answer(**json.loads(text))
        return self.answer


class Backend:
    """
    One service's program in a server, a namespace or a task. A sick one fails its health check, and still serves.
    A hung one reads no new connection. It still accepts them, because a full backlog would make it ignore SYNs.
    """

    def __init__(self, label, network):
        self.label, self.network = label, network
        self.is_sick = self.is_hung = False
        self.datagrams = set()  # all that it has got
        self._listeners = []
        self._received = {}  # by connection
        self._loop = asyncio.get_running_loop()

    def listen(self, address, port):
        stream = bound_socket(self.network, socket.SOCK_STREAM, address, port)
        stream.listen()
        datagrams = bound_socket(self.network, socket.SOCK_DGRAM, address, port)
        self._loop.add_reader(stream, self._accept, stream)
        self._loop.add_reader(datagrams, self._reply, datagrams)
        self._listeners += [stream, datagrams]

    def stop_listening(self):
        while self._listeners:
            self._close(self._listeners.pop())

    def close(self):
        self.stop_listening()
        for connection in list(self._received):
            self._close(connection)

    def _close(self, one):
        self._loop.remove_reader(one)
        self._received.pop(one, None)
        one.close()

    def _answer(self, own, peer, proxied=""):
        return json.dumps(vars(Answer(self.label, own.getsockname()[1], *peer[:2], proxied))).encode()

    def _reply(self, datagrams):
        with contextlib.suppress(OSError):
            text, peer = datagrams.recvfrom(1000)
            self.datagrams.add(text)
            datagrams.sendto(self._answer(datagrams, peer), peer)

    def _accept(self, listener):
        with contextlib.suppress(BlockingIOError):
            connection, peer = listener.accept()
            connection.setblocking(False)
            self._received[connection] = b""
            if not self.is_hung:
                self._loop.add_reader(connection, self._serve, connection, peer)

    def _serve(self, connection, peer):
        with contextlib.suppress(OSError):
            data = connection.recv(1000)
            self._received[connection] += data
            if data.endswith(QUESTION):
                connection.send(self._answer(connection, peer, _proxied(self._received[connection])))
            elif data.endswith(HEALTH) and self.is_sick:
                connection.shutdown(socket.SHUT_WR)
            elif data.endswith(HEALTH):
                connection.send(b"well")
            if data:
                return
        self._close(connection)


def _proxied(stream):
    if not stream.startswith(PROXY_SIGNATURE):
        return ""
    size = PROXY_ADDRESS_BYTES[stream[len(PROXY_SIGNATURE) + 1]]
    return str(ipaddress.ip_address(stream[PROXY_FIXED_BYTES:][:size]))


@dataclasses.dataclass
class Segment:
    """A TCP segment on a link. sender: a MAC. tunnel: "ipip", "gue" or None. is_clients: it is no health check."""
    sender: bytes
    tunnel: str
    tunnel_port: int
    destination: str
    source_port: int
    port: int
    flags: int
    is_clients: bool


def _split_ip(packet):
    """(protocol, destination, payload)"""
    if len(packet) > 20 and packet[0] == 0x45:
        return packet[9], packet[16:20], packet[20:]
    if len(packet) > 40 and packet[0] >> 4 == 6:
        return packet[6], packet[24:40], packet[40:]
    return None, None, b""


def _parse(frame):
    protocol, destination, payload = _split_ip(frame[ETH_BYTES:])
    tunnel = tunnel_port = None
    if protocol in (socket.IPPROTO_IPIP, socket.IPPROTO_IPV6):
        tunnel = "ipip"
        protocol, destination, payload = _split_ip(payload)
    elif protocol == socket.IPPROTO_UDP:
        tunnel, tunnel_port = "gue", int.from_bytes(payload[2:4])
        protocol, destination, payload = _split_ip(payload[GUE_BYTES:])
    if protocol != socket.IPPROTO_TCP or len(payload) < 24:
        return None
    *header, first_option = struct.unpack_from("!HH9xB8xH", payload)
    return Segment(frame[6:12], tunnel, tunnel_port, str(ipaddress.ip_address(destination)), *header, first_option == CLIENT_MSS)


@contextlib.contextmanager
def tapped(network, ports, flags=SYN):
    """Yields a list that afterwards holds the segments that arrived: SYNs to these ports, or SYN-ACKs from them."""
    with entered(network):
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.htons(ETH_P_ALL))
    patterns = [port.to_bytes(2) for port in ports]
    segments = []
    try:
        tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
        yield segments
        for frame in _arrivals(tap):
            segment = any(pattern in frame for pattern in patterns) and _parse(frame)
            if not segment or segment.flags & (SYN | ACK) != flags:
                continue
            if (segment.port if flags == SYN else segment.source_port) in ports:
                segments.append(segment)
    finally:
        asyncio.get_running_loop().run_in_executor(None, tap.close)  # it waits for an RCU grace period


def _arrivals(tap):
    with contextlib.suppress(BlockingIOError):
        while True:
            frame, (_, _, direction, *_) = tap.recvfrom(200)
            if direction == socket.PACKET_HOST:
                yield frame
