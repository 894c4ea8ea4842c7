#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Linters on new code, tests too: on files added since the first release. Those that are older get no pass for their sake.
"""
import concurrent.futures
import functools
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
FIRST_RELEASE = "53aaa27"
# Folders that have moved since the first release. git misses a rename if the file has also changed much.
MOVED = {"agent/daemon/": "control/daemon/", "agent/cli/": "control/cli/", "agent/engine/": "control/engine/"}
BATCH = 4  # files for one clang-tidy
PARTS = 12


def run(*words):
    """What a linter has to say; nothing if it is content."""
    done = subprocess.run(list(map(str, words)), cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.stdout if done.returncode else ""


def tidy(build, files):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        batches = [files[i:i + BATCH] for i in range(0, len(files), BATCH)]
        return "".join(pool.map(lambda batch: run("clang-tidy-16", "-p", build, "--quiet", *batch), batches))


def former_path(name):
    for now, then in MOVED.items():
        name = name.replace(now, then)
    return name


def interpreter(path):
    with open(path, "rb") as file:
        first = file.readline()
    return first.decode() if first.startswith(b"#!") else ""


class NewCodeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # A moved file is not new. -l0: detect renames however many files have changed.
        listed = subprocess.run(["git", "diff", "-M", "-l0", "--diff-filter=A", "--name-only", FIRST_RELEASE], cwd=ROOT,
                                stdout=subprocess.PIPE, text=True, check=False)
        if listed.returncode:
            raise unittest.SkipTest(f"this checkout does not have the first release's commit, {FIRST_RELEASE}")
        old = set(subprocess.check_output(["git", "ls-tree", "-r", "--name-only", FIRST_RELEASE], cwd=ROOT, text=True).splitlines())
        cls.files = [name for name in listed.stdout.splitlines() if (ROOT / name).is_file() and former_path(name) not in old]

    def python(self):
        return [name for name in self.files if name.endswith(".py") or "python" in interpreter(ROOT / name)]

    def check_c(self, part):
        """In parts, because the runner gives each three minutes."""
        built = {os.path.relpath(os.path.join(entry["directory"], entry["file"]), ROOT)
                 for entry in json.loads((BUILD / "compile_commands.json").read_text())}
        files = [name for name in self.files if name in built]
        self.assertTrue(files)
        self.assertEqual(tidy(BUILD, files[part::PARTS]), "")

    def test_python(self):
        self.assertEqual(run("flake8", *self.python()), "")

    def test_shell(self):
        self.assertEqual(run("shellcheck", *(name for name in self.files if interpreter(ROOT / name).endswith("sh\n"))), "")

    def test_types(self):
        """Of what is no test."""
        self.assertEqual(run("env", "MYPYPATH=tests:tests/e2e", "mypy", "--follow-imports=silent", "--disallow-untyped-defs",
                             *(name for name in self.python() if not name.startswith("tests/"))), "")


for number in range(PARTS):
    setattr(NewCodeTest, f"test_c_{number + 1:02}", functools.partialmethod(NewCodeTest.check_c, number))


class SelfTest(unittest.TestCase):
    """Each linter sees what is wrong."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=BUILD)))

    def write(self, name, text):
        path = self.folder / name
        path.write_text(text)
        return path

    def test_c(self):
        path = self.write("a.c", "int f(int a)\n{\n\tif (a)\n\t\treturn 1;\n\telse\n\t\treturn 1;\n}\n")
        self.write("compile_commands.json", json.dumps([{"directory": str(self.folder), "file": "a.c", "command": "cc -c a.c"}]))
        self.assertIn("bugprone-branch-clone", run("clang-tidy-16", "-p", self.folder, "--config-file", ROOT / ".clang-tidy", path))

    def test_others(self):
        self.assertIn("F401", run("flake8", self.write("a.py", "import os\n")))
        self.assertIn("SC2086", run("shellcheck", self.write("a.sh", "#!/bin/sh\nrm $1\n")))
        self.assertIn("Incompatible", run("mypy", self.write("b.py", "a: int = ''\n")))


if __name__ == "__main__":
    unittest.main()
