#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The leader loses power while another manager passes a change on to it. The switch holds that moment open: it drops one direction
of the connection for proposals, so the leader either never gets the change, or stores it and cannot say so.
"""
import base64
import concurrent.futures
import json
import re
import unittest

from failover import SOURCES
from premises import WAIT_S
from rollback_test import CLOSED, TCP, Changes, with_target
from support import wait_for
from lab import switch
from lab.members import START_S

CLUSTER_PORT = 2377
PING_BYTES_MAX = 130  # of a frame; a proposal's is longer
SLOW = {"type": "tcp", "interval": "1m", "timeout": "5s"}  # leaves the time to cut the connection before the undo


class LostLeaderTest(Changes, unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.good = self.lines(self.one, check=TCP)
        self.apply([self.good], floating=SOURCES[:1])
        self.before, self.number = self.export(), self.last()["number"]
        self.leader = wait_for(self.find_leader, START_S, "a manager leads")
        self.follower, self.third = (host for host in self.lab.hosts if host is not self.leader)
        self.port = self.find_proposals_port()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())

    def find_leader(self):
        names = [node["Description"]["Hostname"] for node in self.node.engine.get("/nodes") if node["ManagerStatus"].get("Leader")]
        return names and self.lab.host(names[0])

    def bytes_sent(self):
        """By the port that the follower has connected to the leader."""
        text = self.follower.output(f"ss -HOtni state established dst {self.leader.ip}:{CLUSTER_PORT}")
        return {int(port): int(count) for port, count in re.findall(r":(\d+) .*bytes_sent:(\d+)", text)}

    def find_proposals_port(self):
        """A large config passes it."""
        before = self.bytes_sent()
        _, config = self.follower.engine.ask("POST", "/configs/create", {"Name": "large", "Data": base64.b64encode(bytes(100000)).decode()})
        after = self.bytes_sent()
        self.follower.engine.ask("DELETE", f"/configs/{config['ID']}")
        return max(after, key=lambda port: after[port] - before.get(port, 0))

    def wait_stored(self, count):
        wait_for(lambda: self.history(host=self.leader)[-1]["number"] == self.number + count, WAIT_S, "the leader stores it")

    def lose(self, direction):
        """From the next proposal on. Earlier, the follower would miss the pings and connect anew."""
        ways = {"proposal": f"ip saddr {self.follower.ip} tcp sport {self.port}",
                "reply": f"ip daddr {self.follower.ip} tcp dport {self.port}"}
        rules = [f"{ways['proposal']} meta length > {PING_BYTES_MAX} add @seen {{ ip protocol }}",
                 f"{ways[direction]} ip protocol @seen drop"]
        self.table = self.enterContext(switch.filtering(self.lab, ["set seen { type inet_proto; flags dynamic; }"], rules))

    def wait_proposed(self):
        wait_for(lambda: "elements" in self.lab.switch.output(f"nft list set {self.table} seen"), WAIT_S, "the follower proposes")

    def begin(self, *words, **options):
        return self.pool.submit(self.run_on, self.follower, *words, **options)

    def begin_bad_apply(self, check):
        text = json.dumps({"services": [with_target(self.good | {"check": check}, CLOSED)]})
        return self.begin("apply", "--verify", "-f", "-", input=text)

    def begin_slow_verdict(self):
        self.silence(self.one)
        command = self.begin_bad_apply(SLOW)
        self.wait_stored(1)
        return command

    def commands_since(self):
        return [each["command"] for each in self.history(host=self.follower) if each["number"] > self.number]

    def assert_undone(self, command):
        done = command.result()
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"change {self.number + 1} has been undone", done.stderr)
        self.assertEqual(self.commands_since(), ["apply -f - --verify", f"undo of {self.number + 1} by --verify"])
        self.assertEqual(self.export(self.follower), self.before)

    def test_bad_change_is_stored_without_a_reply(self):
        self.lose("reply")
        command = self.begin_bad_apply(TCP)
        self.wait_stored(1)
        self.cut_power(self.leader)
        self.assert_undone(command)

    def test_undo_is_lost(self):
        command = self.begin_slow_verdict()
        self.lose("proposal")
        self.wait_proposed()
        self.cut_power(self.leader)
        self.assert_undone(command)

    def test_undo_is_stored_without_a_reply(self):
        command = self.begin_slow_verdict()
        self.lose("reply")
        self.wait_stored(2)
        self.cut_power(self.leader)
        self.assert_undone(command)

    def test_without_a_majority_the_undo_stays_in_doubt(self):
        command = self.begin_slow_verdict()
        self.lose("reply")
        self.wait_stored(2)
        self.cut_power(self.third)
        self.cut_power(self.leader)
        self.assertIn(f"change {self.number + 1} may still be in force", command.result().stderr)

    def test_rollback_undoes_one_apply(self):
        self.apply([self.good | {"scheduler": "rr"}])
        self.lose("reply")
        command = self.begin("rollback")
        self.wait_stored(2)
        self.cut_power(self.leader)
        self.assertEqual(command.result().returncode, 0, command.result().stderr)
        self.assertEqual(self.commands_since(), ["apply -f -", f"rollback of {self.number + 1}"])
        self.assertEqual(self.export(self.follower), self.before)

    def test_another_change_takes_the_number(self):
        self.lose("proposal")
        command = self.begin("server", "add", "lines", self.two.ip)
        self.wait_proposed()
        self.third.fairlead("weight", "lines", self.one.ip, 2)
        self.cut_power(self.leader)
        self.assertEqual(command.result().returncode, 0, command.result().stderr)
        self.assertEqual(self.commands_since(), [f"weight lines {self.one.ip} 2", f"server add lines {self.two.ip}"])
        self.assertEqual(self.export(self.follower)["services"][0]["backends"], [self.one.backend(weight=2), self.two.backend()])


if __name__ == "__main__":
    unittest.main()
