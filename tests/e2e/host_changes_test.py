#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The data plane follows the kernel's routes, neighbours, addresses and settings, in all their forms and as they change."""
import contextlib
import os
import random
import signal
import socket
import unittest

from dpdk_test import needs_dpdk
from premises import FAMILIES, WAIT_S, Premises, body_of
from support import make_socket, wait_for
from lab.machine import twin
from lab.servers import GATEWAY, HTTP, VIP, VIP6, service

FAR, INNER_NODE, INNER_ROUTER, SOURCE = "10.98.0.0/24", "10.97.0.1", "10.97.0.254", "10.99.0.77"
NET = "/proc/sys/net"
BULK = {"path": "/bulk", "padding": 4000}  # full segments in both directions


class Host(Premises):
    servers = ("one", "far", "inner")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.lab.static / "bulk").write_text("x" * 10000)
        for machine in cls.node, cls.router, cls.farm.gateway, *cls.farm.servers:
            machine.run(f"echo 1 | tee {NET}/ipv4/conf/*/arp_notify {NET}/ipv6/conf/*/ndisc_notify {NET}/ipv6/conf/all/keep_addr_on_down")


class FormsTest(Host, unittest.TestCase):
    def far_route(self, route):
        self.change(self.node, f"ip route replace {FAR} {route}", f"ip route replace {FAR} via {GATEWAY}")

    def detach(self):
        self.node.kill_daemon(signal.SIGKILL)
        self.node.fairlead("detach")

    def only_by_rule(self, rule, address, via):
        """The main table leads to a dead next hop."""
        for family in FAMILIES:
            version = "-6" if family is twin else "-4"
            self.add(self.node, "route", f"{family(address)} via {family('10.99.0.99')}")
            self.add(self.node, "route", f"{family(address)} via {family(via)} table 7")
            self.add(self.node, f"{version} rule", f"{rule(family)} table 7")

    def test_servers_new_mac_is_followed_at_once(self):
        """The next SYN races with the daemon, and would always win against its timer."""
        self.serve(self.both([self.one]))
        served = 0
        for number in range(20):
            self.wait_served(timeout=0.2)
            self.one.run(f"ip link set eth0 address 02:00:00:00:78:{number:02}")
            served += bool(body_of(self.client, VIP, timeout=0.2))
        self.assertGreater(served, 4)

    def test_ipv4_routes_with_an_ipv6_next_hop(self):
        self.far_route(f"via inet6 {twin(GATEWAY)}")
        self.add(self.node, "route", f"{self.client.ip} via inet6 {self.router.ip6}")
        self.serve(self.both([self.far]))
        self.wait_served(VIP, **BULK)
        self.node.run(f"ip route replace {self.client.ip} via inet6 {twin(INNER_ROUTER)}")
        self.node.run("ip neighbour flush all", check=False)  # it fails if the entries come back at once
        self.addCleanup(self.node.run, f"ip route replace {self.client.ip} via inet6 {self.router.ip6}")
        self.wait_served(VIP, **BULK)

    def test_server_behind_a_link_without_addresses(self):
        self.change(self.node, "ip address flush dev eth1 scope global; ip address add fe80::1/64 dev eth1",
                    f"ip address add {INNER_NODE}/24 dev eth1; ip address add {twin(INNER_NODE)}/64 dev eth1")
        self.add(self.inner, "address", "fe80::2/64 dev eth0")
        self.add(self.inner, "route", f"{self.node.ip} via inet6 fe80::1 dev eth0")
        self.add(self.node, "route", f"{self.inner.ip} via inet6 fe80::2 dev eth1 src {self.node.ip}")
        self.serve(self.both([self.inner])[:1])
        self.wait_served(VIP)

    def test_next_hop_object_is_replaced(self):
        self.change(self.node, "ip nexthop add id 5 via 10.99.0.99 dev eth0", "ip nexthop delete id 5")
        self.far_route("nhid 5")
        self.serve(self.both([self.far]))
        self.node.run(f"ip nexthop replace id 5 via {twin(GATEWAY)} dev eth0")
        self.wait_served(VIP)

    def test_route_to_the_client_with_an_mtu(self):
        self.addCleanup(self.one.run, "ip route flush cache")
        self.add(self.node, "route", f"{self.client.ip} via {self.router.ip} mtu 1300")
        self.serve(self.both([self.one]))
        wait_for(lambda: self.wait_served(VIP, **BULK) and "mtu 1300" in self.one.output(f"ip route get {self.node.ip}"), 5, "the server adapts")

    def test_new_route_to_a_client_of_the_default_route(self):
        """Most replies of a flow take the fast path, where such clients share a kept route."""
        client = "198.51.100.7"
        self.add(self.client, "address", f"{client}/32 dev lo")
        self.add(self.router, "route", f"{client} via {self.client.ip}")
        self.serve(self.both([self.one], 7100, protocols=("udp",))[:1])
        server = self.listen(self.one, 7100, socket.SOCK_DGRAM)
        asking = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM, address=client))
        asking.sendto(b"?", (VIP, 7100))
        _, source = server.recvfrom(100)
        asking.settimeout(0.2)

        def replies():
            for _ in range(10):
                server.sendto(bytes(100), source)
            count = 0
            with contextlib.suppress(TimeoutError):
                while asking.recv(100):
                    count += 1
            return count
        self.addCleanup(self.node.daemon.process.send_signal, signal.SIGCONT)
        for daemons_state in signal.SIGCONT, signal.SIGSTOP:
            for _ in range(6):  # the daemon renews its marks meanwhile
                wait_for(lambda: replies() == 10, WAIT_S, "the replies arrive")
            self.node.daemon.process.send_signal(daemons_state)
            self.node.run(f"ip route add blackhole {client}")
            wait_for(lambda: not replies(), WAIT_S, "the new route applies")
            self.node.run(f"ip route delete blackhole {client}")

    def test_interface_with_a_smaller_mtu_for_ipv6(self):
        self.addCleanup(self.client.run, "ip -6 route flush cache")
        self.serve(self.both([self.inner]))
        self.change(self.node, f"echo 1300 > {NET}/ipv6/conf/eth1/mtu", f"echo 1500 > {NET}/ipv6/conf/eth1/mtu")
        wait_for(lambda: self.wait_served(VIP6, **BULK) and "mtu 1300" in self.client.output(f"ip route get {VIP6}"), 5, "the client adapts")

    def test_rule_for_a_source_of_fullnat(self):
        services = self.both([self.far])
        for made, family, length in zip(services, FAMILIES, ("32", "128 preferred_lft 0")):
            self.add(self.node, "address", f"{family(SOURCE)}/{length} dev eth0")
            made["sources"] = [family(SOURCE)]
        self.only_by_rule(lambda family: f"from {family(SOURCE)}", self.far.ip, GATEWAY)
        self.serve(services)
        self.wait_served()

    def test_rules_by_port(self):
        self.only_by_rule(lambda _: "ipproto tcp dport 80", self.far.ip, GATEWAY)
        self.only_by_rule(lambda _: "ipproto tcp sport 8000", self.client.ip, self.router.ip)
        self.serve(self.both([self.far], 8000, HTTP))
        self.wait_served(port=8000, **BULK)

    def test_rule_by_tos(self):
        self.only_by_rule(lambda _: "tos 0x10", self.far.ip, GATEWAY)
        self.serve(self.both([self.far]))
        self.wait_served(VIP, options=[(socket.IPPROTO_IP, socket.IP_TOS, 0x10)])
        self.wait_served(VIP6, options=[(socket.IPPROTO_IPV6, socket.IPV6_TCLASS, 0x10)])
        self.assertIsNone(body_of(self.client, VIP))

    def test_multipath_by_ports_uses_every_path(self):
        self.change(self.node, f"echo 1 > {NET}/ipv4/fib_multipath_hash_policy", f"echo 0 > {NET}/ipv4/fib_multipath_hash_policy")
        self.add(self.router, "route", f"{FAR} via {GATEWAY}")
        self.far_route(f"src {self.node.ip} nexthop via {GATEWAY} nexthop via {INNER_ROUTER}")
        self.serve(self.both([self.far.prepare("nat")], forward="nat"))
        with self.router.capture(f"dst {self.far.ip} and tcp[13] == 2", "eth1") as second_path:
            self.names(VIP, 40)
        self.assertIn(second_path.count(), range(1, 40))

    def test_route_with_an_encapsulation_is_refused(self):
        self.far_route(f"encap ip id 1 dst {GATEWAY} via {GATEWAY}")
        self.assertIn('has an "encap"', self.check_file({"services": self.both([self.far])}))

    def test_settings_are_repaired_and_logged(self):
        self.serve(self.both([self.one]))
        since = len(self.node.daemon.log())
        self.node.run(f"cd {NET}; echo 0 | tee ipv4/conf/eth0/forwarding ipv6/conf/lo/forwarding; echo 9 > ipv4/ip_local_reserved_ports")
        self.wait_served()
        for name in "eth0/forwarding", "lo/forwarding", "ip_local_reserved_ports":
            self.node.daemon.wait_line(name, since, WAIT_S)
        self.assertEqual(self.node.output(f"cat {NET}/ipv4/ip_local_reserved_ports"), "9,80")

    def test_fullnat_leaves_a_new_local_port_range_to_the_kernel(self):
        self.serve(self.both([self.one]))
        self.addCleanup(self.detach)  # the ports of its flows would stay reserved in later tests
        self.change(self.node, f"echo 1024 40000 > {NET}/ipv4/ip_local_port_range", f"echo 32768 60999 > {NET}/ipv4/ip_local_port_range")
        wait_for(lambda: int(self.wait_served(VIP)[0].split()[1].split(":")[1]) > 40000, 5, "fullnat's ports have moved")

    def test_detach_restores_the_settings(self):
        def settings():
            return self.node.output(f"cd {NET}; grep . ipv[46]/conf/*/forwarding ipv4/ip_forward* ipv4/ip_local_reserved_ports")

        self.detach()
        self.change(self.node, f"echo 0 > {NET}/ipv4/ip_forward", f"echo 1 > {NET}/ipv4/ip_forward")
        before = settings()
        self.serve(self.both([self.one]))
        self.wait_served()
        self.detach()
        self.assertEqual(settings(), before)


