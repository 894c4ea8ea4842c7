#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A program on the node as a client of a service with on_down: reset, as a connection pool before a database is."""
import contextlib
import select
import signal
import socket
import sys
import unittest

from balancers import Cluster
from dpdk_test import needs_dpdk
from failover import Balancers
from premises import QUICK_CHECK, WAIT_S, Premises
from proxy_cases import header_of
from support import inside, make_socket, wait_for
from lab.announced import wait_holder
from lab.machine import twin
from lab.servers import HTTP, VIP, VIP6, service
from lab.tools import BUILD, program

PORT, TARGET, OTHER = 8100, 8101, 8102
SLOTS = 1 << 14  # LB_HAIRPIN_SLOTS
SHARED, INNER = "10.99.0.200", "10.97.0.200"
ANNOUNCED = {"addresses": [SHARED], "announce": "arp", "sources": [SHARED]}
CONNECT = """import socket, sys
made = socket.create_connection((sys.argv[1], int(sys.argv[2])), 20)
socket.send_fds(socket.socket(fileno=0), [b"."], [made.fileno()])
"""


def connect_as_program(host, address):
    """The socket hooks see only sockets that were made in the node's cgroup."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        host.run([sys.executable, "-S", "-c", CONNECT, address, PORT], stdin=theirs)
        made = socket.socket(fileno=socket.recv_fds(ours, 1, 1)[1][0])
    made.settimeout(WAIT_S)
    return made


def discard_trials(listener):
    """A cluster's apply has opened a connection to a new server, and has reset it."""
    while select.select([listener], [], [], 0)[0]:
        listener.accept()[0].close()


