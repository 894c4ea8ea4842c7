# SPDX-License-Identifier: BSD-2-Clause
"""TCP segments that belong to no connection, from a machine of the lab to one of its nodes."""
import contextlib
import socket
import struct
import threading
import time

from .namespace import inside

SYN, ACK = 0x02, 0x10
FIRST_PORT = 2000
FLOOD_PORTS, FLOOD_PACKETS_MAX, FLOOD_S_MAX = 1000, 10_000_000, 120


def _packet(source, source_port, address, port, flags):
    """The kernel fills in the length and the checksum of the IP header."""
    addresses = socket.inet_aton(source) + socket.inet_aton(address)
    segment = struct.pack("!HHIIBBHHH", source_port, port, 1, flags == ACK, 5 << 4, flags, 65535, 0, 0)
    total = sum(struct.unpack("!14H", addresses + segment)) + socket.IPPROTO_TCP + len(segment)
    header = struct.pack("!BBHHHBBH", 0x45, 0, 0, 0, 0, 64, socket.IPPROTO_TCP, 0) + addresses
    return header + segment[:16] + struct.pack("!H", -total % 0xffff) + segment[18:]


def _raw_socket(machine):
    return inside(machine.network, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW))


def send_lone_syns(machine, host, port, count):
    """Their source is an address of the lab's network that no machine has, so no SYN-ACK gets an answer."""
    with _raw_socket(machine) as raw:
        for i in range(count):
            raw.sendto(_packet("10.99.0.200", FIRST_PORT + i, host.ip, port, SYN), (host.ip, 0))


@contextlib.contextmanager
def ack_flood(machine, host, port):
    """Sends ACKs from the machine's own address while the block runs, within bounds. Yields the sending thread."""
    packets = [_packet(machine.ip, FIRST_PORT + i, host.ip, port, ACK) for i in range(FLOOD_PORTS)]
    over, deadline = threading.Event(), time.monotonic() + FLOOD_S_MAX

    def send():
        for _ in range(FLOOD_PACKETS_MAX // FLOOD_PORTS):
            if over.is_set() or time.monotonic() > deadline:
                return
            for packet in packets:
                raw.sendto(packet, (host.ip, 0))
    with _raw_socket(machine) as raw:
        thread = threading.Thread(target=send, daemon=True)
        thread.start()
        try:
            yield thread
        finally:
            over.set()
            thread.join()
