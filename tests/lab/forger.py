# SPDX-License-Identifier: BSD-2-Clause
"""Frames for a node from addresses that have no socket, to fill its flow table."""
import errno
import socket
import struct
import time

from . import namespace

SYN, ACK = 2, 16


class Forger:
    """It sends from a machine on the node's link."""

    def __init__(self, machine, node):
        self._wire = namespace.inside(machine.network, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
        self._wire.bind(("eth0", 0))
        self._ethernet = bytes.fromhex(node.output("cat /sys/class/net/eth0/address").replace(":", "") + "020000000001" "0800")

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self._wire.close()

    def send(self, source, destination, ports, flags):
        """ports: pairs of source and destination. flags 0: UDP."""
        ip = struct.pack("!IIBBH4s4s", 0x45000028, 0x4000, 64, 6 if flags else 17, 0, *map(socket.inet_aton, (source, destination)))
        head = self._ethernet + ip[:10] + struct.pack("!H", -sum(struct.unpack("!10H", ip)) % 0xffff) + ip[12:]
        tail = struct.pack("!IIBB6x", 20 << 16, 0, 0x50, flags)
        for pair in ports:
            self._send_frame(head + struct.pack("!HH", *pair) + tail)

    def _send_frame(self, frame):
        """The lab's queues overflow while the kernel's threads wait for a CPU."""
        for _ in range(1000):
            try:
                return self._wire.send(frame)
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                time.sleep(0.01)
        return self._wire.send(frame)
