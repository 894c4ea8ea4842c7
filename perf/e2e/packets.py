#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Sends 64-byte UDP frames straight to eth0's driver, past the client's network stack. Prints one JSON line.

    packets.py SECONDS SOURCE PORT MAC=ADDRESS...     the flows take these destinations in turn
"""
import json
import socket
import struct
import sys
import time

FLOWS, FIRST_PORT, PAYLOAD = 1024, 20000, 22
SOL_PACKET, PACKET_QDISC_BYPASS = 263, 20


def frame(own: bytes, source: str, destination: str, ports: tuple[int, int]) -> bytes:
    mac, address = destination.split("=")
    ip = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 28 + PAYLOAD, 0, 0x4000, 64, socket.IPPROTO_UDP, 0,
                     socket.inet_aton(source), socket.inet_aton(address))
    check = -int.from_bytes(ip, "big") % 0xffff
    return (bytes.fromhex(mac.replace(":", "")) + own + b"\x08\x00" + ip[:10] + check.to_bytes(2, "big") + ip[12:]
            + struct.pack("!HHHH", *ports, 8 + PAYLOAD, 0) + bytes(PAYLOAD))


def main(seconds: str, source: str, port: str, *destinations: str) -> None:
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as link:
        link.setsockopt(SOL_PACKET, PACKET_QDISC_BYPASS, 1)
        link.bind(("eth0", 0))
        frames = [frame(link.getsockname()[4], source, destinations[flow % len(destinations)], (FIRST_PORT + flow, int(port)))
                  for flow in range(FLOWS)]
        start, sent = time.monotonic(), 0
        while (took := time.monotonic() - start) < float(seconds):
            sent += len(list(map(link.send, frames)))
    print(json.dumps({"sent": sent, "seconds": took}))


if __name__ == "__main__":
    main(*sys.argv[1:])
