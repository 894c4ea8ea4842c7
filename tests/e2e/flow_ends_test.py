#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A flow ends when its use has ended, and no sooner. tests/unit/lbtables/director has the cases that take minutes."""
import json
import select
import socket
import unittest

from dpdk_test import needs_dpdk
from premises import QUICK_CHECK, WAIT_S, Premises
from support import connect, flows, make_socket, send_until_answered, start_lab, wait_for, wait_peers_answer
from lab.servers import ECHO, HTTP, VIP, VIP6

DATABASE, LOG = 5432, 514


class OldFrontendsTest(Premises, unittest.TestCase):
    """It waits for five minutes."""
    hosts = managers = 3
    mode = "tc"

    def test_flows_end_with_their_address_or_port(self):
        def active():
            return [sum(row["active"] for row in json.loads(host.fairlead("backends", "--json"))) for host in self.lab.hosts]

        def services(ports):
            return [made | {"name": f"{made['name']}-{port}", "ports": [{"published": published, "target": DATABASE}]}
                    for port, published in ports.items() for made in self.both([self.one], DATABASE)]
        listener, moved = self.listen(self.one, DATABASE), "192.0.2.11"
        self.serve(services({1: 1, 2: 2, 3: 3}))
        ends = {(address, port): (self.enterContext(connect(self.client, address, port)), self.enterContext(listener.accept()[0]))
                for address in (VIP, VIP6) for port in (1, 2, 3)}
        wait_for(lambda: active() == [6] * 3, WAIT_S, "each node has the flows")
        changed = services({1: 1, 2: 4, 3: 3})
        changed[-2]["addresses"] = [moved]
        self.serve(changed)
        self.assertEqual(active(), [6] * 3)
        wait_for(lambda: active() == [3] * 3, 6 * 60, "the flows of the old port and address have ended", every=2)
        for kept in (VIP, 1), (VIP6, 1), (VIP6, 3):
            client, server = ends[kept]
            client.send(b"?")
            self.assertEqual(server.recv(1), b"?")


