#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
`fairlead deny` and the key "deny", on README.md's examples in both families. The client has a second address in each, which stays
welcome. access_swarm_test.py has services of containers.
"""
import contextlib
import ipaddress
import json
import signal
import unittest

from failover import Balancers
from knocking import Knocking
from premises import WAIT_S
from readme_examples import ClusterExample, Example
from support import make_socket, reasons, wait_for
from lab import releases
from lab.machine import twin
from lab.members import START_S
from lab.tools import BUILD, program

REQUEST = b"GET /whoami HTTP/1.1\r\nHost: web\r\n\r\n"
SILENCE_S, LIMIT = 0.5, 4096


def many(first, count):
    return [str(ipaddress.ip_address(first) + 2 * i) for i in range(count)]


def endpoint(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


class Clients:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.strangers = [cls.client.ip, cls.client.ip6]
        cls.guests = [str(ipaddress.ip_address(address) + 1) for address in cls.strangers]
        cls.client.ip_batch(f"address add {cls.guests[0]}/24 dev eth0", f"address add {cls.guests[1]}/64 dev eth0 nodad preferred_lft 0")

    def front(self, client):
        return (twin(self.address) if ":" in client else self.address), self.port

    def open(self, client, patience_s=WAIT_S):
        connection = self.enterContext(make_socket(self.client, address=client))
        connection.settimeout(patience_s)
        connection.connect(self.front(client))
        return connection

    @staticmethod
    def hears(connection, patience_s=WAIT_S):
        connection.settimeout(patience_s)
        with contextlib.suppress(TimeoutError):
            return b"200 OK" in connection.recv(65536)
        return False

    def ask(self, connection, patience_s=WAIT_S):
        connection.sendall(REQUEST)
        return self.hears(connection, patience_s)

    def assert_served(self, *clients):
        for client in clients:
            self.assertTrue(self.ask(self.open(client)), client)

    def assert_blocked(self, *clients):
        for client in clients:
            node = self.serving_node()
            before = reasons(node).get("drop_access", 0)
            self.assertRaises(TimeoutError, self.open, client, SILENCE_S)
            self.assertGreater(reasons(node)["drop_access"], before)

    def type(self, *words, using=None, **how):
        return self.node.run([using or program(BUILD, "fairlead"), *words], check=False, **how)

    def assert_refused(self, done, said):
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertIn(said, done.stderr)

    def blocked(self, host):
        return [client for row in json.loads(host.fairlead("services", "web", "--json")) for client in row["blocked"]]


class StaticTest(Clients, Example, unittest.TestCase):
    keys = {"families": ["ipv4", "ipv6"]}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.mesh = cls.example(0)
        cls.node.start_daemon(cls.mesh, timeout=START_S)

    def test_key(self):
        with self.changed(deny=self.strangers):
            self.assert_served(*self.guests)
            self.assert_blocked(*self.strangers)
            self.assertEqual(json.loads(self.node.fairlead("export"))["services"][0]["deny"], self.strangers)
        with self.changed(allow=self.guests, deny=[f"{self.guests[0]}/24", "::/0"]):
            self.assert_blocked(*self.guests, *self.strangers)
            self.assertIn("(blocks all clients)", self.node.fairlead("services"))
        with self.changed(deny=[]):
            self.assert_served(*self.strangers)

    def test_refusals_name_the_cure(self):
        for using in None, BUILD / "agent/balancer/fairlead-balancer":
            done = self.type("deny", "web", "192.0.2.7", using=using)
            self.assert_refused(done, 'add "192.0.2.7" to the service\'s list "deny"')
            self.assertIn("reload", done.stderr)
        for deny, said in (many("10.0.0.0", LIMIT + 1), str(LIMIT)), (["10.0.0"], 'deny[0]: "10.0.0" is not an IPv4 address'):
            self.assertIn(said, self.check_file({"services": [self.mesh["services"][0] | {"deny": deny}]}))


class ClusterTest(Clients, ClusterExample, unittest.TestCase):
    keys = {"addresses": ["10.99.0.200", twin("10.99.0.200")]}

    def setUp(self):
        super().setUp()
        self.node.reload(self.mesh)
        self.wait_served(self.address, twin(self.address), port=self.port, within=START_S)

    def said(self, *words, **how):
        done = self.type(*words, **how)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout + done.stderr

    def apply(self, *options, **keys):
        return self.said("apply", "-f", "-", *options, input=json.dumps({"services": [self.mesh["services"][0] | keys]}))

    def assert_lists(self, *clients):
        self.assertEqual([self.blocked(host) for host in self.lab.hosts], [list(clients)] * self.hosts)

    def test_apply_and_rollback_keep_the_block(self):
        self.apply(deny=["198.51.100.1"])
        self.apply(deny=["198.51.100.2"], scheduler="rr")
        self.assertEqual(self.said("deny", "web", "192.0.2.7/24"), "+ web: deny 192.0.2.0/24\n")
        last = max(json.loads(self.said("history", "--json")), key=lambda change: change["number"])
        self.assertEqual((last["command"], last["changes"]), ("deny web 192.0.2.0/24", ["+ web: deny 192.0.2.0/24"]))
        self.said("rollback")
        self.assert_lists("192.0.2.0/24", "198.51.100.1")
        self.assertNotIn("deny", self.apply(scheduler="wlc"))
        self.assert_lists("192.0.2.0/24", "198.51.100.1")
        self.assertCountEqual(json.loads(self.said("export"))["services"][0]["deny"], ["192.0.2.0/24", "198.51.100.1"])
        for options, keys in (["--prune"], {}), ([], {"deny": []}):
            self.said("deny", "192.0.2.0/24")
            self.assertIn("- web: deny 192.0.2.0/24\n", self.apply(*options, **keys))
            self.assert_lists()

    def test_bad_input_changes_nothing(self):
        self.said("deny", "192.0.2.0/24,192.0.2.8")
        self.assertNotIn("+", self.said("deny", "192.0.2.0-192.0.2.255"))
        self.assertIn("still denies 192.0.2.8, as a part of 192.0.2.0/24", self.said("deny", "--remove", "192.0.2.8"))
        for words, said in (("wbe 192.0.2.7", 'no service is called "wbe"'), ("web", '"web" is not an IPv4 address'),
                            ("10.0.0.0/33", "0 to 32"), ("10.0.0.1:80", "has a port"), ("10.0.0.1,", '"" is not'), ("ä" * 70, "is not"),
                            ("--remove 10.0.0.1", "no entry of any deny list"), ("--remove web 192.0.2.7", "a part of 192.0.2.0/24"),
                            ("--local 10.0.0.1", "access.rules"), (",".join(many("10.0.0.0", LIMIT)), f"{LIMIT + 1} entries, and the limit is {LIMIT}"),
                            (",".join(many("10.0.0.0", LIMIT + 1)), f"more than the {LIMIT}")):
            self.assert_refused(self.type("deny", *words.split()), said)
        for body in {}, [], {"add": "10.0.0.1"}, {"add": [7]}, {"add": ["10.0.0.1"], "to": 1}, {"add": ["10.0.0.1"], "remove": ["10.0.0.1/32"]}:
            self.assertEqual(self.node.engine.ask("PATCH", "/fairlead/deny", body)[0], 400, body)
        self.assert_lists("192.0.2.0/24")
        self.assertIn("is node host2, and nodes always pass", self.said("deny", self.lab.host(2).ip))

    def test_longest_lists(self):
        """Each denied address splits an allowed range."""
        networks = [ipaddress.ip_address("2001:db8:1::") + (i << 64) for i in range(LIMIT - 1)]
        self.apply(allow=[*(f"{network}/64" for network in networks), f"{self.client.ip6}/64"], deny=[str(network + 7) for network in networks])
        self.said("deny", self.strangers[1])
        self.assert_served(self.guests[1])
        self.assert_blocked(self.strangers[1], self.guests[0])

    def test_z_one_command_blocks_through_a_failover(self):
        """It runs last, because its holder does not return."""
        welcome, unwelcome = ([self.open(client) for client in clients] for clients in (self.guests, self.strangers))
        self.assertTrue(all(map(self.ask, welcome + unwelcome)))
        self.lab.host(3).fairlead("deny", ",".join(self.strangers))
        self.assert_lists(*self.strangers)
        self.assertFalse(any([self.ask(connection, SILENCE_S) for connection in unwelcome]))
        self.assert_blocked(*self.strangers)
        holder = self.serving_node()
        for client in self.strangers:
            self.assertIn(f"(blocks {client})", holder.fairlead("services"))
            self.assertIn('"deny" has it', holder.fairlead("trace", "--src", endpoint(client, 40000), "--dst", endpoint(*self.front(client))))
        wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
        with Knocking(self.client, [self.address], self.port) as knocking:
            Balancers.cut_power(holder)
            self.node = self.serving_node()
            self.assertTrue(all(map(self.ask, welcome)))
            self.assert_served(*self.guests)
            self.assert_blocked(*self.strangers)
        self.assertEqual(knocking.came_in, [])
        wait_for(lambda: self.type("deny", "--remove", ",".join(self.strangers)).returncode == 0, START_S, "a leader takes the change")
        self.assert_served(*self.strangers)
        self.assertTrue(all(self.hears(connection, START_S) for connection in unwelcome), "the open connections go on")


class OlderNodeTest(Clients, ClusterExample, unittest.TestCase):
    mode = "tc"

    def replace_daemon(self, host, build):
        host.kill_daemon(signal.SIGINT)
        host.use_build(build)
        host.daemon.start()

    def test_older_node_and_a_deny_list_exclude_each_other(self):
        old = self.lab.host(3)
        old.daemon.managers = self.lab.hosts[:2]  # it joins again as a worker
        self.node.fairlead("node", "demote", old.name)
        wait_for(lambda: old.run([program(BUILD, "fairlead"), "swarm", "leave"], check=False).returncode == 0, START_S, "it has left")
        self.node.fairlead("node", "rm", "--force", old.name)
        old.kill_daemon()
        old.fairlead("detach")
        old.daemon.has_joined = False
        self.replace_daemon(old, releases.build(releases.LATEST))
        wait_for(old.daemon.is_ready, START_S, "the older node is ready")
        mesh = {"services": [self.mesh["services"][0] | {"deny": self.strangers}]}
        for done in self.type("deny", self.strangers[0]), self.type("apply", "-f", "-", input=json.dumps(mesh)):
            self.assert_refused(done, f"fairlead.deny: node {old.name} runs an older release")
        self.replace_daemon(old, BUILD)
        wait_for(lambda: self.type("deny", self.strangers[0]).returncode == 0, START_S, "the cluster takes the list")
        self.assert_blocked(self.strangers[0])
        self.replace_daemon(old, releases.build(releases.LATEST))
        wait_for(lambda: any("does not know the label fairlead.deny" in host.daemon.log() for host in self.lab.hosts), START_S,
                 "the leader refuses the older node")


if __name__ == "__main__":
    unittest.main()
