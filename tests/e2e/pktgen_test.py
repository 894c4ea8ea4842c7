#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The packet generator against the mesh, as it would be used against any load balancer.

    client1: fairlead-bench pktgen (net_af_packet, net_af_xdp), clients 10.99.0.192 to .223
       |             host1 (entry)          host2
    ---+-------------+----------------------+---  echo
"""
import json
import os
import re
import subprocess
import tempfile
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

    def results(self, port, *options, **more):
        with tempfile.NamedTemporaryFile(dir=BUILD) as file:
            self.generate(port, "--json", file.name, *options, **more)
            return json.load(file)["results"]

    def test_a_series_of_sizes(self):
        results = self.results(ECHO, "--frames", "64,1024", "--count", 100, "--window", 8, seconds=LIMIT_S)
        self.assertEqual([(r["frame_bytes"], r["sent"], r["came_back"]) for r in results], [(64, 100, 100), (1024, 100, 100)])
        self.assertIsNone(results[0]["latency_us"]["p99.9"], "too few samples")

    @unittest.skipIf(len(os.sched_getaffinity(0)) < 2, "one CPU")
    def test_two_cores(self):
        report = self.generate(ECHO, "--cores", 2, "--count", 501, "--window", 64, seconds=LIMIT_S,
                               device="net_af_packet0,iface=eth0,qpairs=2")
        self.assertEqual((report["sent"], report["came"], report["repeated"]), (501, 501, 0), report)

    def test_resets_come_back(self):
        """From the node's own kernel, for a port that is not published."""
        for kind, frames in (("syn", 64), ("syn", 128), ("ack", 64)):
            report = self.generate(WEB + 1, "--kind", kind, "--frames", frames, "--count", 50, "--window", 8, seconds=LIMIT_S)
            self.assertEqual((report["sent"], report["came"], report["resets"]), (50, 50, 50), (kind, report))

    def test_search_ends_at_its_highest_rate(self):
        """All its packets fit into the queues on the way; the loss allows for some that come late."""
        result, = self.results(ECHO, "--search", "--rate", 200, "--loss", 50, "--wait", 1000, seconds=0.5)
        self.assertIn(result["limited_by"], ("rate", "generator"), result)
        self.assertGreater(result["throughput_pps"], 0)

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

    def test_syn_acks_come_back(self):
        report = self.generate(WEB, "--kind", "syn", "--frames", 64, "--count", 200, "--window", 16, "--from", "10.99.0.208/28",
                               seconds=LIMIT_S)
        self.assertEqual((report["sent"], report["came"], report["resets"]), (200, 200, 0), report)

    def test_a_flood_of_connections(self):
        """Each SYN is the first of its flow, and nginx's host counts them as such."""
        before = reasons(self.entry)["entry_remote"]
        report = self.generate(WEB, "--kind", "syn", "--flows", "4000", "--rate", "2000", "--size", "100")
        self.assertIn(report["sent"], range(1, 4001), "no more than its rate allows in 2 s")
        self.assertGreaterEqual(reasons(self.entry)["entry_remote"] - before, report["sent"])
        self.assertEqual(checksum_errors(self.lab), {})


if __name__ == "__main__":
    unittest.main()
