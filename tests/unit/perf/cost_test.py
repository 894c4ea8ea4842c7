#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What perf/cost.py makes of costs: ratios, goals; and that its meter sees what a process uses."""
import contextlib
import io
import os
import pathlib
import subprocess
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "perf"))
import cost  # noqa: E402

WORK = "import time\nwhile time.process_time() < 0.2: pass\nprint(flush=True); time.sleep(60)"


def rows(values, goals):
    costs = cost.Costs({"kind": "a kind"}, {name: name for name in values}, goals, "us")
    for name, rounds in values.items():
        for value in rounds:
            costs.add("kind", name, value)
    return costs, {row["name"]: row for row in costs.rows("kind")}


class CostTest(unittest.TestCase):
    def test_goals(self):
        costs, found = rows({"ours": [1, 2, 9], "dear": [5, 4, 3], "cheap": [3, 3, 3]},
                            {("kind", "dear"): 2, ("kind", "cheap"): 2})
        self.assertEqual([found[name]["ratio"] for name in found], [1, 2, 1.5])
        self.assertEqual([found[name]["met"] for name in found], [None, True, False])
        with contextlib.redirect_stdout(io.StringIO()) as out:
            costs.print()
        self.assertNotRegex(out.getvalue(), "goal|MISSED")
        with contextlib.redirect_stdout(io.StringIO()) as out:
            costs.print(goals=True)
        self.assertEqual([line.split()[-1] for line in out.getvalue().splitlines()[3:]], ["met", "MISSED"])

    def test_cost_below_the_floor(self):
        """Noise may hide a small cost: no ratio then, and no goal is met."""
        _, found = rows({"ours": [-1], "other": [5]}, {("kind", "other"): 2})
        self.assertEqual((found["other"]["ratio"], found["other"]["met"]), (None, None))

    def test_each_comes_first(self):
        self.assertEqual({cost.in_turn("abc", number)[0] for number in range(3)}, set("abc"))

    @unittest.skipIf(os.geteuid(), "not root")
    def test_meter(self):
        meter = cost.Meter()
        with subprocess.Popen([sys.executable, "-c", WORK], stdout=subprocess.PIPE) as process:
            try:
                process.stdout.readline()
                time.sleep(0.05)  # the kernel has counted it
                self.assertGreaterEqual(meter.seconds(process.pid) - meter.seconds(), 0.19)
            finally:
                process.kill()


if __name__ == "__main__":
    unittest.main()
