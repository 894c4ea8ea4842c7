#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
announce=arp and announce=route in static mode. tests/nightly/addresses has clusters, BIRD and the gaps.

    client1 -- router -- switch -- host1, host2, host3
"""
import signal
import unittest

from support import Lab, connect, wait_for
from lab.announced import WAIT_S, announced, filter_macs, routes, wait_holder, wait_router_sends_to
from lab.connections import Connections
from metrics_test import PORT as METRICS_PORT

FLOATING, ROUTED, PORT = "10.99.0.200", "192.0.2.10", 7000
EXPORTED, INWARD = "241", "main"  # routing tables
ARGUMENTS = ("--metrics-addr", f"127.0.0.1:{METRICS_PORT}")


class AnnounceTest(unittest.TestCase):
    def mesh(self, drained=None, down=None):
        lab = self.lab
        mesh = lab.mesh([lab.service("floating", PORT, 80, self.tasks, addresses=[FLOATING, lab.router.ip], announce="arp"),
                         lab.service("routed", PORT + 1, 80, self.routed_tasks, addresses=[ROUTED], announce="route")])
        if drained:
            mesh["nodes"][drained.number - 1]["state"] = "drain"
        if down:
            mesh["nodes"][down.number - 1]["state"] = "down"
        return mesh

    def moves_from(self, old, hosts):
        new = wait_holder(hosts, FLOATING, among=[host for host in hosts if host is not old])
        wait_router_sends_to(new, FLOATING)
        return new

    def check_views(self, holder):
        """The router's own address is announced too, by mistake."""
        router = self.lab.router
        mac = router.output("cat /sys/class/net/eth0/address")
        for host in self.lab.hosts:
            rows = announced(host)
            self.assertEqual(rows[FLOATING]["state"], "holder" if host is holder else "standby")
            self.assertEqual((rows[router.ip]["state"], rows[router.ip]["conflict"]), ("conflict", mac))
            self.assertEqual((rows[ROUTED]["state"], routes(host, ROUTED)), ("exported", {EXPORTED, INWARD}))
        metrics = holder.curl(f"http://127.0.0.1:{METRICS_PORT}/metrics")
        self.assertIn(f'fairlead_address_announced{{address="{FLOATING}",announce="arp"}} 1', metrics)
        self.assertIn(f'fairlead_address_conflict{{address="{router.ip}",announce="arp"}} 1', metrics)
        self.assertRegex(holder.fairlead("addresses"), rf"{FLOATING} +arp +holder +{holder.uplink} +{holder.name} +-")

    def check_nodes_reach_the_addresses(self):
        """Two nodes have no task of the routed service, so their sockets are not redirected."""
        for host in self.lab.hosts:
            for target in f"{FLOATING}:{PORT}", f"{ROUTED}:{PORT + 1}":
                self.assertFalse(host.flows(target, 5).errors, f"{host.name} to {target}")

    def check_reset_without_backends(self):
        """No kernel has the address, so the data plane sends the reset."""
        with connect(self.lab.client, ROUTED, PORT + 1) as orphan:
            tasks, self.routed_tasks = self.routed_tasks, []
            self.lab.reload(self.mesh())
            orphan.send(b"?")
            self.assertRaises(ConnectionResetError, orphan.recv, 100)
        self.assertEqual(routes(self.lab.host(1), ROUTED), {INWARD})
        self.routed_tasks = tasks
        self.lab.reload(self.mesh())

    def check_deleted_filter_comes_back(self, host):
        host.run(f"tc qdisc del dev {host.uplink} clsact")
        wait_for(lambda: "fl_arp" in host.output(f"tc filter show dev {host.uplink} ingress"), WAIT_S, "the ARP filter is back")

    def check_kernel_answers_without_daemon(self, holder):
        holder.kill_daemon(signal.SIGINT)
        self.lab.router.run(f"ip neighbour flush to {FLOATING}")
        self.assertFalse(self.lab.client.flows(f"{FLOATING}:{PORT}", 5).errors)
        self.assertIn(EXPORTED, routes(holder, ROUTED))

    def test_addresses_follow_the_nodes(self):
        self.lab = lab = self.enterContext(Lab(hosts=3, routed=True))
        hosts = lab.hosts
        filter_macs(hosts)
        self.tasks = [host.task(f"line{host.number}", "lineserver") for host in hosts]
        self.routed_tasks = [hosts[0].task("routed", "lineserver")]
        lab.start_daemons(self.mesh(), ARGUMENTS)
        first = wait_holder(hosts, FLOATING)
        lab.router.run(f"ip route add {ROUTED} via {hosts[1].ip}")
        for target in f"{FLOATING}:{PORT}", f"{ROUTED}:{PORT + 1}":
            wait_for(lambda: not lab.client.flows(target, 20, wait_ms=1000).errors, WAIT_S, f"{target} answers")
        self.check_views(first)
        self.check_nodes_reach_the_addresses()
        connections = self.enterContext(Connections(lab.client, PORT))
        connections.open([FLOATING], 30)

        self.check_reset_without_backends()
        self.check_kernel_answers_without_daemon(first)
        first.start_daemon(self.mesh(drained=first))
        second = self.moves_from(first, hosts)
        self.assertEqual(routes(first, ROUTED), {INWARD})
        first.reload(self.mesh())
        self.assertEqual(routes(first, ROUTED), {EXPORTED, INWARD})

        second.kill_daemon(signal.SIGTERM)
        self.assertEqual((announced(second)[FLOATING]["state"], routes(second, ROUTED)), ("standby", {INWARD}))
        second.fairlead("detach")
        self.assertEqual(routes(second, ROUTED), set())
        self.assertEqual(second.output(f"tc filter show dev {second.uplink} ingress; ls /sys/fs/bpf | grep fairlead", check=False), "")
        second.start_daemon(self.mesh())

        third = self.moves_from(second, hosts)
        lab.power_off(third)
        self.moves_from(third, [host for host in hosts if host is not third])
        # The ring of the node that was drained differs, and may map a live task's connection to the dead node.
        for host in hosts:
            if host is not third:
                host.reload(self.mesh(down=third))
        verdict = connections.verdict()
        self.assertEqual([str(connection) for connection in verdict.broken], [])
        self.assertTrue(verdict.fine)
        self.check_deleted_filter_comes_back(next(host for host in hosts if host is not third))


if __name__ == "__main__":
    unittest.main()
