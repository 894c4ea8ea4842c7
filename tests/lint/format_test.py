#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""New C code is laid out as .clang-format says. tests/lint/formatting.py says which code is new, and formats it."""
import pathlib
import shutil
import sys
import tempfile
import unittest

import history
from formatting import FILES_SINCE, ROOT, TOO_WIDE, Formatter

sys.path.insert(0, str(ROOT / "tests"))
from lab import releases  # noqa: E402


class FormatTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if reason := releases.why_missing(FILES_SINCE):
            raise unittest.SkipTest(reason)
        cls.formatter = Formatter()

    def test_width(self):
        if wide := self.formatter.wide_lines():
            self.fail(f"{TOO_WIDE}: {' '.join(wide)}")

    def test_new_code(self):
        if faults := self.formatter.faults():
            self.fail(f"run tests/lint/formatting.py, which formats {' '.join(faults)}")


def untidy(name, count=10):
    return "".join(f"int  {name}{i};\n" for i in range(count))


def comment(columns, letter="x"):
    return f"/* {letter * (columns - 6)} */\n"


class SelfTest(unittest.TestCase):
    """In a repository in which old.c is older than both limits, and young.c lies between them."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / ".clang-format", self.root)
        history.git(self.root, "init", "--quiet")
        self.limits = self.commit("old.c", untidy("old")), self.commit("young.c", untidy("young"))

    def commit(self, name, text):
        (self.root / name).write_text(text)
        history.git(self.root, "add", "--all")
        history.git(self.root, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--message=test")
        return history.git(self.root, "rev-parse", "HEAD").strip()

    def formatter(self):
        return Formatter(self.root, self.root / ".git/formatted", *self.limits)

    def fixed(self, name):
        self.formatter().fix()
        return (self.root / name).read_text()

    def test_new_files_are_formatted_whole(self):
        (self.root / "untracked.h").write_text(untidy("untracked"))
        self.assertEqual(self.formatter().fix(), ["untracked.h", "young.c"])
        self.assertEqual((self.root / "young.c").read_text(), untidy("young").replace("  ", " "))
        (self.root / "young.c").write_text(untidy("young"))
        self.assertEqual(self.formatter().faults(), ["young.c"])

    def test_only_changed_lines_of_an_old_file_are_formatted(self):
        self.commit("old.c", untidy("old").replace("old3", "changed").replace("int  old7;\n", ""))
        self.assertEqual(self.fixed("old.c"), untidy("old").replace("  old3", " changed").replace("int  old7;\n", ""))

    def test_width_counts_columns(self):
        self.commit("young.c", comment(132) + comment(133) + "\t" + comment(124) + "\t" + comment(125) + comment(132, "µ"))
        self.assertEqual(self.formatter().wide_lines(), ["young.c:2", "young.c:4"])

    def test_a_wide_string_is_refused_although_it_is_formatted(self):
        (self.root / "untracked.h").write_text(f'const char *text =\n    "{"word " * 30}";\n')
        self.formatter().fix()
        self.assertEqual(self.formatter().faults(), [])
        self.assertEqual(self.formatter().wide_lines(), ["untracked.h:2"])

    def test_only_changed_lines_of_an_old_file_must_fit(self):
        self.limits = self.limits[0], self.commit("old.c", comment(140, "a") + comment(140, "b") + comment(140, "c"))
        self.assertEqual(self.formatter().wide_lines(), [])
        self.commit("old.c", comment(140, "a") + comment(140, "d") + comment(140, "c"))
        self.assertEqual(self.formatter().wide_lines(), ["old.c:2"])

    def test_a_file_stays_old_through_a_rewrite_and_two_moves(self):
        text = untidy("old", 1) + untidy("rewritten", 30).replace("  ", " ")
        self.commit("old.c", text)
        history.git(self.root, "mv", "old.c", "moved.c")
        self.commit("moved.c", text)
        history.git(self.root, "mv", "moved.c", "again.c")
        (self.root / "again.c").write_text(text + "int  more;\n")
        self.assertEqual(self.fixed("again.c"), text + "int more;\n")


if __name__ == "__main__":
    unittest.main()
