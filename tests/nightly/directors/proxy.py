# SPDX-License-Identifier: BSD-2-Clause
"""The PROXY protocol's scenes (tests/e2e/proxy_protocol.py) on a guest's kernel, whose helpers resize an skb differently."""
import unittest

from proxy_protocol import ProxyProtocol


class OffloadsTest(ProxyProtocol, unittest.TestCase):
    arguments, offloads, upload_mib = ("--uplink-mode", "tc"), True, 100


class XdpTest(ProxyProtocol, unittest.TestCase):
    pass
