# SPDX-License-Identifier: BSD-2-Clause
"""The scenes of tests/e2e/real_servers6.py with ipip and gue, for which the servers need sit, ip6_tunnel and fou6."""
import unittest

from real_servers6 import Forwarding

BULK_MIB = 10

for mode in "tc", "xdp":
    for forward in "ipip", "gue":
        for clients, servers in (6, 4), (6, 6), (4, 6):
            name = f"{mode.title()}{forward.title()}{clients}to{servers}Test"
            globals()[name] = type(name, (Forwarding, unittest.TestCase), {
                "mode": mode, "forward": forward, "clients": clients, "servers": servers, "bulk_mib": BULK_MIB})
