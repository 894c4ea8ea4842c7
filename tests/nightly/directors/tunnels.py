# SPDX-License-Identifier: BSD-2-Clause
"""The director's scenes (tests/e2e/real_servers.py) with ipip and gue, for which the servers need the kernel's tunnels."""
import unittest

from real_servers import Failover, Forwarding

BULK_MIB = 100


class TcGueTest(Forwarding, unittest.TestCase):
    mode, forward, bulk_mib = "tc", "gue", BULK_MIB


class TcIpipTest(Forwarding, unittest.TestCase):
    mode, forward, bulk_mib = "tc", "ipip", BULK_MIB


class XdpGueTest(Forwarding, unittest.TestCase):
    mode, forward, bulk_mib = "xdp", "gue", BULK_MIB


class XdpIpipTest(Forwarding, unittest.TestCase):
    mode, forward, bulk_mib = "xdp", "ipip", BULK_MIB


class TcFailoverTest(Failover, unittest.TestCase):
    mode, forwards = "tc", ("ipip", "gue")


class XdpFailoverTest(Failover, unittest.TestCase):
    mode, forwards = "xdp", ("ipip", "gue")
