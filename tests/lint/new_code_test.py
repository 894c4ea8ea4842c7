#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Linters on new code, tests too: on files added since the first release. Those that are older get no pass for their sake.

clang-tidy takes minutes for all of them, so it reads only the files whose code has changed since LINTED, or since
FL_LINT_SINCE. With FL_LONG=1 it reads all, and so also sees the effects of a changed header.
"""
import concurrent.futures
import functools
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import unittest

import history

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests"))
from runner import syntax  # noqa: E402

BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
FIRST_RELEASE = "53aaa27"
LINTED = "badb2543"  # any commit that has passed FL_LONG=1 tests/all lint; a newer one makes the lint shorter
BATCH = 4  # files for one clang-tidy
PARTS = 12


def run(*words):
    """What a linter has to say; nothing if it is content."""
    done = subprocess.run(list(map(str, words)), cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.stdout if done.returncode else ""


def check(linter, files):
    return run(*linter, *files) if files else ""


def tidy(build, files):
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        pathlib.Path(folder, "compile_commands.json").write_text(json.dumps(syntax.compile_commands(build)))
        batches = [files[i:i + BATCH] for i in range(0, len(files), BATCH)]
        return "".join(pool.map(lambda batch: run("clang-tidy-19", "-p", folder, "--quiet", *batch), batches))


def interpreter(path):
    with open(path, "rb") as file:
        first = file.readline()
    return first.decode() if first.startswith(b"#!") else ""


def git(*words):
    return subprocess.check_output(["git", *words], cwd=ROOT)


def available(commit):
    """The commit; in a shallow clone that lacks it, the oldest one."""
    if subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], cwd=ROOT, capture_output=True).returncode:
        return git("rev-list", "--max-parents=0", "HEAD").decode().split()[0]
    return commit


def code(text):
    """A C file without the parts that the formatter or a move of files changes."""
    return re.sub(rb'#include ".*"|\\\n|\s', b"", text)


def linted():
    """The code of all C files at the commit that needs no lint. New checks apply to all files."""
    commit = available(os.environ.get("FL_LINT_SINCE", LINTED))
    if "FL_LONG" in os.environ or git("diff", commit, "--", ".clang-tidy"):
        return set()
    with tarfile.open(fileobj=io.BytesIO(git("archive", commit, "*.c"))) as archive:
        return {code(archive.extractfile(member).read()) for member in archive if member.isfile()}


class NewCodeTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        if not (ROOT / ".git").exists():
            raise unittest.SkipTest("this tree has no history, which tells new files from old")
        cls.files = sorted(history.files(ROOT) - history.origins(ROOT, available(FIRST_RELEASE)).keys())
        if not cls.files:
            raise unittest.SkipTest("this checkout's history is too short to tell new files from old")
        built = {os.path.relpath(os.path.join(entry["directory"], entry["file"]), ROOT)
                 for entry in json.loads((BUILD / "compile_commands.json").read_text())}
        assert any((ROOT / name).is_file() for name in built), f"{BUILD} is not a build of this tree"
        done = linted()
        cls.changed_c = [name for name in cls.files if name in built and code((ROOT / name).read_bytes()) not in done]

    def python(self):
        return [name for name in self.files if name.endswith(".py") or "python" in interpreter(ROOT / name)]

    def check_c(self, part):
        """In parts, because the runner gives each three minutes."""
        self.assertEqual(tidy(BUILD, self.changed_c[part::PARTS]), "")

    def test_python(self):
        self.assertEqual(check(["flake8"], self.python()), "")

    def test_shell(self):
        self.assertEqual(check(["shellcheck"], [name for name in self.files if interpreter(ROOT / name).endswith("sh\n")]), "")

    def test_types(self):
        """Of what is no test."""
        self.assertEqual(check(["env", "MYPYPATH=tests:tests/e2e", "mypy", "--follow-imports=silent", "--disallow-untyped-defs"],
                               [name for name in self.python() if not name.startswith("tests/")]), "")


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
        self.assertIn("bugprone-branch-clone", run("clang-tidy-19", "-p", self.folder, "--config-file", ROOT / ".clang-tidy", path))

    def test_only_layout_is_no_change(self):
        self.assertEqual(code(b'#include "a.h"\nint f(int a,\n\tint b);\n'), code(b'#include "b/a.h"\nint f(int a, int b);\n'))
        self.assertNotEqual(code(b"int f(int a);\n"), code(b"int f(int *a);\n"))

    def test_others(self):
        self.assertIn("F401", run("flake8", self.write("a.py", "import os\n")))
        self.assertIn("SC2086", run("shellcheck", self.write("a.sh", "#!/bin/sh\nrm $1\n")))
        self.assertIn("Incompatible", run("mypy", self.write("b.py", "a: int = ''\n")))


if __name__ == "__main__":
    unittest.main()
