# SPDX-License-Identifier: BSD-2-Clause
"""
A node's cable that loses, delays and repeats chosen TCP segments, and adds stray ones. All four legs of a connection cross it.

    client --+                                             +-- node
             +-- switch -- tap -- Mangler -- tap -- bridge +
    server --+

A connection is known by its server's port, which must be the published one, and no client's or source port.
"""
import asyncio
import collections
import contextlib
import dataclasses
import fcntl
import os
import struct
import time

from support import inside, ip_checksum
from lab.lab import BRIDGE
from lab.tun import IFF_NO_PI, TUNSETIFF

IFF_TAP, ETH_LEN = 0x0002, 14
FIN, SYN, RST, PSH, ACK = 1, 2, 4, 8, 16
FROM_CLIENT, TO_SERVER, FROM_SERVER, TO_CLIENT = LEGS = "client>node", "node>server", "server>node", "node>client"
PROXY_SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
FAR = 1 << 30  # outside any window
SYN_SHIFTS = {"old SYN": -100_000, "new SYN": 100_000, "SYN again": 0}
STRAYS = ("far reset", *SYN_SHIFTS, "ACK of the future", "ACK of the past", "far ACK")


class Segment:
    """A frame with TCP directly behind the IP header."""

    def __init__(self, frame):
        self.frame, self.is_ipv6 = frame, frame[12:14] == b"\x86\xdd"
        self.at = ETH_LEN + (40 if self.is_ipv6 else 20)
        self.source_port, self.port, self.seq, self.ack, offset, self.flags = struct.unpack_from("!HHIIBB", frame, self.at)
        self.payload_at = self.at + (offset >> 4) * 4
        self.payload = frame[self.payload_at:]

    @staticmethod
    def is_tcp(frame):
        return (frame[12:14], frame[23]) == (b"\x08\x00", 6) or (frame[12:14], frame[20]) == (b"\x86\xdd", 6)

    @property
    def header_length(self):
        """Of a PROXY header."""
        return 16 + int.from_bytes(self.payload[14:16]) if self.payload.startswith(PROXY_SIGNATURE) else 0

    @property
    def kind(self):
        """The same with a PROXY header as without."""
        if self.flags & (SYN | RST):
            return "SYN" if self.flags & SYN else "RST"
        if len(self.payload) > self.header_length:
            return "data"
        return "FIN" if self.flags & FIN else "ACK"

    def forge(self, flags, seq, ack):
        """A frame with this one's addresses and options, and no payload."""
        head, tcp = bytearray(self.frame[:self.at]), bytearray(self.frame[self.at:self.payload_at])
        struct.pack_into("!II", tcp, 4, seq % (1 << 32), ack % (1 << 32))
        tcp[13], tcp[16:18] = flags, bytes(2)
        if self.is_ipv6:
            struct.pack_into("!H", head, ETH_LEN + 4, len(tcp))
        else:
            struct.pack_into("!H", head, ETH_LEN + 2, 20 + len(tcp))
            head[24:26] = bytes(2)
            struct.pack_into("!H", head, 24, ip_checksum(head[ETH_LEN:]))
        addresses = head[-32:] if self.is_ipv6 else head[-8:]
        struct.pack_into("!H", tcp, 16, ip_checksum(addresses + struct.pack("!HH", 6, len(tcp)) + tcp))
        return bytes(head + tcp)

    def stray(self, name, syn):
        """One of STRAYS, as if from this segment's sender. syn: that one's first SYN."""
        if name == "far reset":
            return self.forge(RST | self.flags & ACK, self.seq + FAR, self.ack)
        if name in SYN_SHIFTS:
            return syn.forge(syn.flags, syn.seq + SYN_SHIFTS[name], syn.ack)
        if name == "far ACK":
            return self.forge(ACK, self.seq + FAR, self.ack)
        return self.forge(ACK, self.seq + bool(self.flags & SYN), self.ack + (FAR if name == "ACK of the future" else -FAR))

    def __str__(self):
        flags = "".join(letter for bit, letter in enumerate("FSRP.") if self.flags >> bit & 1)
        header = f"header + {len(self.payload) - self.header_length}" if self.header_length else len(self.payload)
        return f"{self.source_port}>{self.port} [{flags}] seq {self.seq} ack {self.ack} length {header}"


@dataclasses.dataclass(frozen=True)
class Fault:
    """
    It strikes the nth segment of a kind on a leg, from 0. action: "lose", "delay", "repeat" or one of STRAYS. delay_s: of the
    segment, its copy or the stray one, which goes first if that is negative.
    """
    leg: str
    kind: str
    nth: int
    action: str
    delay_s: float = 0


