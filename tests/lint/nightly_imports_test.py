#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Each Python program of tests/nightly finds what it imports. Otherwise a moved name would show only when its step has its turn."""
import pathlib
import subprocess
import sys
import unittest

NIGHTLY = pathlib.Path(__file__).resolve().parent.parent / "nightly"
IMPORT = "import os, runpy, sys; sys.path[0] = os.path.dirname(sys.argv[1]); runpy.run_path(sys.argv[1], run_name='imported')"


def is_python_program(path):
    return path.is_file() and path.read_text().startswith("#!/usr/bin/env python3")


class ImportsTest(unittest.TestCase):
    def test_programs_import(self):
        programs = sorted(filter(is_python_program, NIGHTLY.iterdir()))
        self.assertIn(NIGHTLY / "run", programs)
        for path in programs:
            with self.subTest(path.name):
                self.assertTrue('if __name__ == "__main__":' in path.read_text(), "importing it would run it")
                done = subprocess.run([sys.executable, "-c", IMPORT, path], capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    sys.exit(unittest.main())
