#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A daemon that starts with too few descriptors harms nothing that runs, wherever they run out."""
import unittest

from swarm_support import Swarm


class DescriptorsTest(Swarm):
    hosts = 1

    def all_there_is(self):
        return [sorted(self.docker(command, "--quiet").split()) for command in ("ps", "images")]

    def test_starts_that_fail_change_nothing(self):
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        self.docker("run", "--detach", "nginx")
        engine, before, failures = self.lab.host(1).engine, self.all_there_is(), 0
        engine.kill()
        for limit in range(8, 64):
            engine.starter = ("prlimit", f"--nofile={limit}")
            try:
                engine.start().kill()
                break
            except RuntimeError:
                failures += 1
        self.assertGreater(failures, 10)
        self.assertIn(self.lab.client.ip, self.answers(8000))
        engine.starter = ()
        engine.start()
        self.running("web", 3)
        self.assertEqual(self.all_there_is(), before)
        self.assertIn(self.lab.client.ip, self.answers(8000))


if __name__ == "__main__":
    unittest.main()
