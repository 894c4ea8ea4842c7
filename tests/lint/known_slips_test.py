#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Each known mutant still has its place in the sources. One that has lost it stops tests/nightly/mutants --known."""
import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/nightly"))
import slips  # noqa: E402


class KnownSlipsTest(unittest.TestCase):
    def test_each_has_its_place(self):
        try:
            self.assertTrue(slips.known(ROOT))
        except SystemExit as lost:
            self.fail(lost.code)


if __name__ == "__main__":
    unittest.main()
