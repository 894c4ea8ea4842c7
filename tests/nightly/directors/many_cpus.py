# SPDX-License-Identifier: BSD-2-Clause
"""README.md's three nodes in a guest with 128 possible CPUs."""
import contextlib
import pathlib
import re
import unittest

from growth_peers_test import CLUSTER_MIB, MANY_CPUS, DefaultCluster
from lab.kernel_memory import possible_cpus
from lab.machine import CommandError

APPLIES = 10


def kernel_mib():
    """Linux 6.1 only estimates a map's size. This sum also has the allocators' caches for each CPU."""
    text = pathlib.Path("/proc/meminfo").read_text()
    return sum(map(int, re.findall(r"^(?:Percpu|VmallocUsed|SUnreclaim): +(\d+)", text, re.MULTILINE))) / 1024


class ManyCpusTest(DefaultCluster, unittest.TestCase):
    hosts, watch_loops = 3, False

    def apply_readme(self):
        """Three nodes' verifiers on one emulated CPU take longer than one `apply` waits."""
        for _ in range(APPLIES - 1):
            with contextlib.suppress(CommandError):
                return super().apply_readme()
        return super().apply_readme()

    def test_node_is_small(self):
        self.assertEqual(possible_cpus(), MANY_CPUS)
        before = kernel_mib()
        self.form()
        each = (kernel_mib() - before) / self.hosts
        print(f"by /proc/meminfo: {each:.1f} MiB for each node")
        self.assertLess(each, CLUSTER_MIB)
