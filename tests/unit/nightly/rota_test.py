#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""tests/nightly/run: its rota with stand-in steps, each of which takes an hour of a made-up clock; and its list of steps."""
import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TESTS))
from nightly.rota import Rota, Step  # noqa: E402
from nightly.steps import STEPS  # noqa: E402

HOUR = 3600


class RotaTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.folder / "log"
        self.log.touch()
        self.said = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.steps = [self.step(name) for name in "abc"]

    def step(self, name, then="true", times=1):
        return Step(name, f"echo {name} $(printenv FL_SEED) >> {self.log}; {then}", times)

    def lines(self):
        return [line.split() for line in self.log.read_text().splitlines()]

    def rota(self, commit="one"):
        return Rota(self.steps, self.folder / "state.json", commit, lambda: HOUR * len(self.lines()))

    def ran(self, *arguments, **options):
        """The names of the steps that a new process would run."""
        since = len(self.lines())
        self.rota().run(*arguments, **options)
        return "".join(name for name, _ in self.lines()[since:])

    def test_it_goes_on_where_the_budget_ended(self):
        self.assertEqual([self.ran(2 * HOUR), self.ran(2.5 * HOUR), self.ran()], ["ab", "ca", "bca"])

    def test_a_step_that_does_not_fit_keeps_its_turn(self):
        self.steps[0] = self.step("a", times=3)
        self.assertEqual([self.ran(), self.ran(1.5 * HOUR), self.ran(4.5 * HOUR)], ["aaabc", "b", "aaac"])

    def test_a_step_is_stopped_at_the_end_of_the_budget(self):
        self.steps[0] = Step("a", "sleep infinity")
        self.assertEqual(self.ran(0.1), "")
        self.assertEqual(self.rota().records["a"].status, "not run")
        self.steps[0] = self.step("a")
        self.rota().run(0.1, prefixes=["a"])
        self.assertEqual(self.said.getvalue().count("== a: FL_SEED"), 1)
        self.assertEqual(self.ran(), "abc")

    def test_a_failure_is_recorded_and_the_others_run(self):
        self.steps[0] = self.step("a", then="false | cat; true", times=2)
        self.assertEqual(self.rota().run(), ["a"])
        self.assertEqual([name for name, _ in self.lines()], ["a", "b", "c"])
        self.rota("two").run(prefixes=["c"])
        self.assertRegex(self.rota("two").table(), r"^a +failed +one .*\nb +passed +one .*\nc +passed +two .*\n1 of 3 steps")

    def test_seeds_are_new_and_printed(self):
        self.ran()
        self.ran()
        self.assertEqual(len({seed for _, seed in self.lines()}), 6)
        self.assertEqual([list(found) for found in re.findall(r"== (\w): FL_SEED=(\d+)", self.said.getvalue())], self.lines())

    def test_a_seed_replays(self):
        self.steps = [self.step("a", times=2)]
        self.ran(seed=7)
        self.assertEqual(self.lines(), [["a", "7"], ["a", "8"]])


class StepsTest(unittest.TestCase):
    def test_every_script_has_a_step(self):
        scripts = {path.name for path in (TESTS / "nightly").iterdir() if path.is_file() and os.access(path, os.X_OK)}
        self.assertEqual({name for step in STEPS for name in re.findall(r"tests/nightly/([\w-]+)", step.command)}, scripts - {"run"})

    def test_the_command_lists_each_step_once(self):
        rows = subprocess.check_output([TESTS / "nightly/run", "--list"], text=True).splitlines()
        self.assertEqual([row.split()[0] for row in rows[:-1]], [step.name for step in STEPS])


if __name__ == "__main__":
    unittest.main()
