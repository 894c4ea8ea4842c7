# SPDX-License-Identifier: BSD-2-Clause
"""Tasks and data planes of lab/overlays.py, and forged packets for them."""
import socket
import struct

import support  # noqa: F401
from lab.overlays import Member, Plane  # noqa: F401

PORT = 5000  # where tests listen


def forged(source, destination, port, payload):
    """A UDP datagram with its IPv4 header. It has no checksum of its own."""
    udp = struct.pack("!HHHH", 4000, port, 8 + len(payload), 0) + payload
    header = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 20 + len(udp), 0, 0, 64, socket.IPPROTO_UDP, 0,
                         socket.inet_aton(source), socket.inet_aton(destination))
    total = sum(struct.unpack("!10H", header))
    total = (total & 0xffff) + (total >> 16)
    return header[:10] + struct.pack("!H", ~(total + (total >> 16)) & 0xffff) + header[12:] + udp


def vxlan(vni, source, destination, payload=b"forged"):
    """A datagram between two tasks' addresses, as it is inside a tunnel."""
    return (struct.pack("!II", 0x08000000, vni << 8) + bytes(12) + b"\x08\x00" +
            forged(source, destination, PORT, payload))
