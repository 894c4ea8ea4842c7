#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Ordinary servers behind one node, with each `forward` that this kernel can serve. real_servers.py has the scenes.
Classes run in the order of their names, so those of one mode follow each other and share a lab.
"""
import unittest

from real_servers import Changes, Forwarding, Restarts


class TcDrTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "tc", "dr"


class TcFullnatTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "tc", "fullnat"


class TcLocalTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "tc", "local"


class TcNatTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "tc", "nat"


class XdpDrTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "xdp", "dr"


class XdpFullnatTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "xdp", "fullnat"


class XdpLocalTest(Forwarding, Restarts, unittest.TestCase):
    mode, forward = "xdp", "local"


class XdpNatTest(Forwarding, Changes, unittest.TestCase):
    mode, forward = "xdp", "nat"


if __name__ == "__main__":
    unittest.main()
