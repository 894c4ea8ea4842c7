#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Schedulers, max-connections and affinity with real kernels, in static mode. tests/nightly/schedulers has the cluster.

       client1 ---+--------------+--------------+
                  |              |              |
                host1          host2          host3
                line1 line4    line2 line5    line3 line6
"""
import collections
import unittest

from support import make_socket, start_lab, wait_peers_answer

from lab import wait_for
from lab.meshes import PORT, VIP, StaticMesh

TASKS, OPEN = 6, 720


def by_task(connections):
    return collections.Counter(connection.task[0] for connection in connections)


class SchedulersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mesh = StaticMesh(start_lab(cls, hosts=3), [1, 2, 3] * 2)
        wait_peers_answer(cls.mesh.lab)  # no scheduler offers a connection to a silent node

    def setUp(self):
        self.connections = self.enterContext(self.mesh.connections())

    def balance(self, backends=None, **options):
        self.mesh.options = options
        self.mesh.reload(backends or self.mesh.tasks)

    def open_at_once(self, count):
        return self.connections.open(self.mesh.addresses, count, kinds=("idle",))

    def open(self, count):
        """Few at a time: the load that a SYN carries to the second node lacks the SYNs that are under way with it."""
        return [connection for first in range(0, count, TASKS) for connection in self.open_at_once(min(TASKS, count - first))]

    def assert_even(self, counts, expected, delta=5):
        for task, share in zip(self.mesh.tasks, expected):
            self.assertAlmostEqual(counts[task.name], share, delta=delta, msg=counts)

    def test_lc_evens_out_the_open_connections(self):
        self.balance(scheduler="lc")
        opened = self.open_at_once(OPEN // 2) + self.open(OPEN // 2)
        self.assert_even(by_task(opened), [OPEN // TASKS] * TASKS)
        self.connections.close([connection for connection in opened if connection.task[0] == "line1"])
        self.assertGreater(by_task(self.open(OPEN // TASKS))["line1"], 45, "the hash gives it 20, two candidates 80")

    def test_no_change_of_options_breaks_a_connection(self):
        weights = (1, 2, 3, 1, 2, 3)
        weighed = [task.backend(weight) for task, weight in zip(self.mesh.tasks, weights)]
        self.balance(weighed, scheduler="wrr")
        self.assert_even(by_task(self.open(20 * sum(weights))), [20 * weight for weight in weights], delta=10)
        for options, tasks in (({"scheduler": "sh"}, {1}), ({"scheduler": "twos"}, {4, 5, 6}), ({"scheduler": "fo"}, {1}),
                               ({"scheduler": "sed", "affinity": "1m,/24"}, {1}), ({}, {3, 4, 5, 6})):
            with self.subTest(**options):
                self.balance(weighed, **options)
                self.assertIn(len(by_task(self.open(60))), tasks)
                self.assertEqual([str(connection) for connection in self.connections.verdict().broken], [])

    def test_max_connections_counts_those_from_before(self):
        self.balance(scheduler="rr")
        opened = self.open(5 * TASKS)
        limit = max(by_task(opened).values()) + 1
        self.balance(max_connections=limit)
        for task in self.mesh.tasks:
            counted = f"{by_task(opened)[task.name]} active connections: task {task.address} "
            wait_for(lambda: counted in self.trace(task.host), 30, f"the daemon has counted the connections of {task.name}")
        for _ in range(limit * TASKS - len(opened)):
            opened += self.open(1)
        self.assertEqual(set(by_task(opened).values()), {limit})
        with make_socket(self.mesh.lab.client) as refused, self.assertRaises(ConnectionRefusedError):
            refused.settimeout(None)  # the ICMP error comes during connect(), where it would wake a poll() too early
            refused.connect((VIP, PORT))

    def test_affinity_outlasts_the_rings(self):
        self.balance(self.mesh.tasks[:1], affinity="1m")
        self.connections.close(self.open(1))
        for count in range(2, TASKS + 1):
            self.mesh.reload([self.mesh.tasks[0], *(task.backend(20) for task in self.mesh.tasks[1:count])])
        self.assertEqual(by_task(self.open(40)), {"line1": 40})

    def trace(self, host):
        return host.fairlead("trace", "--src", f"{self.mesh.lab.client.ip}:1000", "--dst", f"{host.ip}:{PORT}")


if __name__ == "__main__":
    unittest.main()