class FlowEndsTest(Premises, unittest.TestCase):
    def open_idle(self, server, **keys):
        """Both ends of a connection in each family, and the listener on which the server's check depends."""
        listener, health, ends = self.listen(server, DATABASE), self.listen(server, 8008), []
        self.serve(self.both([server], DATABASE, check={"type": "tcp", "port": 8008, **QUICK_CHECK}, **keys))
        self.wait_health("up", server.ip, server.ip6)
        for address in VIP, VIP6:
            ends += [self.enterContext(connect(self.client, address, DATABASE)), self.enterContext(listener.accept()[0])]
            ends[-1].settimeout(WAIT_S)
        return ends, health

    def check_resets(self, server, forward):
        ends, health = self.open_idle(server, forward=forward, on_down="reset")
        health.close()
        for end in ends:
            self.assertRaises(ConnectionResetError, end.recv, 1)
        self.assertEqual((self.rows()[server.ip]["state"], self.rows()[server.ip]["active"]), ("failed", 0))

    def test_failed_check_resets_both_sides_of_fullnat(self):
        self.check_resets(self.one, "fullnat")

    def test_failed_check_resets_both_sides_of_nat(self):
        self.prepare("nat", self.one)
        self.check_resets(self.one, "nat")

    def test_failed_check_resets_both_sides_of_dr(self):
        self.prepare("dr", self.one)
        self.check_resets(self.one, "dr")

    def test_failed_check_resets_both_sides_of_a_local_server(self):
        self.check_resets(self.node, "fullnat")

    def test_server_without_power_leaves_no_client_hanging(self):
        ends, _ = self.open_idle(self.one, on_down="reset")
        self.one.link(False)
        self.addCleanup(wait_for, lambda: self.node.ping(self.one.ip6), WAIT_S, "the server is back")
        self.addCleanup(self.one.link)
        for client in ends[::2]:
            self.assertRaises(ConnectionResetError, client.recv, 1)

    def test_failed_check_keeps_connections_by_default(self):
        ends, health = self.open_idle(self.two)
        health.close()
        self.wait_health("down", self.two.ip, self.two.ip6)
        for client, server in zip(ends[::2], ends[1::2]):
            client.send(b"?")
            self.assertEqual(server.recv(1), b"?")

    def test_drain_of_a_udp_collector_ends(self):
        first, second = (self.listen(server, LOG, socket.SOCK_DGRAM) for server in (self.one, self.two))
        services = self.both([self.one, self.two], LOG, protocols=("udp",), scheduler="fo")

        def active():
            return [row["active"] for _, row in sorted(self.rows().items())]
        self.serve(services)
        for address in VIP, VIP6:
            self.repeat(lambda sender=self.udp(address, LOG): sender.send(b"line"), 0.02)
        self.assertEqual(second.recv(10), b"line")
        wait_for(lambda: active() == [0, 1, 0, 1], WAIT_S, "ACTIVE counts the senders")
        for made in services:
            made["backends"][1]["state"] = "drain"
        self.serve(services)
        wait_for(lambda: active() == [1, 0, 1, 0], WAIT_S, "the drain has ended")
        self.assertEqual(first.recv(10), b"line")

    def test_each_datagram_is_placed_by_itself(self):
        for forward, scheduler in ("fullnat", "rr"), ("fullnat", "mh"), ("nat", "wrr"), ("dr", "rr"):
            self.prepare(forward, self.one.reset(), self.two.reset())
            self.serve(self.both([self.one, self.two], ECHO, protocols=("udp",), forward=forward, scheduler=scheduler, udp_per_datagram=True))
            for address, size in (VIP, 1), (VIP6, 1), (VIP, 3000), (VIP6, 3000):
                sender = self.udp(address, ECHO)
                names = [send_until_answered(sender, "x" * size).split()[0] for _ in range(60)]
                self.assertAlmostEqual(names.count("one"), 30, delta=20 if scheduler == "mh" else 1, msg=(forward, address, size))


class FlowEndsTcTest(FlowEndsTest):
    mode = "tc"


@needs_dpdk
class FlowEndsDpdkTest(FlowEndsTest):
    mode = "dpdk"


class DeadNodeTest(unittest.TestCase):
    def test_peers_take_a_dead_node_out_and_forget_its_udp_flows(self):
        lab = start_lab(self, hosts=2)
        live, dead = lab.hosts
        tasks = [host.task(f"web{host.number}") for host in lab.hosts]
        mesh = lab.mesh([lab.service("web", 8000, HTTP, tasks), lab.service("talk", LOG, LOG, tasks[:1], "udp")])

        def answers():
            found = lab.client.flows(f"{live.ip}:8000", 40, wait_ms=500)
            return {*found.answers, *found.errors}
        lab.start_daemons(mesh)
        wait_for(lambda: answers() == {"web1", "web2"}, WAIT_S, "both tasks answer")
        wait_peers_answer(lab)
        talker, peer = (self.enterContext(make_socket(where, socket.SOCK_DGRAM, LOG)) for where in (tasks[0], lab.client))
        wait_for(lambda: peer.sendto(b"hello", (dead.ip, LOG)) and select.select([talker], [], [], 1)[0], WAIT_S, "the task hears its peer")
        for is_up, names in (False, {"web1"}), (True, {"web1", "web2"}), (False, {"web1"}):
            dead.link(is_up)
            wait_for(lambda: answers() == names, WAIT_S, f"{names} answer")
        self.assertIn("udp", {flow["protocol"] for flow in flows(live)})
        del mesh["nodes"][1], mesh["services"][0]["backends"][1]
        live.reload(mesh)
        talker.sendto(b"still here", (lab.client.ip, LOG))
        self.assertEqual(peer.recv(100), b"still here")


if __name__ == "__main__":
    unittest.main()
