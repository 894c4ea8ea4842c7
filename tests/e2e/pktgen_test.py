#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The packet generator against the mesh, as it would be used against any load balancer.

    client1: fairlead-bench pktgen (net_af_packet, net_af_xdp), clients 10.99.0.192 to .207
       |             host1 (entry)          host2
    ---+-------------+----------------------+---  echo
"""
import json
import re
import subprocess
import unittest

from support import BUILD, ECHO, WEB, checksum_errors, reasons, start_lab, wait_for

EAL = "--no-huge -m 128 --no-pci --no-telemetry --log-level lib.eal:error"
LIMIT_S = 50


@unittest.skipUnless((BUILD / "perf/fairlead-bench-dpdk").exists(), "built without DPDK")
class Pktgen(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2)
        cls.entry = cls.lab.host(1)
        cls.lab.start_daemons(cls.lab.mesh([
            cls.lab.service("echo", ECHO, ECHO, [cls.lab.host(2).task("echo", "udpecho", port=ECHO)], protocol="udp"),
            cls.lab.service("web", WEB, 80, [cls.lab.host(2).task("web")])]))

    def generate(self, port, *options, device="net_af_packet0,iface=eth0", where=None, seconds=2):
        """{word: number} of the report's lines."""
        mac = self.entry.output("cat /sys/class/net/eth0/address").strip()
        report = (where or self.lab.client).output([
            BUILD / "perf/fairlead-bench", "pktgen", "--device", device, "--mac", mac,
            "--to", f"{self.entry.ip}:{port}", "--from", "10.99.0.192/28", "--seconds", seconds, "--eal", EAL,
            *options])
        return {word: int(count) for word, count in re.findall(r"^(\w+).*?(\d+)", report, re.M)}


class AnswersTest(Pktgen):
    def assert_none_is_lost(self, count, **options):
        """The window is smaller than any queue on the way, so it does not matter who waits for a CPU."""
        report = self.generate(ECHO, "--flows", "500", "--count", count, "--window", "64", seconds=LIMIT_S, **options)
        self.assertEqual((report["sent"], report["came"], report["refused"]), (count, count, 0), report)

    def test_udp_comes_back(self):
        before = reasons(self.entry)["entry_remote"]
        self.assert_none_is_lost(4000)
        self.assertGreaterEqual(reasons(self.entry)["entry_remote"] - before, 4000)
        self.assertEqual(checksum_errors(self.lab), {})

    def test_what_is_lost_fills_the_window(self):
        """Nobody listens there, and the node's ICMP errors are no answers."""
        report = self.generate(ECHO + 1, "--window", "5", seconds=1)
        self.assertEqual((report["sent"], report["came"]), (5, 0))

    def test_af_xdp(self):
        """With more packets than it has buffers; then as fast as it goes."""
        self.assert_none_is_lost(20000, device="net_af_xdp0,iface=eth0")
        self.assertGreater(self.generate(WEB + 1, device="net_af_xdp0,iface=eth0", seconds=1)["sent"], 64)
        self.assertNotIn("xdp", self.lab.client.output("ip link show eth0"), "it takes its program off")

    def test_memif(self):
        """Two processes on one machine and shared memory between them: what it sends comes back encapsulated."""
        forwarder = self.entry.popen([
            BUILD / "dataplane/dpdk/fairlead-dpdk", "--uplink", "eth0", "--queues", "1", "--idle", "20",
            "--device", "net_memif0,role=server,socket=/run/memif.sock", "--memory", "128"],
            stderr=subprocess.DEVNULL)
        try:
            shown = wait_for(lambda: json.loads(self.entry.fairlead("dataplane", "show", "--json"))["dpdk"], 20,
                             "the forwarder runs")
            self.assertIn("net_memif0", shown["description"])
            self.assert_none_is_lost(10000, where=self.entry, device="net_memif1,role=client,socket=/run/memif.sock")
        finally:
            forwarder.terminate()
            forwarder.wait(20)


class FloodTest(Pktgen):
    """In a lab of its own: the answers are sent again for a minute, and would fill the queues of other tests."""

    def test_a_flood_of_connections(self):
        """Each SYN is the first of its flow, and nginx's host counts them as such."""
        before = reasons(self.entry)["entry_remote"]
        report = self.generate(WEB, "--kind", "syn", "--flows", "4000", "--rate", "2000", "--size", "100")
        self.assertIn(report["sent"], range(1, 4001), "no more than its rate allows in 2 s")
        self.assertGreaterEqual(reasons(self.entry)["entry_remote"] - before, report["sent"])
        self.assertEqual(checksum_errors(self.lab), {})


if __name__ == "__main__":
    unittest.main()
