# SPDX-License-Identifier: BSD-2-Clause
"""A pair of balancers with more flows than the lab has sockets for."""
from failover import FRONT, Balancers
from lab.flood import FORGED
from lab.forger import Forger
from lab.servers import service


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
        self.send = self.enterContext(Forger(self.one, self.first)).send

    def sunk(self, host):
        return sum(row["active"] for row in self.rows(host).values() if "sink" in row["service"])
