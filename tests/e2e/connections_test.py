#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
An open connection never breaks while its task lives. tests/nightly/connections has the longer runs.

       client1   300 connections, half of them idle:           client2   stray segments, requests to HAProxy
          |      to each node, and to 192.0.2.10 by ECMP          |
    ------+------+--------------+--------------+------------------+---
                 |              |              |
               host1          host2          host3             7000 -> lineserver's 80
"""
import errno
import os
import signal
import socket
import time
import unittest

from metrics_test import PORT as METRICS_PORT, Page
from support import make_socket, reasons, wait_for

from lab import Lab, strays
from lab.connections import STALL_S
from lab.haproxy import HAProxy
from lab.meshes import CONNECTIONS, PORT, SERVICE, VIP, Cluster, StaticMesh, found_cluster
from lab.ports import give_to_kernel

RESET = os.strerror(errno.ECONNRESET)
IDLE = ("idle",)
DELAYED_ACK_S = 0.5  # RFC 9293 section 3.8.6.3


class Case(unittest.TestCase):
    def open(self, count=CONNECTIONS, addresses=None, **options):
        connections = self.enterContext(self.mesh.connections())
        connections.open(addresses or self.mesh.addresses, count, **options)
        return connections

    def assert_none(self, connections, what):
        if connections:
            self.fail(f"{len(connections)} {what}:\n" + "\n".join(map(str, connections[:10])))

    def assert_none_broken(self, connections):
        verdict = connections.verdict()
        self.assert_none(verdict.broken, "connections broke while their task lived")
        self.assertTrue(verdict.fine, "no connection was left to judge")

    def assert_streams_survive(self, entry, move_address):
        """TCP and UDP streams to a silent client enter through one node, which loses its power."""
        connections = self.open(12, [VIP], kinds=IDLE)
        self.assert_none(connections.deaf(connections.stream), "downloads did not start")
        udp = self.enterContext(make_socket(self.mesh.lab.client, socket.SOCK_DGRAM))
        udp.connect((VIP, PORT))
        udp.setblocking(False)

        def datagram():
            try:
                return udp.recv(256)
            except BlockingIOError:
                return None
        wait_for(lambda: datagram() or not udp.send(b">"), STALL_S, "the UDP stream starts", every=0.2)
        self.mesh.lab.power_off(entry)
        time.sleep(DELAYED_ACK_S)  # an ACK through the new entry node would tell the task's node the way
        move_address()
        while datagram():
            pass
        self.assert_none(connections.deaf(lambda: None, lines=10), "downloads stand still")
        wait_for(datagram, STALL_S, "the UDP stream goes on")


class ClusterTest(Case):
    """Three managers. Half of the connections are IPv6 ones."""

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=3, ipv6=True))
        found_cluster(cls.lab, managers=3)
        cls.mesh = Cluster(cls.lab)

    def create(self, replicas):
        self.addCleanup(self.mesh.remove)
        self.mesh.create(replicas, "--restart-delay=0s")

    def test_scaling_up_and_down_breaks_no_connection(self):
        self.create(4)
        connections = self.open()
        self.mesh.scale_up_and_down(connections)
        self.assert_none_broken(connections)

    def test_restarting_all_managers_twice_breaks_no_connection(self):
        self.create(9)
        connections = self.open()
        self.mesh.restart_all(connections)
        self.assert_none_broken(connections)

    def test_connections_of_a_killed_task_are_reset(self):
        self.create(4)
        connections = self.open(60)
        doomed = self.mesh.end_task_silently(connections)
        self.assertEqual(connections.failures(doomed), {RESET: len(doomed)})
        self.assert_none_broken(connections)

    def test_node_that_is_declared_down_keeps_its_connections(self):
        """Only its daemon stands still: its tasks run on, and its kernel forwards by the last ring that it got."""
        self.create(6)
        connections = self.open()
        paused = self.lab.host(3)
        paused.engine.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.mesh.settle)
        self.addCleanup(paused.engine.process.send_signal, signal.SIGCONT)
        wait_for(lambda: self.mesh.node_states().get(paused.name) == "down", 60, "the node is down")
        wait_for(lambda: all([backend["node"] != paused.name for backend in host.backends(SERVICE)] == [True] * 6
                             for host in self.lab.hosts[:2]), 60, "the other nodes have replaced its tasks")
        self.assert_none_broken(connections)


class FloatingAddressTest(Case):
    def test_streams_survive_the_power_loss_of_their_entry_node(self):
        lab = self.enterContext(Lab(hosts=3))
        first, entry, heir = lab.hosts
        found_cluster(lab, managers=1)
        self.mesh = Cluster(lab, vip_hosts=[entry])
        self.mesh.create(1, f"--constraint=node.hostname=={first.name}", "-p", f"{PORT}:80/udp")

        def move_address():
            self.mesh.add_vip(heir)
            self.mesh.route([heir])
        self.assert_streams_survive(entry, move_address)


class StaticTest(Case):
    def start(self, places, hosts=3, clients=1, ipv6=False, **options):
        """A lab of the test's own; returns its tasks."""
        self.lab = self.enterContext(Lab(hosts=hosts, clients=clients, ipv6=ipv6))
        give_to_kernel(self.lab.client)
        self.mesh = StaticMesh(self.lab, places, **options)
        return self.mesh.tasks

    def test_adding_backends_breaks_no_connection(self):
        self.start([1, 2, 3] * 3, ipv6=True)
        connections = self.open()
        self.mesh.add_backends(connections)
        self.assert_none_broken(connections)

    def test_moved_idle_connections_are_found_without_any_daemon(self):
        first, *others = self.start([1, 2, 3], ipv6=True)
        connections = self.open(kinds=IDLE)
        self.mesh.move_slots([first], others)
        for host in self.lab.hosts:
            host.kill_daemon()
        self.assert_none_broken(connections)

    def test_dead_node_delays_resets_until_it_is_marked_down_and_breaks_no_connection(self):
        kept, ending, *others = self.start([1, 1, 3, 4], hosts=4)
        dead = self.lab.host(2)
        living = [host for host in self.lab.hosts if host is not dead]
        self.mesh.reload([kept, ending])
        before, after = (self.open(60, [host.ip for host in living], kinds=IDLE) for _ in range(2))
        doomed = [connection for connection in before.all() if connection.task[0] == ending.name]
        self.lab.power_off(dead)
        self.mesh.end_task_silently(ending)
        self.mesh.move_slots([kept], others, living)
        self.assert_none_broken(before)

        before.wake(doomed)
        wait_for(lambda: all(connection.failure or connection.retransmissions >= 2 for connection in doomed), STALL_S,
                 "the clients of the ended task retransmit")
        self.assert_none([connection for connection in doomed if connection.failure], "were reset without proof")

        self.mesh.reload([kept.backend(state="drain"), *others], living, down=[dead])
        self.assertEqual(before.failures(doomed), {RESET: len(doomed)})
        self.assert_none_broken(after)

    def test_flood_of_stray_acks_does_not_stall_another_client(self):
        """A search costs a lookup for each backend of a node. With 200 more of them, a slow flood exceeds its budget."""
        first, spare, *others = self.start([1, 1, 2, 3], clients=2)
        connections = self.open(60, kinds=IDLE)
        self.mesh.move_slots([first], others)
        crowd = [{**spare.backend(state="drain"), "address": f"10.1.1.{i}", "mac": f"02:42:0a:01:01:{i:02x}"} for i in range(1, 201)]
        self.mesh.reload([*self.mesh.file["services"][0]["backends"], *crowd])
        with strays.ack_flood(self.lab.clients[1], self.lab.host(2), PORT) as flood:
            wait_for(lambda: reasons(first.host)["drop_search_budget"], 20, "the flood has spent its search budget")
            self.assert_none_broken(connections)
            self.assertTrue(flood.is_alive(), "the connections were answered only after the flood")

    def test_streams_survive_the_power_loss_of_their_entry_node(self):
        self.start([1])
        self.mesh.route([self.lab.host(2)])
        self.assert_streams_survive(self.lab.host(2), lambda: self.mesh.route([self.lab.host(3)]))

    def test_idle_connections_in_a_small_flow_table_hear_the_server(self):
        """800 flows in 128 buckets of 8: about one bucket in six overflows."""
        self.start([1], hosts=2, limits={"flows": 1024})
        connections = self.open(800, kinds=IDLE)
        self.assert_none(connections.deaf(connections.push), "connections did not hear the server")
        self.assert_none_broken(connections)

    def test_lone_syns_do_not_count_as_open_connections(self):
        task, = self.start([1], hosts=1, arguments=["--metrics-addr", f"127.0.0.1:{METRICS_PORT}"])
        strays.send_lone_syns(self.lab.client, task.host, PORT, 200)
        self.open(10).verdict()
        self.assertEqual(Page(task.host).sum("fairlead_task_open_connections", SERVICE), 10)

    def test_one_client_port_reaches_a_task_through_three_nodes_again_and_again(self):
        self.start([1])
        connections = self.enterContext(self.mesh.connections())
        nodes, ports = [host.ip for host in self.lab.hosts], range(20000, 20040)
        self.lab.client.run("echo 0 > /proc/sys/net/ipv4/tcp_max_tw_buckets")  # the client may use a port again at once
        for turn in range(4):
            opened = connections.open(nodes[turn % 3:] + nodes[:turn % 3], 3 * len(ports), source_ports=ports)
            self.assert_none_broken(connections)
            connections.close(opened)
            wait_for(lambda: not self.lab.client.output(f"ss -Htn state connected dport = :{PORT}"), STALL_S,
                     "the connections have ended")

    def test_connections_from_one_client_port_are_all_reset_when_their_task_ends(self):
        """The three connections of a port retransmit at the same moments, and meet at the task that has to reset them."""
        ending, heir = self.start([1, 2])
        connections = self.open(120, [host.ip for host in self.lab.hosts], kinds=IDLE, source_ports=range(20000, 20040))
        doomed = connections.all()
        self.mesh.end_task_silently(ending)
        connections.wake(doomed)
        wait_for(lambda: all(connection.failure or connection.retransmissions >= 2 for connection in doomed), STALL_S,
                 "the clients retransmit")
        self.mesh.reload([heir])
        self.assertEqual(connections.failures(doomed), {RESET: len(doomed)})

    def test_haproxy_loses_no_request_after_its_source_ports_were_used(self):
        """Ended connections from each of the proxy's source ports stand in for a long run."""
        task, = self.start([1], clients=2)
        first, last = 32768, 60999
        quiet = self.open(60, kinds=IDLE, source_ports=range(20000, 20060))
        give_to_kernel(self.lab.client, (last + 1, 65535))
        used = self.lab.client.flows(f"{task.host.ip}:{PORT}", last - first + 1, parallel=32, ports=(first, last), timeout=100,
                                     wait_ms=1000 * STALL_S)
        self.assertEqual(used.errors, {})
        give_to_kernel(self.lab.client, (first, last))
        with HAProxy(self.lab.client, [f"{host.ip}:{PORT}" for host in self.lab.hosts]) as proxy:
            self.assertEqual(proxy.load(self.lab.clients[1], 3000, {task.name}), {}, proxy.summary())
        self.assert_none(quiet.deaf(quiet.push), "quiet connections did not hear the server")
        self.assert_none_broken(quiet)


if __name__ == "__main__":
    unittest.main()