class Path:
    """
    What happens to one connection. on_syn_ack() is called before the client gets one.

    reopenings   for each client's SYN that has followed a FIN or a reset: the set of those, as (leg, flag)
    outlived     the same for the SYNs after which data or a FIN still went on
    """

    def __init__(self, faults, on_syn_ack):
        self.faults, self.on_syn_ack = faults, on_syn_ack
        self.struck, self.events = 0, []
        self.reopenings, self.outlived = set(), set()
        self._counts, self._syns, self._ends = collections.Counter(), {}, set()

    def note_sent(self, leg, segment):
        if leg in (FROM_CLIENT, TO_CLIENT):
            self._ends |= {(leg, flag) for flag in (FIN, RST) if segment.flags & flag}
        if segment.kind == "SYN" and leg in (FROM_CLIENT, TO_SERVER) and self._ends:
            self.reopenings.add(frozenset(self._ends))
        if segment.kind in ("data", "FIN"):
            self.outlived |= self.reopenings

    def cross(self, leg, segment):
        """Returns [(delay, frame)]."""
        kind = segment.kind
        if kind == "SYN":
            self._syns.setdefault(leg, segment)
            if leg == TO_CLIENT:
                self.on_syn_ack()
        faults = [fault for fault in self.faults if (fault.leg, fault.kind, fault.nth) == (leg, kind, self._counts[leg, kind])]
        self._counts[leg, kind] += 1
        self.struck += len(faults)
        self.events.append((time.monotonic(), leg, segment, faults))
        own, others = [(0, segment.frame)], []
        for fault in faults:
            if fault.action == "lose":
                own = []
            elif fault.action == "delay":
                own = [(fault.delay_s, frame) for _, frame in own]
            elif fault.action == "repeat":
                others.append((fault.delay_s, segment.frame))
            else:
                others.append((fault.delay_s, segment.stray(fault.action, self._syns.get(leg, segment))))
        return sorted(own + others, key=lambda each: each[0])

    def trace(self, limit=70):
        return "\n".join(f"  {moment - self.events[0][0]:6.3f} {leg} {segment}" + "".join(f"  <- {each.action} {each.delay_s}" for each in faults)
                         for moment, leg, segment, faults in self.events[:limit])


class Mangler:
    """paths: {server's port: Path}. The cable is cut only within splice(), which needs a running event loop."""

    def __init__(self, node):
        self.paths, self._node, self._switch = {}, node, node.lab.switch

    @contextlib.contextmanager
    def splice(self):
        loop = asyncio.get_running_loop()
        outer, inner = (inside(self._switch, lambda name=name: self._open(name)) for name in ("outer", "inner"))
        self._switch.ip_batch(f"link add cut up {BRIDGE}", "link set outer master br0 txqueuelen 20000 up",
                              "link set inner master cut txqueuelen 20000 up", f"link set {self._node.name} master cut")
        loop.add_reader(outer, self._relay, outer, inner, FROM_CLIENT, FROM_SERVER)
        loop.add_reader(inner, self._relay, inner, outer, TO_SERVER, TO_CLIENT)
        self._ends = {outer, inner}
        try:
            yield
        finally:
            for end in (outer, inner):
                self._ends.remove(end)
                loop.remove_reader(end)
                os.close(end)
            self._switch.ip_batch(f"link set {self._node.name} master br0", "link delete cut")

    @staticmethod
    def _open(name):
        end = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
        return end

    def _relay(self, source, sink, request_leg, reply_leg):
        with contextlib.suppress(BlockingIOError):
            for _ in range(256):
                self._mangle(os.read(source, 65536), sink, request_leg, reply_leg)

    def _mangle(self, frame, sink, request_leg, reply_leg):
        if Segment.is_tcp(frame):
            segment = Segment(frame)
            for leg, port in ((request_leg, segment.port), (reply_leg, segment.source_port)):
                if port in self.paths:
                    self._cross(self.paths[port], leg, segment, sink)
                    return
        os.write(sink, frame)

    def _cross(self, path, leg, segment, sink):
        def send(frame):
            if sink in self._ends:
                path.note_sent(leg, Segment(frame))
                os.write(sink, frame)

        for delay_s, frame in path.cross(leg, segment):
            if delay_s > 0:
                asyncio.get_running_loop().call_later(delay_s, send, frame)
            else:
                send(frame)
