#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A balancer can be a server, and a server can be a client."""
import json
import socket
import unittest

from bound_program import BoundProgram, answers, ask_as_process, open_flows
from dpdk_test import needs_dpdk
from premises import FAMILIES, QUICK_CHECK, WAIT_S, Premises, body_of
from support import ask_udp, wait_for
from lab.machine import twin
from lab.servers import ECHO, HTTP, VIP, VIP6, Programs, Server, service

BOUND = 7100  # the port of BoundProgram
ROUNDS = 4


def backends(host):
    return json.loads(host.fairlead("backends", "--json"))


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

    def assign_shared_addresses(self):
        for host in self.lab.hosts:
            for address in VIP, VIP6:
                self.add(host, "address", f"{address} dev lo")

    def serve_bound(self, servers, forward="dr", **keys):
        self.serve(self.both(servers, BOUND, protocols=("tcp", "udp"), forward=forward, scheduler="rr", **keys))

    def test_directors_listen_on_the_shared_address_alone(self):
        self.assign_shared_addresses()
        for host in self.lab.hosts:
            self.enterContext(BoundProgram(host, (VIP, VIP6), BOUND))
        Server.unwrap(self.lab.host(2))
        self.addCleanup(self.lab.host(2).run, "tc filter delete dev eth0 ingress pref 1")
        for forward in "dr", "ipip", "gue":
            self.serve_bound(self.lab.hosts, forward, check={"type": "http", "port": HTTP, **QUICK_CHECK})
            self.wait_health("up", *(family(host.ip) for host in self.lab.hosts for family in FAMILIES))
            for address in VIP, VIP6:
                flows = open_flows(self, self.client, address, BOUND, 2)
                self.assertCountEqual(answers(flows), [f"host1 {address}", f"host2 {address}"] * 2, forward)

    def test_each_client_reaches_a_program_on_the_shared_address(self):
        self.assign_shared_addresses()
        self.enterContext(BoundProgram(self.node, (VIP, VIP6), BOUND))
        flows = {VIP: [], VIP6: []}  # they outlive the reloads
        for forward, keys in ("dr", {}), ("ipip", {}), ("gue", {"udp_per_datagram": True}):
            self.serve_bound([self.node], forward, **keys)
            for address, made in flows.items():
                for client in self.client, self.node:
                    with self.subTest(forward=forward, address=address, client=client.name):
                        made += open_flows(self, client, address, BOUND)
                        self.assertEqual(set(answers(made)), {f"host1 {address}"})
                        fragmented = open_flows(self, client, address, BOUND, kinds=[socket.SOCK_DGRAM])
                        self.assertEqual(answers(fragmented, 5000), [f"host1 {address}"])
                for protocol in "tcp", "udp":
                    with self.subTest(forward=forward, address=address, protocol=protocol):
                        self.assertEqual(ask_as_process(self.node, address, BOUND, protocol), f"host1 {address}")

    def test_programs_on_the_shared_address_keep_their_connections_when_it_moves(self):
        successor, ports = self.lab.host(2), (BOUND + 1, BOUND + 2)
        self.assign_shared_addresses()
        for host in self.lab.hosts:
            for port in ports:
                self.enterContext(BoundProgram(host, (VIP, VIP6), port))
        services = self.both(self.lab.hosts, ports[0], forward="dr", scheduler="rr")
        services += [service(f"loopback-{number}", ports[1], ports[1], [{"address": loopback}], addresses=[address], forward="dr")
                     for number, address, loopback in ((4, VIP, "127.0.0.1"), (6, VIP6, "::1"))]
        self.serve(services, nodes=self.lab.mesh()["nodes"], vips=[VIP, VIP6])
        flows = [flow for address in (VIP, VIP6) for port in ports
                 for flow in open_flows(self, self.client, address, port, 2, [socket.SOCK_STREAM])]
        before, names = answers(flows), {made["name"] for made in services}

        def known():
            return sum(row["active"] for row in backends(successor) if row["service"] in names)
        wait_for(lambda: known() == len(flows), WAIT_S, "the successor has all flows")
        self.addCleanup(self.farm.route, [self.node])
        for host in successor, self.node:
            self.farm.route([host])
            self.assertEqual(answers(flows), before)

    def test_a_program_on_the_nodes_address_goes_first(self):
        self.assign_shared_addresses()
        self.enterContext(BoundProgram(self.node, (VIP, VIP6), BOUND))
        self.serve_bound([self.node])
        for family in FAMILIES:
            shared, own = family(VIP), family(self.node.ip)
            earlier = open_flows(self, self.client, shared, BOUND)
            before = answers(earlier)
            self.enterContext(BoundProgram(self.node, [own], BOUND))
            later = open_flows(self, self.client, shared, BOUND)
            self.assertEqual(ask_as_process(self.node, shared, BOUND, "tcp"), f"host1 {own}")
            self.assertEqual(set(answers(later)), {f"host1 {own}"})
            self.assertEqual(answers(earlier), before)

    def test_program_on_the_shared_address_is_reset_when_down(self):
        self.assign_shared_addresses()
        self.enterContext(BoundProgram(self.node, (VIP, VIP6), BOUND))
        services = self.both([self.node], BOUND, forward="dr", on_down="reset")
        self.serve(services)
        flows = [flow for address in (VIP, VIP6) for flow in open_flows(self, self.client, address, BOUND, kinds=[socket.SOCK_STREAM])]
        answers(flows)
        for made in services:
            made["backends"][0]["state"] = "down"
        self.serve(services)
        for flow in flows:
            self.assertRaises(ConnectionResetError, flow.recv, 1)
        wait_for(lambda: not self.node.output(f"ss -Htn state established sport = {BOUND}"), WAIT_S, "the program's ends are closed")

    def test_both_nodes_programs_are_reset_whichever_node_tickles_first(self):
        """The client ignores the tickles, as Linux does for half a second after it has answered one."""
        self.assign_shared_addresses()
        for host in self.lab.hosts:
            self.enterContext(BoundProgram(host, (VIP, VIP6), BOUND))
        self.change(self.client, "echo 3600000 > /proc/sys/net/ipv4/tcp_invalid_ratelimit", "echo 500 > /proc/sys/net/ipv4/tcp_invalid_ratelimit")
        for state in ("active", "down") * ROUNDS:
            services = self.both(self.lab.hosts, BOUND, forward="dr", on_down="reset", scheduler="rr")
            for backend in (backend for made in services for backend in made["backends"]):
                backend["state"] = state
            self.serve(services)
            if state == "active":
                answers([flow for at in (VIP, VIP6) for flow in open_flows(self, self.client, at, BOUND, 4, [socket.SOCK_STREAM])])
                continue
            for host in self.lab.hosts:
                wait_for(lambda host=host: not host.output(f"ss -Htn state established sport = {BOUND}"), WAIT_S, f"{host.name}'s ends are closed")

    def test_directors_that_have_the_address_check_each_other(self):
        self.assign_shared_addresses()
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
