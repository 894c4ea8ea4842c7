#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What ipv6_test asks, with the entry node on DPDK."""
import json
import unittest

import ipv6_test
from dpdk_test import DPDK, forwarder, needs_dpdk
from support import wait_for


@needs_dpdk
class Ipv6DpdkTest(ipv6_test.Ipv6Test):
    arguments = DPDK
    mib = 4

    def counted_by_kernel(self):
        """Packets that XDP and tc have counted, but for those that were left to the kernel."""
        per_cpu = json.loads(self.entry.output("bpftool -j map lookup pinned /sys/fs/bpf/fairlead/maps/fl_counters key 0 0 0 0"))
        names = list(ipv6_test.reasons(self.entry))
        return sum(cpu["value"]["ipv6"]["packets"][names.index(name)] for cpu in per_cpu["formatted"]["values"]
                   for name in ("entry_remote", "tunnel_return"))

    def only_dpdk_forwards(self):
        before, kernel = forwarder(self.entry), self.counted_by_kernel()
        self.seen_as(self.entry.ip6, ipv6_test.NATIVE)
        return before and self.counted_by_kernel() == kernel and forwarder(self.entry)["sent"] > before["sent"]

    def setUp(self):
        wait_for(self.only_dpdk_forwards, 30, "the forwarder takes IPv6")


if __name__ == "__main__":
    unittest.main()
