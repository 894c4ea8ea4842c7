#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
An edge node's kernel memory, and the growth of its flow table under real connections.

    client1 -- router -- switch -- host1 with servers, host2 with namespaces, web1, web2
"""
import unittest

from support import WEB, start_lab, wait_for
from lab.connections import Connections
from lab.kernel_memory import KernelMemory, entries
from lab.servers import HTTP, LINES, Farm, service

SERVICES, BACKENDS = 10, 10
MIB_MAX, MIB_PER_CPU = 8, 0.2  # docs/limits.md
FIRST_ENTRIES = 65536  # a connection takes two
DISTINCT_FLOWS = 17500  # to each of two services; together they overfill the first table
WAIT_S = 60


class GrowthTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, clients=1, routed=True)
        farm = Farm(lab)
        cls.webs = [farm.add(name).start(echo=()) for name in ("web1", "web2")]

    def assert_small(self, host):
        self.assertEqual(self.lab.client.flows(f"{host.ip}:{WEB}", 20).errors, {})
        memory = KernelMemory(host, cpus=2)
        self.assertLessEqual({"fl_uplink_skb", "fl_connect4", "fl_ports", "fl_connections"}, memory.names)
        self.assertNotIn("-1", host.run("ls /sys/fs/bpf/fairlead/maps").stdout, "no table has grown")
        print(f"{host.name}: {memory}")
        self.assertLessEqual(memory.mib, MIB_MAX)
        self.assertLessEqual(memory.mib_per_cpu, MIB_PER_CPU)

    def test_namespaces(self):
        host = self.lab.host(2)
        tasks = [host.task(f"web{i}") for i in range(3, 5)]
        drained = [tasks[0].backend(state="down") | {"address": f"10.254.0.{i}", "mac": f"02:00:00:00:09:{i:02}"}
                   for i in range(1, BACKENDS - len(tasks) + 1)]
        host.start_daemon(self.lab.mesh([self.lab.service(f"web{i}", WEB + i, HTTP, [*tasks, *drained]) for i in range(SERVICES)]),
                          timeout=WAIT_S)
        self.assert_small(host)

    def test_servers(self):
        host, client = self.lab.host(1), self.lab.client
        spare = [{"address": f"10.99.0.{100 + i}", "state": "drain"} for i in range(BACKENDS - len(self.webs))]
        services = [service(f"web{i}", WEB + i, HTTP, [*self.webs, *spare]) for i in range(SERVICES - 1)]
        host.start_daemon({"services": [*services, service("lines", LINES, LINES, self.webs, scheduler="rr")]}, timeout=WAIT_S)
        self.assert_small(host)
        self.assertEqual(entries(host, "fl_conns"), FIRST_ENTRIES)

        with Connections(client, LINES) as connections:
            connections.open([host.ip], 200)
            # A closed connection keeps its two entries for a minute while the table has room.
            self.assertEqual(client.flows(f"{host.ip}:{WEB}", FIRST_ENTRIES // 12).errors, {})
            wait_for(lambda: connections.open([host.ip], 2) and entries(host, "fl_conns") > FIRST_ENTRIES, WAIT_S, "the table grows")
            wait_for(lambda: "other" not in host.run("ls /sys/fs/bpf/fairlead").stdout, WAIT_S, "the old tables are gone")
            for published in WEB + 1, WEB + 2:
                flows = client.flows(f"{host.ip}:{published}", DISTINCT_FLOWS, ports=(2000, 1999 + DISTINCT_FLOWS), timeout=WAIT_S)
                self.assertEqual(flows.errors, {})
            verdict = connections.verdict()
            self.assertEqual(verdict.broken, [], verdict)
        used = next(line.split()[1] for line in host.fairlead("usage").splitlines() if line.startswith("conns"))
        self.assertGreater(int(used), FIRST_ENTRIES)


if __name__ == "__main__":
    unittest.main()
