#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The holder of a shared source uses its peers' ports too, and its successor gives none of them to another client."""
import contextlib
import itertools
import json
import os
import socket
import subprocess
import sys
import time
import unittest

import crowd
from balancers import Cluster
from failover import FRONT, SOURCE_PORTS, Balancers
from premises import WAIT_S
from support import wait_for
from lab import releases
from lab.announced import wait_holder
from lab.machine import twin
from lab.namespace import inside
from lab.servers import service

LONG = "FL_LONG" in os.environ
TARGET = 6000
PUBLISHED = range(6001, 6006)  # each multiplies the client's ports


class Shares:
    mode, servers, front = "xdp", ("one",), FRONT

    def crowded(self, **keys):
        server = twin(self.one.ip) if ":" in self.front else self.one.ip
        ports = [{"published": port, "target": TARGET, "protocol": protocol} for port in PUBLISHED for protocol in ("tcp", "udp")]
        return {**service("crowded", 0, 0, [{"address": server, "port": TARGET}], addresses=[self.front], sources=[self.front], **keys), "ports": ports}

    def start_crowd(self, machine, *arguments):
        process = self.enterContext(machine.popen([sys.executable, crowd.__file__, *arguments], text=True,
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline(), "ok\n")
        return process

    @staticmethod
    def flows(host):
        return sum(row["active"] + row["inactive"] for row in json.loads(host.fairlead("backends", "--json")) if row["service"] == "crowded")

    @contextlib.contextmanager
    def keeps_connections(self):
        count = 60000 if LONG else 23000
        for _ in PUBLISHED:
            self.start_crowd(self.one, "serve", TARGET)
        clients = [self.start_crowd(self.client, "connect", self.front, port, count // len(PUBLISHED)) for port in PUBLISHED]
        wait_for(lambda: all(self.flows(host) >= count for host in self.lab.hosts), WAIT_S, "all nodes have all connections")
        yield
        for client in clients:
            print(file=client.stdin, flush=True)
            self.assertEqual(client.stdout.readline(), "ok\n")

    def setUp(self):
        super().setUp()
        self.server = self.listen(self.one, TARGET, socket.SOCK_DGRAM)
        self.clients = itertools.product(range(2000, 65536), PUBLISHED)

    def session(self, wait_s):
        """A new client's question and its answer. Returns the port that the server saw, or None."""
        own_port, published = next(self.clients)
        name = f"{own_port} {published}".encode()
        with socket.socket(socket.AF_INET6 if ":" in self.front else socket.AF_INET, socket.SOCK_DGRAM) as asking:
            asking.bind(("", own_port))
            asking.settimeout(wait_s)
            self.server.settimeout(wait_s)
            asking.sendto(name, (self.front, published))
            with contextlib.suppress(TimeoutError):
                question = None
                while question != name:
                    question, source = self.server.recvfrom(100)
                self.server.sendto(name, source)
                self.assertEqual(asking.recv(100), name)
                return source[1]
        return None

    def sessions(self, count):
        """Returns their ports. They come faster than loans and larger tables, so a refused one is replaced."""
        def run():
            return [self.session(0.1) or wait_for(lambda: self.session(0.1), WAIT_S, f"session {i} opens") for i in range(count)]
        return inside(self.client.network, run)

    def wait_lenders(self, holder, count):
        """The metric counts all of TCP's ports, and UDP's in the shares that the node can get."""
        def usable():
            used = self.metric(holder, "service_source_ports_used_ratio")
            return used and round(self.flows(holder) / used / SOURCE_PORTS * self.hosts)
        wait_for(lambda: usable() == self.hosts + 1 + count, WAIT_S, f"{count} peers would lend")

    def lose(self, holder):
        self.cut_power(holder)
        wait_holder([host for host in self.lab.hosts if host is not holder], self.front)

    def fill_and_lose(self, holder):
        """The last sessions have no copies."""
        with self.keeps_connections():
            ports = self.sessions(SOURCE_PORTS // self.hosts + 2000)
            self.wait_lenders(holder, self.hosts - 1)
            holder.kill_daemon()
            ports += inside(self.client.network, lambda: [*itertools.islice(iter(lambda: self.session(0.1), None), 500)])
            self.lose(holder)
            ports += self.sessions(3000)
        self.assertEqual(len(set(ports)), len(ports))


class ClusterTest(Shares, Cluster, unittest.TestCase):
    def test_holder_exceeds_its_share_and_dies(self):
        self.apply([self.crowded(announce="arp")])
        self.fill_and_lose(self.holder())


class SteadyTest(Shares, Cluster, unittest.TestCase):
    def test_200_sessions_a_second_outlast_the_timeout(self):
        rate, seconds = 200, 420

        def run():
            began = time.monotonic()
            for i in range(rate * seconds):
                time.sleep(max(0, began + i / rate - time.monotonic()))
                yield self.session(2)
            self.assertLess(time.monotonic() - began, seconds + 5)

        self.apply([self.crowded(announce="arp")])
        holder = self.holder()
        self.sessions(1)
        ports = inside(self.client.network, lambda: [*run()])
        print(f"{len(ports)} sessions, {ports.count(None)} failed, {len(set(ports))} ports, {self.flows(holder)} flows at the end")
        self.assertEqual([i for i, port in enumerate(ports) if not port], [])


class Static(Shares, Balancers):
    forwards, address = (), "10.99.0.210"  # the servers have that one themselves

    def mesh(self):
        return super().mesh(services=[self.crowded(announce="arp")], floating=[])


class PairIpv6Test(Static, unittest.TestCase):
    mode, front = "tc", twin(FRONT)

    def test_holder_exceeds_its_share_and_dies(self):
        self.fill_and_lose(self.holder()[0])


class KeepalivedTest(Static, unittest.TestCase):
    """The test moves the address as keepalived would."""

    def mesh(self):
        return {**super().mesh(), "services": [self.crowded()], "vips": [FRONT]}

    def assign(self, host):
        def uses_it():
            with self.udp(FRONT, PUBLISHED[0]) as asking, contextlib.suppress(TimeoutError):
                asking.send(b"?")
                return self.server.recvfrom(100)[1][0].endswith(FRONT)
        host.run(f"ip address add {FRONT}/32 dev {host.uplink}")
        for neighbour in (self.router, self.one):
            neighbour.run(f"ip neighbour flush to {FRONT}")
        wait_for(uses_it, WAIT_S, "the node sends from the address")

    def lose(self, holder):
        self.cut_power(holder)
        self.assign(self.lab.host(2))

    def test_holder_exceeds_its_share_and_dies(self):
        self.assign(self.node)
        self.fill_and_lose(self.node)


class OldPeerTest(Static, unittest.TestCase):
    """The release without loans lends nothing, and carries on the connections on its ports."""
    hosts = 3

    def test_old_node_succeeds_a_borrower_and_hands_back(self):
        holder = wait_holder(self.lab.hosts, FRONT)
        lender, old = (host for host in self.lab.hosts if host is not holder)
        # With an old peer from the start, the first loan would have to wait for a UDP timeout.
        ports = self.sessions(2000)
        self.wait_lenders(holder, 2)
        old.kill_daemon()
        old.fairlead("detach")
        old.use_build(releases.build(releases.LATEST))
        self.start(old)
        with self.keeps_connections():
            self.wait_lenders(holder, 1)
            ports += self.sessions(SOURCE_PORTS // 3)
            self.assertEqual({self.lab.hosts[(port - 1024) * self.hosts // SOURCE_PORTS] for port in ports}, {holder, lender})
            self.cut_power(lender)
            self.cut_power(holder)
            wait_holder([old], FRONT)
            ports += self.sessions(3000)
            self.start(lender)
            wait_for(lambda: self.flows(lender) >= self.flows(old), WAIT_S, "the new node has the old one's flows")
            self.cut_power(old)
            wait_holder([lender], FRONT)
            ports += self.sessions(3000)
        self.assertEqual(len(set(ports)), len(ports))


if __name__ == "__main__":
    unittest.main()
