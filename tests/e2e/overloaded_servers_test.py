#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
README.md's three nodes before servers that accept connections more slowly than they come.
tests/unit/lbtables/overload_test.c has the long histories.
"""
import collections
import contextlib
import socket
import threading
import time
import unittest

from arrivals import Arrivals
from dpdk_test import needs_dpdk
from premises import WAIT_S
from readme_examples import ClusterExample
from support import any_address, make_socket, wait_for
from lab.machine import twin
from lab.members import START_S
from lab.servers import HTTP

RATE, SLOW_RATE, BACKLOG = 300, 30, 16
DROPS, RECOVERED = "drops some new connections", "has its full weight again"
IGNORED_MSS = 1000
HEAD = b"HTTP/1.0 200 OK\r\nPadding: " + b"x" * 500 + b"\r\n\r\n"  # with the option eject, a short answer brings a probe of its own


class ClusterTest(ClusterExample, unittest.TestCase):
    @contextlib.contextmanager
    def slow(self, server, rate=SLOW_RATE, backlog=BACKLOG):
        def answer(connection):
            with connection, contextlib.suppress(OSError):
                connection.settimeout(WAIT_S)
                connection.recv(1000)
                connection.sendall(HEAD + server.name.encode())

        def accept():
            due = time.monotonic()
            while not is_over.wait(due - time.monotonic()):
                due = max(due + 1 / rate, time.monotonic() - 0.02)
                with contextlib.suppress(OSError):
                    threading.Thread(target=answer, args=(listener.accept()[0],)).start()
        server.programs.stop()
        is_over, thread = threading.Event(), threading.Thread(target=accept)
        with make_socket(server, socket.SOCK_STREAM, HTTP, "::") as listener:
            listener.listen(backlog)
            listener.settimeout(0.1)
            thread.start()
            try:
                yield
            finally:
                is_over.set()
                thread.join()

    def use(self, **keys):
        """A new name, because the node remembers a service's overloaded servers. No check, because the full queue would fail it."""
        name = self._testMethodName[:40].replace("_", "")
        service = self.mesh["services"][0] | {"name": name, "check": {"type": "none"}} | keys
        self.node.reload({"services": [{key: value for key, value in service.items() if value is not None}]})
        self.wait_served(self.address, port=self.port, within=START_S)
        self.daemon = self.serving_node().daemon
        self.log_began = len(self.daemon.log())

    def log(self):
        return self.daemon.log()[self.log_began:]

    def arrive(self, seconds):
        """Returns the share of the clients that have repeated a SYN."""
        with Arrivals(self.client, self.address, self.port, RATE, count=seconds * RATE) as arrivals:
            pass
        repeated = sum(each.repeated_syn for each in arrivals.all)
        print(f"{self.id()}: {repeated} of {len(arrivals.all)} clients repeated a SYN")
        self.served_by = collections.Counter(each.result for each in arrivals.all)
        self.unconnected = [each for each in arrivals.all if not each.connected]
        return repeated / len(arrivals.all)

    def assert_is_throttled_and_recovers(self):
        def slow_servers_share():
            latest = arrivals.all[-2 * RATE:-RATE]
            return sum(each.result == "one" or each.repeated_syn for each in latest) / RATE if len(latest) == RATE else 1
        with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
            with self.slow(self.one):
                wait_for(lambda: DROPS in self.serving_node().fairlead("backends"), WAIT_S, "the slow server is reported")
                wait_for(lambda: DROPS in self.serving_node().fairlead("doctor", check=False), WAIT_S, "doctor names it")
                wait_for(lambda: DROPS in self.log() and slow_servers_share() < 0.2, WAIT_S, "it gets few clients")
            self.start(self.one)
            wait_for(lambda: RECOVERED in self.log() and slow_servers_share() > 0.4, 2 * WAIT_S, "it gets its share again")
        self.assertEqual([each for each in arrivals.all if not each.connected], [])

    def test_slow_server_is_throttled_and_recovers(self):
        self.use()
        self.assert_is_throttled_and_recovers()

    def test_long_with_the_option_eject(self):
        self.use(eject="on")
        self.assert_is_throttled_and_recovers()

    def test_long_round_robin_needs_no_ring(self):
        self.use(scheduler="rr", ring_size=1)
        self.assert_is_throttled_and_recovers()

    def test_long_one_of_two_ports_overflows(self):
        self.enterContext(make_socket(self.one, socket.SOCK_STREAM, 443, "::")).listen()
        for name, keys in (("announced", {}), ("nodes", {"sources": None})):
            with self.subTest(name):
                self.use(name=name, ports=[{"published": HTTP}, {"published": 443}], **keys)
                self.assert_is_throttled_and_recovers()

    def test_long_few_clients_wait(self):
        for rate in (SLOW_RATE, 2):
            with self.subTest(rate=rate), self.slow(self.one, rate):
                self.use(eject="off", name=f"control{rate}")
                control = self.arrive(10)
                self.use(name=f"default{rate}")
                self.assertLess(self.arrive(30), control / 2)
                self.assertEqual(self.unconnected, [])

    def test_long_slow_server_goes_on_working_for_one_that_queues_its_clients(self):
        with self.slow(self.one, 100), self.slow(self.two, 220, backlog=4096):
            self.use()
            self.arrive(20)
        self.assertIn(DROPS, self.log())
        self.assertGreater(self.served_by["one"], 0.85 * 100 * 20)

    def test_long_all_keep_their_weight_if_all_are_slow(self):
        with self.slow(self.one, 100), self.slow(self.two, 100):
            self.use()
            with Arrivals(self.client, self.address, self.port, RATE):
                time.sleep(8)
                for _ in range(10):
                    self.assertNotIn(DROPS, self.serving_node().fairlead("backends"))
                    time.sleep(0.5)

    def test_long_sole_primary_keeps_its_role(self):
        primary, backup = self.mesh["services"][0]["backends"]
        with self.slow(self.one, 150):
            self.use(backends=[primary, backup | {"backup": True}])
            with Arrivals(self.client, self.address, self.port, RATE):
                time.sleep(6)
                self.assertNotRegex(self.log(), f"ejected|{DROPS}")

    def test_long_throttled_server_takes_all_when_the_other_is_killed(self):
        self.use()
        with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
            with self.slow(self.one):
                wait_for(lambda: DROPS in self.log(), WAIT_S, "the slow server is throttled")
            self.start(self.one)
            self.kill(self.two)
            wait_for(lambda: self.states() == ["active", "ejected"], WAIT_S, "the other is ejected")
        self.assertEqual([each for each in arrivals.all if not each.connected], [])

    def test_long_syns_that_a_healthy_server_ignores_cost_it_no_client(self):
        self.use()
        options = [(socket.IPPROTO_TCP, socket.TCP_MAXSEG, IGNORED_MSS)]
        with self.filtered(self.one, f"tcp option maxseg size {IGNORED_MSS} counter drop"), contextlib.ExitStack() as flood:
            with Arrivals(self.client, self.address, self.port, 50):
                for _ in range(800):
                    made = flood.enter_context(make_socket(self.client, address=any_address(self.address), options=options))
                    made.setblocking(False)
                    made.connect_ex((self.address, self.port))
                    time.sleep(0.005)
            self.assertRegex(self.one.output("nft list table inet test"), r"counter packets \d{3}")
        self.assertNotRegex(self.log(), f"ejected|{DROPS}")


class ClusterTcIpv6Test(ClusterTest):
    mode, family = "tc", staticmethod(twin)


@needs_dpdk
class ClusterDpdkTest(ClusterTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
