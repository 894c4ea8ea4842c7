# SPDX-License-Identifier: BSD-2-Clause
"""
A daemon's restart changes no ring and refuses no connection. A dead machine does leave the rings.

    client --- switch --- host1, host2, host3: managers, each with tasks of "web" and "idle"
"""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import signal
import socket
import sys
import threading
import time
import unittest

from support import inside
from swarm_support import Swarm, wait_for

REPLICAS = 6
# The fault itself, not a wait: longer than the silence after which the leader suspects a node.
AWAY_S = 1.5


@contextlib.contextmanager
def new_connections(client, addresses):
    """Opens connections to all addresses in turn; yields a counter of their outcomes."""
    outcomes, end = collections.Counter(), threading.Event()

    def ask():
        for address in itertools.cycle(addresses):
            if end.wait(0.005):
                return
            try:
                with socket.create_connection((address, 8000), timeout=20) as connection:
                    connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
                    with connection.makefile("rb") as answer:
                        outcomes["answered" if answer.read() else "closed"] += 1
            except OSError as error:
                outcomes[f"{address}: {error}"] += 1

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        asking = pool.submit(inside, client, ask)
        try:
            yield outcomes
        finally:
            end.set()
        asking.result()


class RestartRingsTest(Swarm):
    hosts = managers = 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.docker("service", "create", "-d", "--name=web", f"--replicas={REPLICAS}", "-p", "8000:80", "nginx")
        # Nothing listens on port 81: adoption must not find fault with a task that has been accepted.
        cls.docker("service", "create", "-d", "--name=idle", f"--replicas={REPLICAS}", "-p", "8001:81", "nginx")
        for name in "web", "idle":
            wait_for(lambda: len(cls.manager.engine.tasks(name)) == REPLICAS, 90, f"the tasks of {name} run")

    def setUp(self):
        wait_for(self.is_settled, 90, "all nodes have all backends")

    def tearDown(self):
        """The tests share the services."""

    def is_settled(self):
        for host in self.lab.hosts:
            nodes = host.engine.get("/nodes")
            if any(node["Status"]["State"] != "ready" or node["ManagerStatus"]["Reachability"] != "reachable"
                   for node in nodes):
                return False
            if any(len(host.backends(name)) != REPLICAS for name in ("web", "idle")):
                return False
        return True

    def rings(self):
        return {(host.name, service["name"]): (service["generation"], service["checksum"])
                for host in self.lab.hosts for service in json.loads(host.fairlead("services", "--json"))}

    def leader(self):
        def find():
            return [node for node in self.manager.engine.get("/nodes") if node["ManagerStatus"].get("Leader")]
        return self.lab.host(wait_for(find, 30, "a manager leads")[0]["Description"]["Hostname"])

    def await_next_change(self):
        """Updates arrive in order, so a node that has a new service has applied all that the restart caused."""
        def published():
            return [port in host.fairlead("services") for host in self.lab.hosts]
        port = "8002/tcp"
        wait_for(self.is_settled, 60, "the cluster is whole again")
        self.docker("service", "create", "-d", "--name=marker", "--replicas=0", "-p", "8002:80", "nginx")
        wait_for(lambda: all(published()), 60, "all nodes publish the marker")
        self.docker("service", "rm", "marker")
        wait_for(lambda: not any(published()), 60, "no node publishes the marker")

    def check_round(self, interrupt):
        """Interrupts each daemon in turn, the leader's first."""
        before, leader = self.rings(), self.leader()
        with new_connections(self.lab.client, [host.ip for host in self.lab.hosts]) as outcomes:
            for host in sorted(self.lab.hosts, key=lambda host: host is not leader):
                interrupt(host.engine)
                self.await_next_change()
                self.assertEqual(self.rings(), before, f"after {host.name}")
        self.assertEqual(set(outcomes), {"answered"}, outcomes)

    def check_restarts(self, number):
        def restart(engine):
            engine.kill(number)
            time.sleep(AWAY_S)
            engine.start()
        self.check_round(restart)

    def test_1_sigterm(self):
        self.check_restarts(signal.SIGTERM)

    def test_2_sigkill(self):
        self.check_restarts(signal.SIGKILL)

    def test_3_sigstop(self):
        def pause(engine):
            engine.process.send_signal(signal.SIGSTOP)
            time.sleep(AWAY_S)
            engine.process.send_signal(signal.SIGCONT)
        self.check_round(pause)

    def test_4_a_dead_machine_leaves_the_rings(self):
        """Also if its daemon went first, and its machine had answered for a while."""
        leader = self.leader()
        victim = next(host for host in self.lab.hosts if host is not leader)
        victim.engine.kill()
        time.sleep(AWAY_S)
        self.assertIn(victim.name, {backend["node"] for backend in leader.backends("web")})
        self.lab.power_off(victim)
        wait_for(lambda: victim.name not in {backend["node"] for backend in leader.backends("web")}, 30,
                 "its tasks get no new connections")


if __name__ == "__main__":
    sys.exit(unittest.main())
