#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Virtual IPs by packet, in the data plane alone. The network is 10.0.1.0/24, and the virtual IP is .200:

    host1                                 host2
      behind 192.168.7.2 --- asker .1       far .3
                             near  .2
"""
import contextlib
import errno
import os
import socket
import unittest

from overlays import PORT, Member, Plane
from support import fragments, inside, reasons, start_lab, wait_for

VNI, VIP, WAIT_S = 4097, "10.0.1.200", 20
BEHIND = """set -e
ip netns add behind
ip -n asker link add inner type veth peer name eth0 netns behind
ip -n asker address add 192.168.7.1/24 dev inner
ip -n asker link set inner up
ip -n behind address add 192.168.7.2/24 dev eth0
ip -n behind link set eth0 up
ip -n behind route add default via 192.168.7.1
nsenter --net=/run/netns/asker sh -ec 'echo 1 > /proc/sys/net/ipv4/ip_forward
nft "add table ip gateway; add chain ip gateway out { type nat hook postrouting priority 100; }"
nft "add rule ip gateway out ip saddr 192.168.7.0/24 masquerade"'
"""


class VirtualIp(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2)
        host1, host2 = cls.lab.hosts
        cls.asker, cls.near, cls.far = cls.members = [
            Member(host, name, VNI, f"10.0.1.{last}")
            for host, name, last in ((host1, "asker", 1), (host1, "near", 2), (host2, "far", 3))]
        cls.planes = [Plane(host1, [host2.ip]), Plane(host2, [host1.ip])]
        cls.addClassCleanup(lambda: [plane.kill() for plane in cls.planes])
        host1.run(BEHIND)
        cls.behind = cls.asker.network.replace("asker", "behind")

    def apply(self, *backends, gone=None):
        for plane in self.planes:
            plane.apply([member for member in self.members if member is not gone],
                        vips=[(VNI, VIP, [member.address for member in backends])])

    def open(self, network, kind=socket.SOCK_DGRAM, protocol=0):
        made = self.enterContext(inside(network, lambda: socket.socket(socket.AF_INET, kind, protocol)))
        made.settimeout(WAIT_S)
        return made

    def server(self, member, port=PORT, kind=socket.SOCK_DGRAM):
        made = self.open(member.network, kind)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.bind(("", port))
        return made

    def client(self, network=None):
        made = self.open(network or self.asker.network)
        made.connect((VIP, PORT))
        return made

    def exchange(self, client, server, data=b"hello"):
        client.send(data)
        got, sender = server.recvfrom(65535)
        server.sendto(got, sender)
        self.assertEqual(client.recv(65535), data)
        return sender

    def test_connected_socket_outlives_its_tasks(self):
        self.apply()
        near, far, client = self.server(self.near), self.server(self.far), self.client()
        client.send(b"too early")
        self.assertRaises(ConnectionRefusedError, client.recv, 10)
        self.apply(self.near)
        self.assertEqual(self.exchange(client, near), client.getsockname())
        self.apply(self.far)
        self.exchange(client, far)
        self.apply(self.near, gone=self.far)
        self.exchange(client, near)

    def test_flows_survive_a_restart(self):
        self.apply(self.far)
        far, client = self.server(self.far), self.client()
        sender = self.exchange(client, far)
        self.planes[0].kill()
        self.planes[0] = Plane(self.asker.host, [self.far.host.ip])
        self.apply(self.near, self.far)
        far.sendto(b"later", sender)
        self.assertEqual(client.recv(10), b"later")
        self.exchange(client, far)

    def test_each_answer_comes_from_the_address_that_was_asked(self):
        """All questions are under way at once."""
        self.apply(self.far)
        servers = {port: self.server(self.far, port) for port in range(PORT, PORT + 12)}
        for order in ((VIP, self.far.address), (self.far.address, VIP)):
            client, asked = self.open(self.asker.network), [(where, port) for port in servers for where in order]
            for peer in asked:
                client.sendto(repr(peer).encode(), peer)
            for _, port in asked:
                servers[port].sendto(*servers[port].recvfrom(100))
            self.assertEqual(sorted(client.recvfrom(100) for _ in asked),
                             sorted((repr(peer).encode(), peer) for peer in asked))

    def test_fragments_in_any_order(self):
        for number, backend in enumerate(self.members, 1):
            with self.subTest(backend=backend.name):
                self.apply(backend)
                server, client, data = self.server(backend), self.client(), os.urandom(3500)
                sender = self.exchange(client, server, os.urandom(60000))
                for member, source, destination, receiver in ((self.asker, client.getsockname(), (VIP, PORT), server),
                                                              (backend, (backend.address, PORT), sender, client)):
                    raw = self.open(member.network, socket.SOCK_RAW, socket.IPPROTO_RAW)
                    number += 100
                    parts = fragments(source, destination, data, number)
                    with self.without_reassembly(member):
                        for index in (3, 1, 0, 2):
                            raw.sendto(parts[index], (destination[0], 0))
                    self.assertEqual(receiver.recv(65535), data)
        self.assertGreaterEqual(reasons(self.asker.host)["fragment_held"], 12)

    @contextlib.contextmanager
    def without_reassembly(self, member):
        """The asker's conntrack would put its fragments in order."""
        if member is not self.asker:
            yield
            return
        rules = member.run("nft list ruleset; nft flush ruleset").stdout
        try:
            yield
        finally:
            member.run("nft -f -", input=rules)

    def test_closed_port(self):
        for backend in self.members:
            self.apply(backend)
            client = self.client()
            client.send(b"hello")
            self.assertRaises(ConnectionRefusedError, client.recv, 10)

    def test_forwarded_packets(self):
        """From behind a task that masquerades. The last backend ends under an open connection."""
        data = os.urandom(30000)
        for backend in self.members:
            with self.subTest(backend=backend.name):
                self.apply(backend)
                self.exchange(self.client(self.behind), self.server(backend))
                listener, client = self.server(backend, kind=socket.SOCK_STREAM), self.open(self.behind, socket.SOCK_STREAM)
                listener.listen()
                client.connect((VIP, PORT))
                accepted = self.enterContext(listener.accept()[0])
                accepted.settimeout(WAIT_S)
                for one, other in ((client, accepted), (accepted, client)):
                    one.sendall(data)
                    self.assertEqual(self.enterContext(other.makefile("rb")).read(len(data)), data)
        self.apply(self.near, gone=self.far)
        client.send(b"more")
        wait_for(lambda: client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNRESET, WAIT_S, "the reset")


if __name__ == "__main__":
    unittest.main()
