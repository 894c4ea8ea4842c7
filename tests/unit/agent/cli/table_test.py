#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What both programs say of a command line before they ask a daemon. Usage: table_test.py FAIRLEAD FAIRLEAD-BALANCER"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3]))
from lab.commands import balancer_commands, help_of, listed_in, options_in  # noqa: E402

FAIRLEAD, SMALL = PROGRAMS = [os.path.abspath(path) for path in sys.argv[1:3]]


class TableTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def run_line(self, program, *words):
        """No command can reach the machine's own daemon or data plane."""
        return subprocess.run([program, *words, "--run-dir", self.folder, "--pin-dir", self.folder], text=True, capture_output=True,
                              env={}, cwd=self.folder, stdin=subprocess.DEVNULL, timeout=30, check=False)

    def assert_misuse(self, done, said):
        self.assertIn(done.returncode, (2, 125), done)
        self.assertEqual(done.stdout, "", done)
        self.assertIn(said, done.stderr, done)

    def test_the_balancer_comes_first(self):
        text = help_of(FAIRLEAD)
        self.assertLess(text.index("\n  doctor "), text.index("\n  swarm "))
        self.assertLess({"backends", "drain", "reload", "server ls", "watch"}, set(balancer_commands(SMALL)))
        self.assertLess(set(balancer_commands(SMALL)), set(balancer_commands(FAIRLEAD)))

    def test_each_command_has_its_own_help(self):
        for program in PROGRAMS:
            for name, command in balancer_commands(program).items():
                with self.subTest(program=program, command=name):
                    self.assertTrue(command.examples)
                    self.assertEqual([example for example in command.examples if not example.startswith(name)], [])
                    self.assertLessEqual({"--json", "--format", "--pin-dir", "--run-dir"}, set(command.options))
                    asked = subprocess.check_output([program, "help", *name.split()], text=True)
                    self.assertEqual(asked, help_of(program, *name.split()))
                    self.assertEqual(asked, help_of(program, *(command.alias or name).split()))

    def test_each_command_refuses_the_options_of_the_others(self):
        options = {option for command in balancer_commands(FAIRLEAD).values() for option in command.options}
        for program in PROGRAMS:
            for name, command in balancer_commands(program).items():
                for option in sorted(options):
                    if not any(own.startswith(option) for own in command.options):
                        self.assert_misuse(self.run_line(program, *name.split(), f"{option}=1"), f"unknown flag: {option}\n")

    def test_contradictions(self):
        for words, said in (("flows --format {{.Name}}", "json or table"), ("flows --json --format table", "give one of them"),
                            ("flows --service a --service b", "takes one value"), ("flows a --service b", "--service is one"),
                            ("weight --service web 3", "--service is one"), ("--limit 3 counters", "unknown flag: --limit"),
                            ("trace --udp --mid-flow", "about TCP"), ("watch --one-in 3", "power of two"),
                            ("--json", "a command is missing"), ("--statik mesh.json", "unknown flag: --statik")):
            for program in PROGRAMS:
                self.assert_misuse(self.run_line(program, *words.split()), said)
        self.assert_misuse(self.run_line(FAIRLEAD, "trace", "--from", "web.1", "--src", "10.0.0.1:1"), "leave out --src")
        self.assert_misuse(self.run_line(FAIRLEAD, "apply", "-f", "mesh.json", "--prune"), "--prune needs a cluster")

    def test_dockers_commands_take_json_where_they_take_a_format(self):
        text = help_of(FAIRLEAD)
        for group in listed_in(text, "Containers and the cluster, as in docker"):
            for word in listed_in(help_of(FAIRLEAD, group), "Commands"):
                options = options_in(help_of(FAIRLEAD, group, word))
                self.assertEqual("--json" in options, "--format" in options, (group, word))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
