#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The connections of servers and containers that run on the balancers outlive the moves of the address."""
import contextlib
import json
import signal
import unittest

from failover import FRONT, SOURCES, Balancers, in_both
from premises import FAMILIES, WAIT_S
from support import ask_udp, wait_for
from lab.announced import routes
from lab.connections import Connections
from lab.lab import KEY
from lab.servers import ECHO, LINES, Programs, service

KINDS = ("fullnat", "dr", "loopback")
PORTS = {kind: LINES + 1 + i for i, kind in enumerate(KINDS)}


class Moving(Balancers):
    forwards = ("fullnat",)

    @contextlib.contextmanager
    def moved(self):
        """The holder stops in order, and returns after the body."""
        holder, _ = self.holder()
        holder.kill_daemon(signal.SIGTERM)
        yield
        self.start(holder)
        self.wait_copied()


class ServersOnNodesTest(Moving, unittest.TestCase):
    mode = "tc"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ports = PORTS
        for host in cls.lab.hosts:
            Programs(host).start(http=(), lines=[*PORTS.values()])
            host.run("sysctl -qw net.ipv4.conf.all.rp_filter=1")

    def mesh(self):
        services = []
        for number, family, loopback in zip((4, 6), FAMILIES, ("127.0.0.1", "::1")):
            servers = [{"address": family(host.ip)} for host in self.lab.hosts]
            shared = {"addresses": [family(FRONT)], "announce": "arp", "scheduler": "rr"}
            sources = [family(SOURCES[0])]
            services += [service(f"fullnat-{number}", PORTS["fullnat"], PORTS["fullnat"], servers, sources=sources, **shared),
                         service(f"udp-{number}", ECHO, ECHO, servers, ("udp",), sources=sources, **shared),
                         service(f"dr-{number}", PORTS["dr"], PORTS["dr"], servers, forward="dr", **shared),
                         service(f"loopback-{number}", PORTS["loopback"], PORTS["loopback"], [{"address": loopback}], **shared)]
        nodes = [{"name": host.name, "vtep": host.ip} for host in self.lab.hosts]
        return {"key": KEY, "nodes": nodes, "services": services, "floating": in_both(SOURCES[0])}

    @staticmethod
    def open_connections(host):
        return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if not row["service"].startswith("udp"))

    def test_connections_survive_each_move_and_end_everywhere(self):
        self.holder()
        made = self.open()
        for _ in range(3):
            with self.keeps_udp(), self.moved():
                for connections in made.values():
                    connections.open(in_both(FRONT), 8)
                self.judge(made)
            self.judge(made)
        for connections in made.values():
            self.assertEqual({connection.task[0] for connection in connections.all()}, {host.name for host in self.lab.hosts})
            connections.close(connections.all())
        for host in self.lab.hosts:
            wait_for(lambda host=host: not self.open_connections(host), WAIT_S, f"{host.name} counts no connection")

    def test_successors_own_server_keeps_its_connections_when_the_holder_dies(self):
        holder, other = self.holder()
        made = self.open(["fullnat", "dr"])
        for connections in made.values():
            connections.close([connection for connection in connections.all() if connection.task[0] != other.name])
        self.wait_copied()
        self.cut_power(holder)
        verdicts = [connections.verdict() for connections in made.values()]
        self.boot(holder)
        self.assertEqual([verdict.broken for verdict in verdicts], [[], []])
        self.assertTrue(all(verdict.fine for verdict in verdicts))


class ServersOnNodesXdpTest(ServersOnNodesTest):
    mode = "xdp"


class ContainersTest(Moving, unittest.TestCase):
    """Each node has the same bridge and the same container address, as with dockerd."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.containers = [cls.farm.add_container(host) for host in cls.lab.hosts]

    def active(self, host):
        """No peer learns of a container's connections."""
        return 0

    def test_containers_keep_their_connections(self):
        self.holder()
        port = self.ports["fullnat", "wlc"]
        made = {container: self.enterContext(Connections(container, port)) for container in self.containers}
        for move in range(3):
            same_ports = range(20000 + 10 * move, 20004 + 10 * move)
            with self.moved():
                for connections in made.values():
                    connections.open(in_both(FRONT), 2 * len(same_ports), source_ports=same_ports)
                self.judge(made)
            self.judge(made)
        holder, _ = self.holder()
        wait_for(lambda: self.metric(holder, "failover_ready"), WAIT_S, "the containers' flows are no obstacle")

    def test_holder_reaches_the_service_by_udp_in_both_families(self):
        holder, standby = self.holder()
        for address in in_both(FRONT):
            wait_for(lambda address=address: routes(holder, address), WAIT_S, "the holder has its route")
            self.assertTrue(ask_udp(holder, address, port=ECHO))
            self.assertTrue(ask_udp(standby, address, port=ECHO))


if __name__ == "__main__":
    unittest.main()