class OwnClients:
    def entry(self, backends, target=TARGET, **keys):
        self.name = self.id().rpartition(".")[2].replace("_", "-")[:40]
        return service(self.name, PORT, target, backends, on_down="reset", **keys)

    def open(self, listener, host, address):
        """Returns both ends."""
        client = self.enterContext(connect_as_program(host, address))
        server = self.enterContext(listener.accept()[0])
        server.settimeout(WAIT_S)
        self.assertEqual(client.getpeername()[:2], (address, PORT))
        self.talk(client, server)
        return client, server

    def talk(self, client, server):
        for sender, receiver in ((client, server), (server, client)):
            sender.sendall(bytes(30000))
            with receiver.makefile("rb") as stream:
                self.assertEqual(len(stream.read(30000)), 30000)

    def wait_known(self, count):
        pass

    def check_switch(self, first, frontends, target=TARGET, address=None, clients=None, **keys):
        with self.listen(first, target) as old, self.listen(self.two, target) as new:
            primary = {"address": address or first.ip}
            backup = {"address": self.two.ip6 if address else self.two.ip, "backup": True}
            self.publish([self.entry([primary, backup], target, **keys)])
            discard_trials(old)
            ends = [end for host in clients or self.lab.hosts for each in frontends for end in self.open(old, host, each)]
            self.wait_known(len(ends) // 2)
            self.publish([self.entry([primary | {"state": "down"}, backup], target, **keys)])
            with contextlib.suppress(TimeoutError):
                wait_for(lambda: len(select.select(ends, [], [], 0)[0]) == len(ends), WAIT_S, "each end has news")
            for end in ends:
                end.setblocking(False)
                with self.assertRaises(ConnectionResetError, msg=end):
                    end.recv(1)
            for host in self.lab.hosts:
                self.open(new, host, frontends[0])

    def check_reset_after_handover(self, server, front, address):
        """The socket of a former standby keeps its route, so its segments come back from the link."""
        listener, checked = self.listen(server, TARGET), self.listen(server, OTHER)
        self.publish([self.entry([{"address": address}], check={"type": "tcp", "port": OTHER, **QUICK_CHECK},
                                 addresses=[front], announce="arp", sources=[front])])
        holder = wait_holder(self.lab.hosts, front)
        others = [host for host in self.lab.hosts if host is not holder]
        discard_trials(listener)
        pairs = [self.open(listener, host, front) for host in others]
        holder.kill_daemon(signal.SIGTERM)
        wait_holder(others, front, others)
        for pair in pairs:
            self.talk(*pair)
        checked.close()
        for client, _ in pairs:
            with self.assertRaises(ConnectionResetError):
                client.recv(1)

    def test_drain_waits(self):
        listener = self.listen(self.one, TARGET)
        self.publish([self.entry([self.one])])
        ends = self.open(listener, self.lab.hosts[-1], "127.0.0.1")
        words = [program(BUILD, "fairlead"), "drain", self.name, self.one.ip, "--wait", "--timeout"]
        self.assertIn("it still has 1 open", self.node.run([*words, "1s"], check=False).stderr)
        for end in ends:
            end.close()
        self.node.run([*words, f"{WAIT_S}s"])


class StaticTest(OwnClients, Premises, unittest.TestCase):
    def publish(self, services):
        self.serve(services, vips=[VIP, VIP6])

    def test_former_primary_loses_them(self):
        self.check_switch(self.one, ("127.0.0.1", "::1", self.node.ip, self.node.ip6, VIP, VIP6), families=["ipv4", "ipv6"])

    def test_nat(self):
        self.check_switch(self.one, ("127.0.0.1", VIP), forward="nat")

    def test_dr(self):
        self.check_switch(self.one, (VIP,), PORT, forward="dr", addresses=[VIP])

    def test_ipv6_server(self):
        self.check_switch(self.one, ("127.0.0.1", VIP), address=self.one.ip6)

    def test_server_on_the_node(self):
        self.check_switch(self.node, ("127.0.0.1", VIP))

    def test_ipv6_frontend_is_connected_directly(self):
        listener = self.listen(self.one, TARGET)
        self.publish([self.entry([{"address": self.one.ip6}], addresses=[VIP6])])
        self.open(listener, self.node, VIP6)

    def test_refusal_is_retried(self):
        listener = self.listen(self.two, TARGET)
        self.publish([self.entry([self.one, self.two], scheduler="rr", eject="off")])
        for _ in range(4):
            self.open(listener, self.node, "127.0.0.1")

    def test_connection_outlasts_the_key_and_the_daemon(self):
        listener, entry = self.listen(self.one, TARGET), self.entry([self.one])
        self.publish([entry])
        pairs = [self.open(listener, self.node, address) for address in ("127.0.0.1", self.node.ip, VIP)]
        del entry["on_down"]
        self.publish([entry])
        self.node.daemon.kill()
        self.publish([entry])
        for pair in pairs:
            self.talk(*pair)

    def test_idle_connection_outlasts_other_clients(self):
        def send_from_many_ports():
            for number in range(8 * SLOTS):
                with socket.socket(type=socket.SOCK_DGRAM) as sender:
                    sender.sendto(b"x", (f"127.0.0.{1 + number % 8}", OTHER))

        listener = self.listen(self.one, TARGET)
        self.listen(self.one, OTHER, socket.SOCK_DGRAM)
        self.publish([self.entry([self.one]), service("logs", OTHER, OTHER, [self.one], ("udp",), udp_no_reply=True)])
        pairs = [self.open(listener, self.node, "127.0.0.1") for _ in range(20)]
        inside(self.node, send_from_many_ports)
        for client, server in pairs:
            self.talk(server, client)


class StaticTcTest(StaticTest):
    mode = "tc"


@needs_dpdk
class StaticDpdkTest(StaticTest):
    mode = "dpdk"


class StaticPeersTest(OwnClients, Premises, unittest.TestCase):
    """The nodes' own IPv6 addresses are neither frontends nor ends of a tunnel here."""
    hosts = 2
    keys = {"addresses": [twin(SHARED)], "announce": "arp", "sources": [twin(SHARED)]}
    test_drain_waits = None  # in static mode a drain concerns one node

    def publish(self, services):
        self.serve(services, nodes=[{"name": host.name, "vtep": host.ip} for host in self.lab.hosts])
        if "announce" in services[0]:
            wait_holder(self.lab.hosts, twin(SHARED))

    def test_ipv6(self):
        self.check_switch(self.one, (twin(SHARED),), address=self.one.ip6, **self.keys)

    def check_refused(self, port):
        for host in self.lab.hosts:
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                with self.subTest(host=host.name, kind=kind), make_socket(host, kind, address="::") as client:
                    with self.assertRaises(ConnectionRefusedError):
                        client.connect((twin(SHARED), port))
                        client.send(b"hello")
                        client.recv(100)

    def test_ipv6_is_refused_without_a_server(self):
        self.publish([self.entry([{"address": self.one.ip6, "state": "down"}], protocols=("tcp", "udp"), **self.keys)])
        self.check_refused(PORT)

    def test_announced_ipv6_address_answers_pings_and_refuses_other_ports(self):
        self.publish([self.entry([{"address": self.one.ip6}], **self.keys)])
        self.check_refused(OTHER)
        for host in self.lab.hosts:
            host.run(["ping", "-c", "1", "-w", WAIT_S, twin(SHARED)])

    def test_client_behind_a_rule_of_the_uplink_is_not_taken_for_the_node(self):
        self.publish([service("web", HTTP, HTTP, [{"address": self.one.ip6}], **self.keys)])
        for host in self.lab.hosts:
            gateway = host.output("ip -6 route show default").split()[2]
            self.change(host, f"ip -6 route add default via {gateway} table 77", "ip -6 route flush table 77")
            self.change(host, f"ip -6 rule add oif {host.uplink} table 77", "ip -6 rule del table 77")
            self.change(host, "ip -6 route del default", f"ip -6 route add default via {gateway}")
        self.wait_served(twin(SHARED), within=WAIT_S)

    def test_z_ipv6_client_of_a_successor_is_reset(self):
        self.check_reset_after_handover(self.one, twin(SHARED), self.one.ip6)


class ClusterTest(OwnClients, Cluster, unittest.TestCase):
    servers = ("one", "two", "inner")

    def publish(self, services):
        self.apply(services)
        if "announce" in services[0]:
            self.holder()
            for host in self.lab.hosts:  # the last test's sockets have asked for the address while nobody had it
                host.run(f"ip neighbour flush to {services[0]['addresses'][0]}")

    def wait_known(self, count):
        """A node tickles its copies too, unless it leaves them to a holder."""
        def known(host):
            return sum(row["active"] for row in self.rows(host).values())
        wait_for(lambda: all(known(host) == count for host in self.lab.hosts), WAIT_S, "all nodes have all flows")

    def test_former_primary_loses_them(self):
        self.check_switch(self.one, (SHARED,), **ANNOUNCED)

    def test_ipv6(self):
        self.check_switch(self.one, (twin(SHARED),), address=self.one.ip6, addresses=[twin(SHARED)], announce="arp", sources=[twin(SHARED)])

    def test_ipv6_with_proxy_header(self):
        listener = self.listen(self.one, TARGET)
        self.publish([service("header", PORT, TARGET, [self.one], addresses=[twin(SHARED)], announce="arp", proxy_protocol=True)])
        for host in self.lab.hosts:
            with connect_as_program(host, twin(SHARED)) as client, listener.accept()[0] as server:
                self.assertEqual(server.recv(100), header_of(client.getsockname(), client.getpeername()))

    def test_dr(self):
        for server in self.farm.servers:
            server.prepare("dr", vip=SHARED)
            self.addCleanup(server.reset)
        self.check_switch(self.one, (SHARED,), PORT, forward="dr", addresses=[SHARED], announce="arp")

    def test_server_on_a_node(self):
        for host in self.lab.hosts:
            self.check_switch(host, (SHARED,), PORT, **ANNOUNCED)
            self.doCleanups()

    def test_address_on_a_second_link(self):
        self.check_switch(self.inner, (INNER,), addresses=[INNER], announce="arp", sources=[INNER])

    def test_rules_keep_the_nodes_out(self):
        self.check_switch(self.one, (SHARED,), forward="nat", addresses=[SHARED], announce="arp", allow=[self.client.ip])

    def test_both_families_under_rules(self):
        addresses = [SHARED, twin(SHARED)]
        self.check_switch(self.one, addresses, **ANNOUNCED | {"addresses": addresses}, allow=[self.client.ip, self.client.ip6])

    def test_y_containers_behind_a_reverse_path_filter(self):
        """It runs late, because its containers stay."""
        containers = [self.farm.add_container(host) for host in self.lab.hosts]
        for host in self.lab.hosts:
            self.change(host, "sysctl -w net.ipv4.conf.all.rp_filter=1", "sysctl -w net.ipv4.conf.all.rp_filter=0")
        self.check_switch(self.one, (SHARED,), clients=containers, **ANNOUNCED)
        self.doCleanups()
        for host in self.lab.hosts:  # docs/addresses.md asks for this on a second link
            self.change(host, "sysctl -w net.ipv4.conf.all.rp_filter=2", "sysctl -w net.ipv4.conf.all.rp_filter=0")
        self.check_switch(self.inner, (INNER,), clients=containers, addresses=[INNER], announce="arp", sources=[INNER])

    def test_standby_follows_the_holders_verdict(self):
        listener = self.listen(self.one, TARGET)
        for server in self.farm.servers:
            self.listen(server, OTHER)
        self.publish([self.entry([self.one, self.two.backend(backup=True)], check={"type": "tcp", "port": OTHER, **QUICK_CHECK}, **ANNOUNCED)])
        standby = next(host for host in self.lab.hosts if host is not self.holder())
        self.add(self.one, "route", f"blackhole {standby.ip}")
        wait_for(lambda: self.rows(standby)[self.two.ip]["state"] == "active", WAIT_S, "the standby has lost the primary")
        self.open(listener, standby, SHARED)

    def test_x_client_of_a_successor_is_reset_on_a_second_link(self):
        self.addCleanup(self.revive)
        self.check_reset_after_handover(self.inner, INNER, self.inner.ip)

    def test_z_connections_outlast_the_holder(self):
        listener = self.listen(self.one, TARGET)
        self.publish([self.entry([self.one], **ANNOUNCED)])
        holder = self.holder()
        pairs = [self.open(listener, host, SHARED) for host in self.lab.hosts if host is not holder]
        self.wait_known(len(pairs))
        Balancers.cut_power(holder)
        for pair in pairs:
            self.talk(*pair)


if __name__ == "__main__":
    unittest.main()
