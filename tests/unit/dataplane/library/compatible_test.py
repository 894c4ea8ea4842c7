#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A program that was built with an earlier release's fairlead.h works with this library. Usage: compatible_test.py LIBRARY"""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]
sys.path.insert(0, str(ROOT / "tests"))
from lab import releases  # noqa: E402
from runner.command import SKIPPED  # noqa: E402

HEADER = "dataplane/library/fairlead.h"
LIBRARY = pathlib.Path(sys.argv.pop(1)).resolve()


def facts(code):
    """C expressions for all that a compiler takes from this header into a program, but the prototypes."""
    found = []
    for name, body in re.findall(r"^struct (\w+) \{(.*?)^\};", code, re.MULTILINE | re.DOTALL):
        fields = re.findall(r"(\w+)(?:\[\w+\])?[,;]", re.sub(r"\(\*(\w+)\)\(.*?\)", r"\1", body))
        found += [f"offsetof(struct {name}, {field})" for field in fields]
        found += [f"sizeof(((struct {name} *)0)->{field})" for field in fields]
        if fields[0] != "size":  # only those with a size may grow
            found.append(f"sizeof(struct {name})")
    return found + re.findall(r"\b(FAIRLEAD_\w+) =", code)


class CompatibleTest(unittest.TestCase):
    release = releases.LATEST

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.released, self.present = releases.read(self.release, HEADER), (ROOT / HEADER).read_text(encoding="utf-8")
        self.code = re.sub(r"/\*.*?\*/", "", self.released, flags=re.DOTALL)

    def check(self, *words, **options):
        done = subprocess.run(words, cwd=self.folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def play(self, header, source, *libraries):
        """What the program prints."""
        (self.folder / "fairlead.h").write_text(header, encoding="utf-8")
        self.check("cc", "-Wall", "-Wextra", "-Werror", "-I.", "-o", "program", "-x", "c", "-", "-x", "none", *libraries, input=source)
        return self.check("./program", env={"LD_LIBRARY_PATH": LIBRARY.parent})

    def test_fields_and_constants_stay(self):
        prints = "".join(f'printf("{fact} = %lld\\n", (long long){fact});\n' for fact in facts(self.code))
        source = f"#include <fairlead.h>\n#include <stdio.h>\nint main(void) {{ {prints} }}"
        released = self.play(self.released, source)
        self.assertIn("offsetof(struct fairlead_options, log) = 48\n", released)
        self.assertEqual(set(released.splitlines()) - set(self.play(self.present, source).splitlines()), set())

    def test_prototypes_stay(self):
        """The compiler refuses a second declaration that differs."""
        prototypes = re.findall(r"^\w[\w *]*\bfairlead_\w+\(.*?\);", self.code, re.MULTILINE | re.DOTALL)
        self.assertEqual(len(prototypes), len(re.findall(r"\bfairlead_\w+\(", self.code)))
        self.play(self.present, "#include <fairlead.h>\n" + "\n".join(prototypes) + "\nint main(void) {}")


class FirstReleaseTest(CompatibleTest):
    release = releases.UNCOPYING

    def test_a_program_forwards(self):
        source = (HERE / "released_caller.c").read_text(encoding="utf-8")
        self.assertEqual([name for name in re.findall(r"\bfairlead_\w+\(", self.code) if name not in source], [])
        self.play(self.released, source, LIBRARY)


if __name__ == "__main__":
    if reason := releases.why_missing(releases.UNCOPYING):
        print(reason)
        sys.exit(SKIPPED)
    unittest.main()
