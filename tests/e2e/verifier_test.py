#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A program that the kernel's verifier refuses is a fault in `fairlead doctor` and the metrics, until a build loads it."""
import json
import re
import unittest

from failover import METRICS
from premises import WAIT_S, Premises
from lab.servers import HTTP, service

REASON = "R9 !read_ok"  # lab/refuse.c


class RefusalTest(Premises, unittest.TestCase):
    servers, watch_loops = ("one",), False

    def start(self, *refused):
        self.node.kill_daemon()
        self.node.daemon.starter = ("env", f"LD_PRELOAD={self.lab.tools}/refuse.so", f"REFUSE_PROGRAMS= {' '.join(refused)} ")
        self.node.start_daemon({"services": [service("web", HTTP, HTTP, [self.one])]}, ("--metrics-addr", METRICS), WAIT_S)
        self.wait_served(self.node.ip)

    def faults(self):
        findings = json.loads(self.node.fairlead("doctor", "--json", check=False))["findings"]
        messages = "\n".join(finding["message"] for finding in findings if finding["level"] == "fault")
        return sorted(re.findall(rf"program (\w+): {REASON}", messages))

    def gauge(self):
        return int(re.search(r"^fairlead_dataplane_refused_programs (\d+)", self.node.curl(f"http://{METRICS}/metrics"), re.MULTILINE)[1])

    def test_refusals_show_and_end(self):
        self.start("fl_uplink", "fl_connect6")
        self.assertEqual((self.faults(), self.gauge()), (["fl_connect6", "fl_uplink"], 2))

        # Without this one the daemon cannot start, and the programs of the one before go on.
        self.assertRaisesRegex(RuntimeError, f"fl_direct_skb: {REASON}", self.start, "fl_direct_skb")
        self.assertEqual(self.faults(), ["fl_connect6", "fl_direct_skb", "fl_uplink"])  # a start that fails forgets none
        self.wait_served(self.node.ip)

        self.lab.uplink_arguments = ("--uplink-mode", "tc")  # fl_uplink is no longer needed, and the others load
        self.start()
        self.assertEqual((self.faults(), self.gauge()), ([], 0))


if __name__ == "__main__":
    unittest.main()
