#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A setting of the swarm or of its daemon either has its effect or gets a warning.

    host1
"""
import pathlib
import re
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab import Lab, wait_for  # noqa: E402
from lab.tools import BUILD, program  # noqa: E402

WAIT_S = 20
TLS = ["--tlsverify", "--tlscacert", "ca.pem", "--tlscert", "cert.pem", "--tlskey", "key.pem"]
CONTAINERS = ["--crun", "/usr/bin/crun", "--cgroup-parent", "tasks", "--node-generic-resource", "ssd=1"]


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

    def test_zeros_without_effect(self):
        self.swarm("init")
        for flag in "--cert-expiry", "--dispatcher-heartbeat", "--snapshot-interval":
            self.assertIn(f"{flag} has no effect with the value 0", self.swarm("update", flag, "0"))

    def test_flags_beside_force_new_cluster(self):
        flags = ["init", "--force-new-cluster", "--listen-addr", "0.0.0.0:2377", "--task-history-limit"]
        self.assertEqual(self.swarm(*flags, "7"), "")
        warned = re.findall(r"--(\S+) has no effect", self.swarm(*flags, "9"))
        self.assertEqual(warned, ["listen-addr", "task-history-limit"])
        self.assertEqual(self.engine.get("/swarm")["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"], 7)
        self.assertEqual(self.swarm(*flags[:4], "--advertise-addr", self.host.ip), "")

    def test_registry_auth_without_effect(self):
        self.swarm("init", "--availability", "drain")
        words = ["service", "create", "--detach", "--no-resolve-image", "--with-registry-auth", "nginx"]
        self.assertIn("--with-registry-auth has no effect", self.host.run([program(BUILD, "fairlead"), *words]).stderr)

    def test_options_of_the_daemon_without_effect(self):
        for words, unused in (([], []),
                              (["--dpdk", "--huge"], ["dpdk"]),
                              (["--dpdk", "--huge", "--dataplane", "dpdk"], []),
                              (TLS, ["tlsverify", "tlscacert", "tlscert", "tlskey"]),
                              ([*TLS, "--host", "tcp://127.0.0.1:2376"], []),
                              ([*TLS, "--page-addr", "0.0.0.0:9324"], []),
                              ([*TLS, "--page-addr", "0.0.0.0:9324", "--page-token-file", "token"], ["tlsverify", "tlscacert"]),
                              (CONTAINERS, []),
                              ([*CONTAINERS, "--no-containers"], ["crun", "cgroup-parent", "node-generic-resource"])):
            with self.subTest(words):
                said = self.host.run([program(BUILD, "fairleadd"), "--validate", *words]).stderr
                self.assertEqual(re.findall(r"warning: --(\S+) has no effect", said), unused)
        self.engine.stop()
        self.engine.start("--dpdk", "--huge")
        self.assertIn("--dpdk has no effect without --dataplane dpdk", self.engine.log())

    def test_option_of_static_mode_without_effect(self):
        self.host.run("cat > /run/mesh.json", input='{"services": []}')
        said = self.host.run([program(BUILD, "fairleadd"), "--static", "/run/mesh.json", "--check", "--dpdk", "--huge"]).stderr
        self.assertIn("--dpdk has no effect without --dataplane dpdk", said)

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
