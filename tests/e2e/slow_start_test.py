#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A new backend's share of new connections rises with its ramp, although wlc would give it all."""
import json
import time
import unittest

from premises import WAIT_S, Premises
from support import start_lab, wait_for
from lab.connections import Connections
from lab.meshes import PORT, SERVICE, Cluster, StaticMesh, found_cluster
from lab.servers import LINES, service

RAMP_S, STEPS, OPEN, DRAWS = 10, 20, 1000, 600


class Ramp:
    """One warm backend and one cold one. Time only passes: the shares are held against the step that the node shows."""

    def weights(self):
        return sorted(row["weight"] for row in json.loads(self.node.fairlead("backends", "--json")) if row["state"] == "active")

    def follow(self, port, begin):
        with Connections(self.lab.client, port) as connections:
            warm, seen = connections.open([self.node.ip], OPEN, kinds=("idle",))[0].task[0], []
            began = time.monotonic()
            begin()
            before = wait_for(lambda: STEPS in (weights := self.weights()) and weights, WAIT_S, "the ramp begins")
            while STEPS in before:
                flows = self.lab.client.flows(f"{self.node.ip}:{port}", DRAWS, parallel=16)
                share, after = 1 - flows.answers.get(warm, 0) / DRAWS, self.weights()
                self.assertEqual(flows.errors, {})
                if STEPS in after:
                    self.assertTrue(before[0] / sum(before) - 0.1 < share < after[0] / sum(after) + 0.1, (before, share, after))
                    seen.append((time.monotonic() - began, share))
                time.sleep(RAMP_S / STEPS)
                before = self.weights()
            print("seconds and shares:", *(f"{seconds:.1f}:{share:.2f}" for seconds, share in seen))
            self.assertGreater(seen[-1][1], seen[0][1])
            # A node shows a task's weight while its data plane is still applying it.
            wait_for(lambda: warm not in self.lab.client.flows(f"{self.node.ip}:{port}", 40).answers, RAMP_S / 2, "wlc is back")
            self.assertEqual(len(connections.verdict().fine), OPEN)


class ServersTest(Ramp, Premises, unittest.TestCase):
    mode = "tc"

    def lines(self, *servers):
        self.serve([service("lines", LINES, LINES, servers, scheduler="wlc", slow_start=f"{RAMP_S}s", check={"type": "tcp", "rise": 1, "fall": 2})])

    def test_new_server_rises_and_so_does_one_that_has_failed(self):
        self.lines(self.one)
        wait_for(lambda: self.weights() == [1], WAIT_S, "it is up")
        self.follow(LINES, lambda: self.lines(self.one, self.two))
        self.node.kill_daemon()
        self.lines(self.one, self.two)
        self.assertEqual(self.weights(), [1, 1])
        self.two.programs.stop()
        wait_for(lambda: self.weights() == [1], WAIT_S, "it fails")
        self.two.programs.start()
        wait_for(lambda: STEPS in self.weights(), WAIT_S, "it rises again")


class ClusterServersTest(ServersTest):
    managers = 1


class TasksTest(Ramp, unittest.TestCase):
    def setUp(self):
        self.lab = start_lab(type(self), hosts=1)
        self.node = self.lab.host(1)

    def test_task(self):
        found_cluster(self.lab, managers=1)
        cluster = Cluster(self.lab)
        cluster.create(1, "--label=fairlead.lb.scheduler=wlc")
        self.node.fairlead("service", "update", "-d", "--lb-slow-start", f"{RAMP_S}s", SERVICE)
        self.follow(PORT, lambda: cluster.scale(2))
        with cluster.connections() as connections:
            cluster.restart(self.node, connections)
        self.assertEqual(self.weights(), [1, 1])

    def test_namespace(self):
        mesh = StaticMesh(self.lab, [1, 1])
        mesh.options = {"scheduler": "lc", "slow_start": "1h"}
        mesh.reload(mesh.tasks[:1])
        mesh.reload(mesh.tasks)
        self.assertAlmostEqual(min(self.lab.client.flows(f"{self.node.ip}:{PORT}", DRAWS).answers.values()) / DRAWS, 1 / (1 + STEPS), delta=0.045)


if __name__ == "__main__":
    unittest.main()
