#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Datagrams that reach a node as one batch: from a sender with UDP_SEGMENT, or merged by GRO. Without DF, each must arrive as if it
had been sent alone. Only tc sees batches.

    client1 --- router ---+--- host1
                          +--- host2: a task that listens on IPv4 alone
                          `--- a server
"""
import random
import socket
import unittest

from support import MAY_FRAGMENT, any_address, checksum_errors, make_socket, reasons, start_lab
from lab.servers import Farm, service

TASK, SERVER4, SERVER6, TARGET = 8001, 8002, 8003, 53
BOTH = ["ipv4", "ipv6"]
UDP_SEGMENT, SO_RCVBUFFORCE = 103, 33
DNS_BYTES = 1232          # the longest datagram that passes any IPv6 path whole
LINK_BYTES = 1500 - 28    # the longest that an IPv4 link carries
TUNNEL_BYTES = 1450 - 28  # and a task's link


class BatchesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, routed=True, ipv6=True, offloads=True)
        lab.uplink_arguments = ("--uplink-mode", "tc")
        cls.task = lab.host(2).task("task", ipv6="unused")
        cls.server = Farm(lab).add("server")
        mesh = lab.mesh([lab.service("task", TASK, TARGET, [cls.task], "udp", families=BOTH)])
        mesh["services"] += [
            service("server4", SERVER4, TARGET, [{"address": cls.server.ip}], ("udp",), families=BOTH),
            service("server6", SERVER6, TARGET, [{"address": cls.server.ip6}], ("udp",))]
        lab.start_daemons(mesh)

    def open_flow(self, address, port, backend, listen="0.0.0.0"):
        """Returns the client's socket and the backend's, connected to each other."""
        client = self.enterContext(make_socket(self.lab.client, socket.SOCK_DGRAM, address=any_address(address)))
        server = self.enterContext(make_socket(backend, socket.SOCK_DGRAM, TARGET, listen))
        client.connect((address, port))
        client.send(b"?")
        server.connect(server.recvfrom(1)[1])
        return client, server

    def assert_batch_arrives(self, sender, receiver, size, count=3):
        """The last datagram of a batch may be shorter."""
        datagrams = [random.randbytes(length) for length in [size] * count + [100]]
        receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 20)
        sender.setsockopt(*MAY_FRAGMENT)
        sender.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, size)
        sender.send(b"".join(datagrams))
        self.assertCountEqual([receiver.recv(65535) for _ in datagrams], datagrams)
        self.assertEqual(checksum_errors(self.lab), {})

    def narrow_the_clients_link(self):
        self.lab.router.run("ip link set clients mtu 1280")
        self.addCleanup(self.lab.router.run, "ip link set clients mtu 1500")

    def test_from_a_client_into_the_tunnel(self):
        client, task = self.open_flow(self.lab.host(1).ip, TASK, self.task)
        self.assert_batch_arrives(client, task, LINK_BYTES)

    def test_from_a_client_to_an_ipv6_server(self):
        client, server = self.open_flow(self.lab.host(1).ip, SERVER6, self.server, "::")
        self.assert_batch_arrives(client, server, LINK_BYTES)

    def test_fragments_of_a_datagram_stay_together(self):
        """Linux gives a datagram up after 64 fragments of others. Here are 44 datagrams, of three each."""
        node = self.lab.host(1)
        node.run(f"ip route add {self.lab.client.ip} via {self.lab.router.ip} mtu 576")
        self.addCleanup(node.run, f"ip route delete {self.lab.client.ip}")
        client, server = self.open_flow(node.ip, SERVER4, self.server)
        self.assert_batch_arrives(server, client, 1400, count=44)

    def test_from_a_server_to_an_ipv6_client(self):
        self.narrow_the_clients_link()
        client, server = self.open_flow(self.lab.host(1).ip6, SERVER4, self.server)
        self.assert_batch_arrives(server, client, DNS_BYTES + 1)
        self.assert_batch_arrives(server, client, LINK_BYTES)

    def test_from_a_task_to_an_ipv6_client(self):
        self.narrow_the_clients_link()
        for host in self.lab.hosts:
            client, task = self.open_flow(host.ip6, TASK, self.task)
            with self.subTest(entry=host.name), task:
                self.assert_batch_arrives(task, client, DNS_BYTES + 1)
                self.assert_batch_arrives(task, client, TUNNEL_BYTES)

    def test_a_batch_that_fits_stays_whole(self):
        host = self.lab.host(2)
        for port, backend in (TASK, self.task), (SERVER4, self.server):
            with self.subTest(port=port):
                client, server = self.open_flow(host.ip6, port, backend)
                before = reasons(host).get("entry_cut", 0)
                self.assert_batch_arrives(server, client, DNS_BYTES)
                self.assertEqual(reasons(host).get("entry_cut", 0), before)


if __name__ == "__main__":
    unittest.main()
