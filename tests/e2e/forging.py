# SPDX-License-Identifier: BSD-2-Clause
"""A pair of balancers with more flows than the lab has sockets for."""
import errno
import socket
import struct
import time

from failover import FRONT, Balancers
from support import inside
from lab.flood import FORGED
from lab.servers import service

SYN, ACK = 2, 16


class Forging(Balancers):
    """Services with one silent server each, and frames for them that need no socket."""
    forwards, forward, sinks = ("fullnat", "dr"), "dr", 40

    def mesh(self):
        mesh = super().mesh()
        mesh["services"] += [service(f"web-sink{n}", 9000 + n, 9000 + n, [{"address": f"10.99.0.{100 + n}"}], ("tcp", "udp"),
                                     addresses=[FRONT], announce="arp", forward=self.forward, scheduler="wlc") for n in range(self.sinks)]
        return mesh

    def setUp(self):
        nobody = self.two.output("cat /sys/class/net/eth0/address")
        for host in self.lab.hosts:
            host.ip_batch(*(f"neighbour replace 10.99.0.{100 + n} lladdr {nobody} dev eth0" for n in range(self.sinks)),
                          f"route replace {FORGED} via 10.99.0.100")
        super().setUp()
        self.first, self.second = self.holder()
        self.wire = self.enterContext(inside(self.one, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW)))
        self.wire.bind(("eth0", 0))
        self.head = bytes.fromhex(self.first.output("cat /sys/class/net/eth0/address").replace(":", "") + "020000000001" "0800")

    def send(self, source, destination, ports, flags):
        """flags 0: UDP."""
        ip = struct.pack("!IIBBH4s4s", 0x45000028, 0x4000, 64, 6 if flags else 17, 0, *map(socket.inet_aton, (source, destination)))
        head = self.head + ip[:10] + struct.pack("!H", -sum(struct.unpack("!10H", ip)) % 0xffff) + ip[12:]
        tail = struct.pack("!IIBB6x", 20 << 16, 0, 0x50, flags)
        for pair in ports:
            self.send_frame(head + struct.pack("!HH", *pair) + tail)

    def send_frame(self, frame):
        """The lab's queues overflow while the kernel's threads wait for a CPU."""
        for _ in range(1000):
            try:
                return self.wire.send(frame)
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                time.sleep(0.01)
        return self.wire.send(frame)

    def sunk(self, host):
        return sum(row["active"] for row in self.rows(host).values() if "sink" in row["service"])
