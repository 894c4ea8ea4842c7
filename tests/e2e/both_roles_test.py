#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A balancer can be a server, and a server can be a client."""
import unittest

from dpdk_test import needs_dpdk
from premises import FAMILIES, QUICK_CHECK, Premises, body_of
from support import ask_udp
from lab.machine import twin
from lab.servers import ECHO, HTTP, VIP, VIP6, Programs


class BothRolesTest(Premises, unittest.TestCase):
    hosts, servers = 2, ("one", "two", "inner")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for host in cls.lab.hosts:
            Programs(host).start(lines=())

    def check_directors_serve(self, scheduler, check=None, **keys):
        self.serve(self.both(self.lab.hosts, forward="dr", scheduler=scheduler, **({"check": check} if check else {}))
                   + self.both(self.lab.hosts, ECHO, protocols=("udp",), forward="dr", scheduler="rr") * (not check), **keys)
        if check:
            self.wait_health("up", *(family(host.ip) for host in self.lab.hosts for family in FAMILIES))
        for address in VIP, VIP6:
            self.wait_served(address)
            self.assertEqual(set(self.names(address, 16)), {"host1", "host2"})

    def test_directors_are_dr_servers(self):
        for scheduler in "rr", "wlc":
            self.check_directors_serve(scheduler)
        for address in VIP, VIP6:
            self.assertEqual({ask_udp(self.client, address)[0][0] for _ in range(8)}, {"host1", "host2"})

    def test_directors_that_have_the_address_check_each_other(self):
        for host in self.lab.hosts:
            for address in VIP, VIP6:
                self.add(host, "address", f"{address} dev lo")
        self.check_directors_serve("rr", {"type": "http", **QUICK_CHECK})

    def test_listed_nodes_behind_ecmp_are_dr_servers(self):
        self.farm.route(self.lab.hosts)
        self.addCleanup(self.farm.route, [self.node])
        self.router.run("echo 1 > /proc/sys/net/ipv6/fib_multipath_hash_policy")
        self.check_directors_serve("rr", nodes=self.lab.mesh()["nodes"], vips=[VIP, VIP6])

    def test_server_is_a_container_behind_dnat(self):
        self.change(self.node, "echo 1 > /proc/sys/net/ipv6/conf/all/forwarding", "nft flush ruleset")
        for family, table, to in zip(FAMILIES, ("ip", "ip6"), (self.inner.ip, f"[{self.inner.ip6}]")):
            self.inner.run(f"ip route replace default via {family('10.97.0.1')}")
            self.node.run("nft -f -", input=f"table {table} docker {{ chain in {{ type nat hook prerouting priority dstnat;\n"
                          f"{table} daddr {family(self.node.ip)} tcp dport 8080 dnat to {to}:{HTTP}\n"
                          f"{table} daddr {family(self.node.ip)} udp dport 8080 dnat to {to}:{ECHO}\n}}\n}}")
        self.serve(self.both([self.node], HTTP, 8080, protocols=("tcp", "udp")), [self.node])
        for address, client in (VIP, self.client.ip), (VIP6, self.client.ip6):
            self.assertIn(f"inner {client}:", self.wait_served(address)[0])
            self.assertEqual(ask_udp(self.client, address, port=HTTP)[0][0], "inner")
        self.wait_served(self.node.ip, self.node.ip6, port=8080)

    def test_nat_server_and_its_neighbour_are_clients(self):
        self.prepare("nat", self.one, self.two)
        self.serve(self.both([self.one], forward="nat") + self.both([self.one], ECHO, protocols=("udp",), forward="nat"), [self.node])
        for family in FAMILIES:
            for machine in self.one, self.two:
                self.assertIn(f"one {family(self.node.ip)}:", self.wait_served(family(VIP), by=machine)[0])
                self.assertEqual(ask_udp(machine, family(VIP))[0][0], "one")
            self.assertIn(f"one {family(self.client.ip)}:", self.wait_served(family(VIP))[0])

    def test_nat_keeps_a_neighbours_address_on_request(self):
        self.prepare("nat", self.two)
        self.serve(self.both([self.one], forward="nat", hairpin=False), [self.node])
        self.assertIsNone(body_of(self.two, twin(VIP)))
        self.add(self.one, "route", f"{self.two.ip} via {self.node.ip}")
        self.assertIn(f"one {self.two.ip}:", self.wait_served(VIP, by=self.two)[0])


class BothRolesTcTest(BothRolesTest):
    mode = "tc"


@needs_dpdk
class BothRolesDpdkTest(BothRolesTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
