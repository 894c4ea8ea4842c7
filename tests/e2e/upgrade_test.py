#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Nodes of the latest release become this build: no connection breaks, and no counter falls. upgrades.py draws the labs."""
import functools
import unittest

import upgrades
from lab import releases
from support import BUILD

CONNECTIONS = 24
PARTS = 8


def setUpModule():
    if reason := releases.why_missing(releases.LATEST):
        raise unittest.SkipTest(reason)


class ReleaseTest(unittest.TestCase):
    """The release still builds with the packages of lab/deps. In parts, because the runner gives each test three minutes."""

    def build(self, part):
        releases.build(releases.LATEST, part / PARTS)


for number in range(1, PARTS + 1):
    setattr(ReleaseTest, f"test_builds_{number}", functools.partialmethod(ReleaseTest.build, number))


class UpgradeTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.before = releases.build(releases.LATEST)

    def test_servers(self):
        self.assertEqual(upgrades.servers(self.before, CONNECTIONS, has_tasks=False), [])

    def test_servers_beside_tasks(self):
        self.assertEqual(upgrades.servers(self.before, CONNECTIONS, has_tasks=True), [])

    def test_cluster(self):
        broken, wrong = upgrades.cluster(self.before, BUILD, 3 * CONNECTIONS, lambda cluster, _: cluster.scale(12))
        self.assertEqual([*map(str, broken), *wrong], [])


if __name__ == "__main__":
    unittest.main()
