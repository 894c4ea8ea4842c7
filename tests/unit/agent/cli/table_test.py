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

# Earlier releases took each of these options with each of these commands.
OLD_VIEWS = {"services", "backends", "addresses", "counters", "flows", "dataplane show", "doctor", "usage", "trace", "names", "watch", "detach"}
OLD_OPTIONS = {"--service", "--limit", "--src", "--dst", "--from", "--udp", "--mid-flow", "--size", "--one-in"}
FOLDERS = {"--pin-dir", "--run-dir"}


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
                    self.assertLessEqual({"--json", "--format"}, set(command.options))
                    asked = subprocess.check_output([program, "help", *name.split()], text=True)
                    self.assertEqual(asked, help_of(program, *name.split()))
                    self.assertEqual(asked, help_of(program, *(command.alias or name).split()))

    def test_each_command_refuses_the_options_of_the_others_or_warns(self):
        """--version keeps the command from running."""
        options = {option for command in balancer_commands(FAIRLEAD).values() for option in command.options}
        for program in PROGRAMS:
            for name, command in balancer_commands(program).items():
                for option in sorted(options):
                    if any(own.startswith(option) for own in command.options):
                        continue
                    done = self.run_line(program, *name.split(), "--version", *([] if option in FOLDERS else [f"{option}=1"]))
                    if option in FOLDERS or (name in OLD_VIEWS and option in OLD_OPTIONS):
                        self.assertEqual(done.returncode, 0, done)
                        self.assertIn(f"warning: {option} has no effect on `{name}`", done.stderr)
                    else:
                        self.assert_misuse(done, f"unknown flag: {option}\n")

    def test_commands_that_only_ask_a_cluster_have_no_use_for_pins(self):
        self.assertEqual({name for name, command in balancer_commands(FAIRLEAD).items() if "--pin-dir" not in command.options},
                         {"history", "rollback", "deny", "server add", "server rm", "import ipvsadm", "import keepalived"})

    def test_contradictions(self):
        for words, said in (("flows --format {{.Name}}", "json or table"), ("flows --json --format table", "give one of them"),
                            ("flows --service a --service b", "takes one value"), ("flows a --service b", "--service is one"),
                            ("weight --service web 3", "--service is one"), ("--wait counters", "unknown flag: --wait"),
                            ("apply -f a.json --file b.json", "--file takes one value"),
                            ("flows --limit 1 --limit 2", "--limit takes one value"), ("watch --one-in 3", "power of two"),
                            ("--json", "a command is missing"), ("--statik mesh.json", "unknown flag: --statik")):
            for program in PROGRAMS:
                self.assert_misuse(self.run_line(program, *words.split()), said)
        self.assertIn("--src has no effect with --from", self.run_line(FAIRLEAD, "trace", "--from", "web.1", "--src", "10.0.0.1:1").stderr)
        self.assertIn("--mid-flow has no effect with --udp", self.run_line(FAIRLEAD, "trace", "--udp", "--mid-flow").stderr)
        self.assertEqual(self.run_line(FAIRLEAD, "apply", "-f", "a.json", "-f", "a.json", "--version").returncode, 0)
        self.assert_misuse(self.run_line(FAIRLEAD, "apply", "-f", "mesh.json", "--prune"), "--prune needs a cluster")

    def test_dockers_commands_take_json_where_they_take_a_format(self):
        text = help_of(FAIRLEAD)
        for group in listed_in(text, "Containers and the cluster, as in docker"):
            for word in listed_in(help_of(FAIRLEAD, group), "Commands"):
                options = options_in(help_of(FAIRLEAD, group, word))
                self.assertEqual("--json" in options, "--format" in options, (group, word))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
