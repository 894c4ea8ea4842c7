#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A command succeeds only if its change is in force at the nodes that serve."""
import json
import signal
import time
import unittest

from balancers import Cluster
from failover import FRONT
from premises import WAIT_S, body_of
from support import wait_for
from lab.announced import wait_holder
from lab.members import START_S
from lab.servers import VIP

WATCHED_S = 3


class InForceTest(Cluster, unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.apply([self.web(addresses=[FRONT], announce="arp", sources=[FRONT]), self.web(name="everywhere", port=8001)])
        self.serving = wait_holder(self.lab.hosts, FRONT)
        self.standby, self.manager = (host for host in self.lab.hosts if host is not self.serving)

    def wait_down(self):
        wait_for(lambda: "Down" in self.run_on(self.manager, "node", "ls").stdout, START_S, "a node is down")

    def hang(self, host):
        host.daemon.process.send_signal(signal.SIGSTOP)
        self.addCleanup(host.kill_daemon)
        self.wait_down()

    def assert_drains_or_names_the_holder(self):
        """The address may move, but never after the command's success."""
        done = self.run_on(self.manager, "drain", "web", self.one.ip, "--timeout", "5s")
        if done.returncode:
            self.assertRegex(done.stderr, f"node {self.serving.name} .*holds {FRONT}.*fairlead detach")
        self.assertEqual(set(self.names(FRONT, 24, 8000)), {"one", "two"} if done.returncode else {"two"})

    def test_holder_is_cut_off_from_the_managers(self):
        rules = "".join(f"add rule inet cut out tcp {side} {{ 2377, 7946 }} drop;" for side in ("sport", "dport"))
        self.change(self.serving, f"nft 'add table inet cut; add chain inet cut out {{ type filter hook output priority 0; }}; {rules}'",
                    "nft delete table inet cut")
        self.wait_down()
        self.assert_drains_or_names_the_holder()

    def test_holder_hangs(self):
        self.hang(self.serving)
        self.assert_drains_or_names_the_holder()

    def test_standby_counts_only_where_clients_reach_it(self):
        self.hang(self.standby)
        self.manager.fairlead("drain", "web", self.one.ip, "--timeout", "5s")
        status, body = self.manager.engine.ask("DELETE", f"/fairlead/services/everywhere/servers/{self.one.ip}")
        self.assertEqual(status, 504, body)
        self.assertRegex(body["message"], f"node {self.standby.name} .*still forwards")
        self.cut_power(self.standby)
        self.manager.fairlead("drain", "everywhere", self.two.ip, "--timeout", "5s")

    def test_command_ends_a_local_override(self):
        self.serving.fairlead("drain", "--local", "web", self.one.ip)
        self.manager.fairlead("weight", "web", self.one.ip, 1)
        self.assertEqual(set(self.names(FRONT, 24, 8000)), {"two"}, "the weight is another key")
        self.manager.fairlead("enable", "web", self.one.ip)  # the cluster's value stays
        self.assertEqual(set(self.names(FRONT, 24, 8000)), {"one", "two"})
        self.serving.fairlead("weight", "--local", "web", self.two.ip, 2)
        self.manager.fairlead("weight", self.two.ip, 0)
        self.assertEqual(set(self.names(FRONT, 24, 8000)), {"one"})

    def test_missed_command_ends_a_local_override(self):
        def weights():
            return {row["address"]: row["weight"] for row in json.loads(self.standby.fairlead("backends", "--json", "--service", "web"))}
        for server in (self.one, self.two):
            self.standby.fairlead("weight", "--local", "web", server.ip, 2)
        self.standby.kill_daemon()
        self.wait_down()
        self.manager.fairlead("weight", "web", self.one.ip, 3)
        self.revive()
        wait_for(lambda: weights() == {self.one.ip: 3, self.two.ip: 2}, WAIT_S, "only the first override has ended")


class DroppedAddressTest(Cluster, unittest.TestCase):
    def test_node_serves_an_address_that_its_interface_has_lost_without_asking_the_leader(self):
        *others, last = self.lab.hosts  # the first one leads
        self.apply([self.web(addresses=[VIP])])
        self.farm.route(others[:1])
        self.wait_served(VIP, port=8000)
        last.run(f"ip address add {VIP}/32 dev {last.uplink}")
        wait_for(lambda: not body_of(self.client, VIP, 8000), WAIT_S, "the leader has told the others that the address is host3's")
        for host in others:
            host.kill_daemon()
        self.farm.route([last])
        last.run(f"ip address delete {VIP}/32 dev {last.uplink}")
        for _ in range(WATCHED_S * 5):  # the node must not lose it at any time
            self.assertTrue(body_of(self.client, VIP, 8000, timeout=WAIT_S))
            time.sleep(0.2)


class RemovedTest(Cluster, unittest.TestCase):
    def test_removed_holder_still_forwards(self):
        self.apply([self.web(addresses=[FRONT], announce="arp", sources=[FRONT]), self.web(name="other", port=8001)])
        removed = wait_holder(self.lab.hosts, FRONT)
        manager = next(host for host in self.lab.hosts if host is not removed)
        removed.kill_daemon()
        for command in (("demote",), ("rm", "--force")):
            wait_for(lambda: not self.run_on(manager, "node", *command, removed.name).returncode, START_S, f"node {command[0]}")
        done = self.run_on(manager, "drain", "web", self.one.ip)
        self.assertRegex(done.stderr, f"{removed.ip} .*holds {FRONT}.*fairlead detach")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(self.run_on(manager, "doctor").stdout, f"warning +holder .*{removed.ip} holds {FRONT}")
        manager.fairlead("drain", "other", self.one.ip)
        removed.fairlead("detach")
        manager.fairlead("drain", "web", self.one.ip)
        self.wait_served(FRONT, port=8000)
        self.assertEqual(set(self.names(FRONT, 24, 8000)), {"two"})


if __name__ == "__main__":
    unittest.main()