class HistoryTest(Host, unittest.TestCase):
    """The model is a connection that the node's kernel routes to the same server. Whenever it works, the services must."""
    steps = int(os.environ.get("FL_STEPS", 60 if os.environ.get("FL_LONG") else 12))

    def events(self, pick):
        """Commands by machine. Any may fail, or cut the node off until a later one."""
        node, mac, mtu = self.node, f"02:00:00:00:79:{pick(range(256)):02x}", pick((1300, 1400, 1500))
        far6, number = f"{twin('10.98.0.0')}/64", pick(range(30, 40))
        hop, hop6 = pick((f"via {GATEWAY}", f"via inet6 {twin(GATEWAY)}")), f"via {twin(GATEWAY)}"
        router = pick((self.router.ip, INNER_ROUTER))
        rule = pick(("ipproto tcp dport 80", f"to {FAR}", "from 0.0.0.0/1", f"from {self.client.ip}"))
        return [
            {pick((self.inner, self.farm.gateway, self.router, node)): f"ip link set eth0 address {mac}"},
            {pick((self.router, node)): f"ip link set eth1 address {mac}"},
            {node: "ip neighbour flush all"},
            {node: f"ip route replace {FAR} {hop} mtu {mtu}; ip route replace {far6} {hop6} mtu {mtu}"},
            {node: f"ip nexthop replace id 5 {hop.replace('inet6', '')} dev eth0; ip route replace {FAR} nhid 5"},
            {node: f"ip route replace {FAR} nexthop via {GATEWAY} nexthop via inet6 {twin(GATEWAY)}; ip route replace {far6} {hop6}"},
            {node: f"ip route replace {pick(('blackhole', 'unreachable'))} {pick((FAR, far6))}; ip route flush table 7"},
            {node: f"ip route get {self.far.ip} && ip route replace {FAR} {hop} table 7; ip rule delete table 7; ip rule add {rule} table 7"},
            {node: "ip rule delete table 7"},
            {node: f"ip route replace default via {pick((router, 'inet6 ' + twin(router)))} mtu {mtu}; ip route replace default via {twin(router)}"},
            {node: f"ip link set eth1 mtu {mtu}", self.inner: f"ip link set eth0 mtu {mtu}"},
            {node: f"ip link set eth0 mtu {pick((1500, 1504))}"},
            {node: f"ip address flush dev eth1 scope global; for a in 10.97.0.{number}/24 {INNER_NODE}/24 {twin(INNER_NODE)}/64 "
                   f"{twin(f'10.97.0.{number}')}/64; do ip address add $a dev eth1; done; ip route add default via {router}",
             self.inner: "ip neighbour flush all"},
            {node: f"ip link set eth1 down; ip link set eth1 up; ip route add default via {router}; ip route add default via {twin(router)}"},
            # A lost carrier deletes the routes by a nexthop object. A rule for the client would then route the model, but not fullnat.
            {self.lab.switch: "p={}; ip link set $p down; ip link set $p up".format(pick(("host1", "host1-inner"))),
             node: "ip route flush table 7"},
            {node: f"echo 0 > {NET}/{pick(('ipv4/conf/eth0/forwarding', 'ipv6/conf/lo/forwarding'))}"},
            {node: f"echo {pick((0, 1))} | tee {NET}/ipv[46]/fib_multipath_hash_policy; echo {pick((0, 2))} > {NET}/ipv4/conf/all/rp_filter"},
            {node: f"echo {pick(('1024 40000', '32768 60999', '1024 65535'))} > {NET}/ipv4/ip_local_port_range"},
        ]

    def route_through_the_node(self):
        self.node.run(f"echo 1 > {NET}/ipv6/conf/all/forwarding")
        for family in FAMILIES:
            self.router.ip_batch(*(f"route add {family(server.ip)} via {family(self.node.ip)}" for server in (self.far, self.inner)))
            self.inner.run(f"ip route replace default via {family(INNER_NODE)}")
            self.farm.gateway.run(f"ip route replace default via {family(self.node.ip)}")

    def test_services_work_whenever_plain_routing_does(self):
        seed = int(os.environ.get("FL_SEED", 1))
        generator, history, judged = random.Random(seed), [], 0
        ports = {self.far: (8001, 8002), self.inner: (8003, 8004)}
        self.route_through_the_node()
        self.serve([made for server in ports for port, forward in zip(ports[server], ("fullnat", "nat"))
                    for made in self.both([server], port, HTTP, forward=forward)] + [service("busy", 8005, HTTP, [self.one], addresses=[VIP])])
        self.repeat(lambda: self.client.flows(f"{VIP}:8005", 500, rate=500, wait_ms=500), 0)
        for _ in range(self.steps):
            for event in generator.choices(self.events(generator.choice), k=generator.randint(1, 3)):
                for machine, command in event.items():
                    history.append(f"{machine.name}: {command}")
                    machine.run(command, check=False)
            for server, family in ((server, family) for server in ports for family in FAMILIES):
                for port in ports[server] if body_of(self.client, family(server.ip), **BULK) else ():
                    judged += 1
                    wait_for(lambda: body_of(self.client, family(VIP), port, **BULK), 5,
                             "\n".join([f"FL_SEED={seed}", *history, f"{family(VIP)}, port {port}"]))
        print(f"FL_SEED={seed}: {len(history)} changes, {judged} verdicts")
        self.assertGreater(judged, 2 * self.steps)


class FormsTcTest(FormsTest):
    mode = "tc"


class HistoryTcTest(HistoryTest):
    mode = "tc"


@needs_dpdk
class FormsDpdkTest(FormsTest):
    mode = "dpdk"


@needs_dpdk
class HistoryDpdkTest(HistoryTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
