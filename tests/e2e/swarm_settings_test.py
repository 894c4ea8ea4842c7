#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A setting of the swarm either has its effect or gets a warning.

    host1
"""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab import Lab, wait_for  # noqa: E402
from lab.tools import BUILD, program  # noqa: E402

WAIT_S = 20


class SettingsTest(unittest.TestCase):
    def setUp(self):
        self.host = self.enterContext(Lab(hosts=1, clients=0)).hosts[0]
        self.engine = self.host.engine.start()
        self.configs = 0

    def swarm(self, *words):
        """Returns the command's warnings."""
        return self.host.run([program(BUILD, "fairlead"), "swarm", *words]).stderr

    def warnings(self):
        return [line for line in self.engine.get("/info")["Warnings"] or [] if "has no effect" in line]

    def write(self, entries):
        """Returns the Raft index of the last one."""
        for _ in range(entries):
            self.configs += 1
            status, said = self.engine.ask("POST", "/configs/create", {"Name": f"c{self.configs}", "Data": "YQ=="})
            self.assertEqual(status, 201, said)
        return self.engine.get(f"/configs/c{self.configs}")["Version"]["Index"]

    def expect_snapshots(self, interval):
        last = self.write(3 * interval)
        wait_for(lambda: self.engine.snapshot_index() > last - interval, WAIT_S, "less than an interval is left of the log")

    def test_snapshot_interval(self):
        self.swarm("init")
        first = self.engine.snapshot_index()
        self.write(30)
        self.assertEqual(self.engine.snapshot_index(), first)
        self.assertEqual(self.swarm("update", "--snapshot-interval", "5"), "")
        self.expect_snapshots(5)
        self.engine.stop()
        self.engine.start()
        self.assertEqual(len(self.engine.get("/configs")), self.configs)
        self.expect_snapshots(5)

    def test_snapshot_interval_from_the_start(self):
        self.swarm("init", "--snapshot-interval", "1")
        self.expect_snapshots(1)

    def test_flags_without_effect(self):
        self.assertIn("--max-snapshots has no effect", self.swarm("init", "--max-snapshots", "3"))
        self.assertEqual(len(self.warnings()), 1)
        self.assertEqual(self.swarm("update", "--max-snapshots", "0"), "")
        self.assertIn("--dispatcher-heartbeat has no effect below 5s", self.swarm("update", "--dispatcher-heartbeat", "4999ms"))
        self.assertIn("--dispatcher-heartbeat has no effect above 300s", self.swarm("update", "--dispatcher-heartbeat", "301s"))
        for period in "5m", "5s":
            self.assertEqual(self.swarm("update", "--dispatcher-heartbeat", period), "")
        self.assertEqual(self.warnings(), [])

    def test_ticks_without_effect(self):
        self.swarm("init")
        for election, heartbeat, warned in (30, 1, ["ElectionTick"]), (10, 3, ["HeartbeatTick"]), (10, 1, []):
            swarm = self.engine.get("/swarm")
            swarm["Spec"]["Raft"] |= {"ElectionTick": election, "HeartbeatTick": heartbeat}
            status, said = self.engine.ask("POST", f"/swarm/update?version={swarm['Version']['Index']}", swarm["Spec"])
            self.assertEqual(status, 200, said)
            self.assertEqual([field for field in ("ElectionTick", "HeartbeatTick") for line in self.warnings() if field in line], warned)


if __name__ == "__main__":
    unittest.main()
