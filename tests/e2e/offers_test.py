#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A node offers an address only while it can serve it, and an announced address behaves as a host's."""
import contextlib
import socket
import time
import unittest

from dpdk_test import needs_dpdk
from premises import FAMILIES, QUICK_CHECK, WAIT_S, Premises
from support import connect, inside, make_socket, wait_for
from lab.announced import announced, routes
from lab.machine import twin
from lab.servers import HTTP, VIP, VIP6, service

FLOATING, GATEWAY, EXPORTED = "10.99.0.200", "10.97.0.200", "241"


class OffersTest(Premises, unittest.TestCase):
    hosts, servers = 2, ("one", "inner")

    def holder(self, *addresses, other_than=None):
        """Waits until one node holds them all, and the other none."""
        def found():
            states = {host: {row["state"] == "holder" for at, row in announced(host).items() if at in addresses} for host in self.lab.hosts}
            holders = [host for host in states if states[host] == {True}]
            return {False} in states.values() and holders and holders[0] is not other_than and holders[0]
        return wait_for(found, WAIT_S, f"one node holds {addresses}")

    def pull_inner_cable(self, host):
        self.change(self.lab.switch, f"ip link set {host.name}-inner down", f"ip link set {host.name}-inner up")

    def test_address_leaves_a_node_that_has_lost_its_cable_to_the_servers(self):
        self.serve(self.both([self.inner], address=FLOATING, announce="arp"))
        first = self.holder(FLOATING)
        self.pull_inner_cable(first)
        self.holder(FLOATING, twin(FLOATING), other_than=first)
        self.wait_served(FLOATING, twin(FLOATING))

    def test_address_leaves_a_node_whose_checks_fail_and_stays_if_all_fail(self):
        self.serve(self.both([self.one], address=FLOATING, announce="arp", check={"type": "tcp", **QUICK_CHECK}))
        first = self.holder(twin(FLOATING))
        self.add(self.one, "route", f"blackhole {first.ip6}")
        second = self.holder(twin(FLOATING), other_than=first)
        self.wait_served(twin(FLOATING))
        self.add(self.one, "route", f"blackhole {second.ip6}")
        wait_for(lambda: self.rows(second)[self.one.ip6]["state"] == "failed", WAIT_S, "the second node's check fails")
        self.assertIs(self.holder(twin(FLOATING)), second)

    def test_route_is_withdrawn_without_a_usable_server(self):
        kept, check = "192.0.2.11", {"type": "tcp", **QUICK_CHECK}

        def exported():
            return {address for address in (VIP, VIP6, kept) if EXPORTED in routes(self.node, address)}
        services = self.both([self.one], announce="route", check=check)
        self.serve(services)
        wait_for(lambda: exported() == {VIP, VIP6}, WAIT_S, "the routes are exported")
        self.one.programs.stop()
        try:
            wait_for(lambda: not exported(), WAIT_S, "the routes are withdrawn")
            self.serve(services + self.both([self.one], address=kept, announce="route-always", check=check))
            self.assertEqual(exported(), {kept})
        finally:
            self.one.start()
        wait_for(lambda: exported() == {VIP, VIP6, kept}, WAIT_S, "the routes are back")

    def test_route_follows_the_route_to_the_server_and_outlasts_a_drain(self):
        self.serve([service("web", 80, 80, [self.one.backend(state="drain")], addresses=[VIP], announce="route")])
        wait_for(lambda: EXPORTED in routes(self.node, VIP), WAIT_S, "the route is exported")
        self.add(self.node, "route", f"unreachable {self.one.ip}")
        wait_for(lambda: EXPORTED not in routes(self.node, VIP), WAIT_S, "the route is withdrawn")

    def test_standby_without_peers_reaches_the_servers_itself(self):
        check = {"type": "tcp", **QUICK_CHECK}
        self.serve(self.both([self.one], address=FLOATING, announce="arp", check=check))
        first = self.holder(FLOATING)
        self.wait_served(FLOATING)
        first.link(False)
        self.addCleanup(first.link, True)
        self.holder(FLOATING, other_than=first)
        first.link(True)
        wait_for(lambda: announced(first)[FLOATING]["state"] == "standby", WAIT_S, "the former holder stands by")
        connect(first, self.one.ip, HTTP).close()

    def test_addresses_of_nat_move_with_the_servers_gateway(self):
        addresses = [f"10.99.0.{n}" for n in range(210, 218)]
        services = [service(f"nat-{address}", 80, 80, [self.inner], addresses=[address], announce="arp", forward="nat") for address in addresses]
        services[0]["addresses"].append(GATEWAY)
        self.inner.prepare("nat", GATEWAY)
        self.serve(services)
        first = self.holder(GATEWAY, *addresses)
        self.wait_served(*addresses)
        self.pull_inner_cable(first)
        self.holder(GATEWAY, *addresses, other_than=first)
        self.wait_served(*addresses)

    def test_address_answers_ping_and_refuses_at_closed_ports(self):
        self.serve(self.both([self.one], address=FLOATING, announce="arp") + self.both([self.one], announce="route"))
        for address in (family(address) for family in FAMILIES for address in (FLOATING, VIP)):
            wait_for(lambda: self.client.ping(address, timeout=0.3), WAIT_S, f"{address} answers ping")
            self.assertTrue(self.client.ping(address, size=1400) and self.router.ping(address))
            self.assertRaises(ConnectionRefusedError, connect, self.client, address, 81)
            asking = self.udp(address, 81)
            asking.send(b"anybody?")
            self.assertRaises(ConnectionRefusedError, asking.recv, 100)

    def test_neighbour_with_a_new_mac_is_served_at_once(self):
        self.serve(self.both([self.inner], address=FLOATING, announce="arp"))
        for address in FLOATING, twin(FLOATING):
            self.holder(address)  # by an old neighbour entry a vacant address is served too, but nobody answers for it
        self.wait_served(FLOATING, twin(FLOATING), by=self.one, within=WAIT_S)
        for host in self.lab.hosts:
            self.addCleanup(host.run, "ip neighbour flush all", check=False)  # it fails if the entries come back at once
        self.one.run("ip link set eth0 address 02:00:00:00:77:01")
        for address in FLOATING, twin(FLOATING):
            with make_socket(self.one, address=self.one.ip6 if ":" in address else self.one.ip) as asking, contextlib.suppress(TimeoutError):
                asking.settimeout(2)
                asking.connect((address, 80))
            self.assertIn("77:01", self.holder(address).output(f"ip neighbour show {self.one.ip6 if ':' in address else self.one.ip}"))
            self.assertEqual(self.names(address, 1, by=self.one), ["inner"])

    def test_broadcasts_do_not_grow_with_the_addresses(self):
        addresses = [f"10.99.0.{n}" for n in range(150, 190)]
        self.serve([service(f"web-{at}", 80, 80, [self.one], addresses=[at], announce="arp") for at in addresses])
        self.wait_served(*addresses, within=WAIT_S)
        heard = self.enterContext(self.arp_socket())

        def is_calm():
            """Switches with ARP inspection allow a port 15 a second. A slow machine only lowers the rate."""
            times = [self.arrival(heard) for _ in range(22)]
            return times[-1] - times[0] > 1.5
        wait_for(is_calm, WAIT_S, "two nodes together send fewer than 14 frames a second")

    def arp_socket(self):
        return inside(self.router, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0806)))

    @staticmethod
    def arrival(heard):
        heard.recv(100)
        return time.monotonic()


class OffersTcTest(OffersTest):
    mode = "tc"


@needs_dpdk
class OffersDpdkTest(OffersTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
