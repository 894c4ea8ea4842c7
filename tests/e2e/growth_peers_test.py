#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The kernel memory of a pair and of a cluster's node, and what a growth of their tables must spare."""
import json
import os
import signal
import unittest

from balancers import Cluster
from dpdk_test import needs_dpdk
from failover import FRONT
from forging import Forging
from growth_test import FIRST_ENTRIES
from lasting_counters import METRICS, Counters
from premises import WAIT_S, Premises
from support import wait_for
from lab import bundle, image, releases
from lab.announced import announced
from lab.connections import Connections
from lab.forger import ACK, SYN
from lab.kernel_memory import KernelMemory, entries
from lab.members import START_S, make_members
from lab.servers import HTTP, LINES, service
from lab.tools import BUILD

FULL_ENTRIES = 2 << 20
PAIR_MIB, CLUSTER_MIB, MANY_CPUS = 16, 200, 128  # docs/limits.md
UNREPORTED_MIB = 20  # what a guest with so many CPUs takes beyond the sizes of maps and programs


def readme_service(servers, name="web", port=HTTP):
    return service(name, port, port, servers, addresses=[FRONT], announce="arp", sources=[FRONT], check={"type": "tcp"})


class PairTest(Forging, unittest.TestCase):
    forwards, each = ("fullnat",), 25000
    sinks = 16 if os.environ.get("FL_LONG") else 3

    def services(self, *arguments, **keys):
        return super().services(*arguments, **keys | {"crosses": False})[:1]  # IPv6 would double the verifier's work

    def mesh(self):
        mesh = super().mesh()
        return mesh | {"floating": mesh["floating"][::2]}

    def setUp(self):
        for host in self.lab.hosts:
            self.addCleanup(host.fairlead, "detach")
            self.addCleanup(host.kill_daemon)
        super().setUp()
        self.lines = self.enterContext(Connections(self.client, self.ports["fullnat", "wlc"]))
        self.lines.open([FRONT], 50)

    def talk(self, sink, flags, count):
        self.send(f"198.18.0.{sink + 1}", FRONT, ((1024 + n, 9000 + sink) for n in range(count)), flags)

    def fill(self, sink):
        """A busy lab's links drop frames, so the clients repeat theirs until the holder has all flows."""
        def has_all():
            self.talk(sink, SYN, self.each)
            self.talk(sink, ACK, self.each)
            return self.sunk(self.first) == (sink + 1) * self.each
        wait_for(has_all, WAIT_S, "the holder has the flows")

    def have_grown(self):
        self.lines.open([FRONT], 2)
        self.assertEqual(self.sunk(self.first), self.each, "ACTIVE stays true, or `drain --wait` would end")
        return all(map(has_full_table, self.lab.hosts))

    def assert_copied(self, count):
        wait_for(lambda: self.sunk(self.first) == self.sunk(self.second) == count, WAIT_S, "both nodes have all flows")
        self.assertEqual(self.metric(self.second, "sync_dropped_copies_total"), 0)

    def test_small_tables_grow_and_lose_no_copy(self):
        for host in self.lab.hosts:
            memory = KernelMemory(host, cpus=2)
            print(f"{host.name}: {memory}")
            self.assertIn("fl_sync_notes", memory.names)
            self.assertLessEqual(memory.mib, PAIR_MIB)
        self.fill(0)
        wait_for(self.have_grown, START_S, "both tables grow")
        self.assert_copied(self.each)
        self.assertEqual(self.holder()[0], self.first)

        self.second.kill_daemon()
        for sink in range(1, self.sinks):
            self.fill(sink)
        self.boot(self.second)
        self.assertEqual(self.sunk(self.second), self.sinks * self.each, "a new standby is ready only with all flows")
        self.assert_copied(self.sinks * self.each)
        self.cut_power(self.first)
        self.judge({"lines": self.lines})

    def test_holder_dies_while_the_standby_grows(self):
        self.wait_copied()
        self.talk(0, SYN, FIRST_ENTRIES // 3)
        wait_for(lambda: entries(self.second, "fl_conns") == FULL_ENTRIES, START_S, "the standby's growth begins")
        self.cut_power(self.first)
        self.lines.open([FRONT], 10)
        wait_for(lambda: has_full_table(self.second), START_S, "it ends")
        self.lines.open([FRONT], 10)
        self.judge({"lines": self.lines})

    def test_holder_that_stops_while_the_tables_grow_hands_over(self):
        self.wait_copied()
        self.talk(0, SYN, FIRST_ENTRIES // 3)
        wait_for(lambda: entries(self.first, "fl_conns") == FULL_ENTRIES, START_S, "the holder's growth begins")
        self.lines.open([FRONT], 10)
        self.first.daemon.kill(signal.SIGTERM)
        self.assertEqual(announced(self.second)[FRONT]["state"], "holder")
        self.cut_power(self.first)
        self.judge({"lines": self.lines})


def has_full_table(host):
    return entries(host, "fl_conns") == FULL_ENTRIES and "other" not in host.output("ls /sys/fs/bpf/fairlead")


class DefaultCluster(Premises):
    """README.md's, whose nodes could run containers."""
    hosts = 2  # a third adds nothing to a node's maps

    def apply_readme(self):
        self.node.reload({"services": [readme_service(self.farm.servers)]})

    def form(self):
        make_members(self.lab, self.hosts, arguments=METRICS)
        for host in self.lab.hosts:
            host.daemon.start()
        self.apply_readme()
        self.wait_served(FRONT, within=START_S)
        for host in self.lab.hosts:
            wait_for(lambda: "sync_notes" in host.output("ls /sys/fs/bpf/fairlead"), START_S, f"{host.name} copies flows")


class ClusterTest(DefaultCluster, unittest.TestCase):
    def begin(self):
        self.form()
        memory = KernelMemory(self.node, MANY_CPUS)
        print(f"with {MANY_CPUS} CPUs: {memory}")
        self.assertLess(memory.mib + UNREPORTED_MIB, CLUSTER_MIB)
        self.assertEqual(entries(self.node, "fl_conns"), FULL_ENTRIES, "a burst needs no daemon")

    def run_tasks(self, port):
        image.lineserver(self.lab.static / "lines.tar", self.lab.tools)
        for host in self.lab.hosts:
            host.docker("load", "-i", self.lab.static / "lines.tar")
        self.node.docker("network", "create", "-d", "overlay", "inner")
        self.node.docker("service", "create", "-d", "--no-resolve-image", "--name=tasks", "--mode=global", "--network=inner",
                         "-p", f"{port}:{LINES}", "--mount", f"type=bind,source={self.lab.static},target=/static",
                         "lineserver", *bundle.lineserver_command(LINES))
        wait_for(lambda: len(self.node.engine.tasks("tasks")) == self.hosts, START_S, "the tasks run")

    def counted_flows(self):
        return sum(row["connections"] for row in json.loads(self.node.fairlead("backends", "--json")) if row["service"] == "own")

    def test_more_servers_spare_connections_and_counters(self):
        self.begin()
        self.run_tasks(LINES + 1)
        services = [readme_service(self.farm.servers, "lines", LINES), service("own", HTTP + 1, HTTP, self.farm.servers)]
        self.node.reload({"services": services})
        made = [self.enterContext(Connections(self.client, port)) for port in (LINES, LINES + 1)]
        for connections, address in zip(made, (FRONT, self.node.ip)):
            connections.open([address], 20)
        self.names(self.node.ip, 30, HTTP + 1)

        spare = [{"address": f"10.98.{n // 200}.{1 + n % 200}", "state": "drain"} for n in range(300)]
        services.append(service("many", HTTP + 2, HTTP, [*spare, self.one]))
        self.assertEqual(Counters(self.lab.hosts, True).fallen_in(lambda: self.node.reload({"services": services})), [])
        self.assertGreater(entries(self.node, "fl_server_stats"), len(spare))
        self.names(self.node.ip, 30, HTTP + 1)
        self.assertEqual(self.counted_flows(), 60)
        self.assertEqual(set(self.names(self.node.ip, port=HTTP + 2)), {"one"})
        for connections, address in zip(made, (FRONT, self.node.ip)):
            connections.open([address], 20)
            self.assertEqual(connections.verdict().broken, [])


@needs_dpdk
class ClusterDpdkTest(ClusterTest):
    """Only the counters grow, so the forwarder goes on with the tables that it has mapped."""
    mode = "dpdk"

    def begin(self):
        self.form()
        self.assertLess(KernelMemory(self.node).mib_per_cpu, 0.25)
        self.addCleanup(self.assert_tables, self.tables())

    def tables(self):
        return self.node.output("cd /sys/fs/bpf/fairlead/maps; ls -i fl_config fl_servers fl_backends fl_tasks")

    def assert_tables(self, first):
        self.assertEqual(self.tables(), first)


@unittest.skipIf(releases.why_missing(releases.LATEST), "the last release is not in this checkout")
class UpgradedClusterTest(ClusterTest):
    """The new daemon keeps the large maps that it finds."""

    def begin(self):
        for host in self.lab.hosts:
            host.use_build(releases.build(releases.LATEST))
        self.form()
        self.names(FRONT, 30)
        self.assertEqual(Counters(self.lab.hosts, True).fallen_in(self.upgrade), [])

    def upgrade(self):
        for host in self.lab.hosts:
            host.kill_daemon()
            host.use_build(BUILD)
            host.daemon.start()
        wait_for(lambda: all(host.daemon.is_ready() for host in self.lab.hosts), START_S, "all nodes are ready")
        self.apply_readme()


@unittest.skipIf(releases.why_missing(releases.LATEST), "the last release is not in this checkout")
class ReturnTest(Cluster, unittest.TestCase):
    hosts = managers = 2

    def restart(self, build):
        self.node.kill_daemon()
        self.node.use_build(build)
        self.revive()

    def test_upgrade_after_a_downgrade_that_left_the_tables_and_enlarged_them(self):
        self.apply([self.web(self.one)])
        self.assertLess(entries(self.node, "fl_conns"), FULL_ENTRIES)
        self.restart(releases.build(releases.LATEST))
        wait_for(lambda: has_full_table(self.node), START_S, "the old release has enlarged the flow table")
        self.names(self.node.ip, 50, 8000)
        self.restart(BUILD)
        self.assertEqual(set(self.names(self.node.ip, 50, 8000)), {"one"})


if __name__ == "__main__":
    unittest.main()
