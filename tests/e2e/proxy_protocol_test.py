#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The scenes of proxy_protocol.py, with each driver in the kernel's reach."""
import unittest

from dpdk_test import DPDK, needs_dpdk
from proxy_protocol import ProxyProtocol


@needs_dpdk
class DpdkTest(ProxyProtocol, unittest.TestCase):
    arguments = DPDK


class OffloadsTest(ProxyProtocol, unittest.TestCase):
    arguments, offloads, upload_mib = ("--uplink-mode", "tc"), True, 100


class XdpTest(ProxyProtocol, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
