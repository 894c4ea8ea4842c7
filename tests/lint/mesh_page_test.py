#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The mesh file's reference, without a lab: the committed page is current, each entry is whole, and the man page renders."""
import pathlib
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
from lab.mesh_reference import FOLDER, KEYS, SCHEMA  # noqa: E402

ALL_KEYS = [key for keys in KEYS.values() for key in keys.values()]


def generate(script, *arguments):
    return subprocess.check_output([sys.executable, "-B", FOLDER / script, *arguments], text=True)


class MeshPageTest(unittest.TestCase):
    def test_page_is_current(self):
        is_current = (ROOT / "docs/mesh-file.md").read_text() == generate("mesh_page.py")
        self.assertTrue(is_current, "edit agent/static/reference/keys.toml, and run: agent/static/reference/mesh_page.py > docs/mesh-file.md")

    def test_each_key_has_a_sentence_and_a_default(self):
        for key in ALL_KEYS:
            with self.subTest(str(key)):
                self.assertRegex(key.text, r"(?s)^(\S+\s+){4}.*\.$")
                self.assertNotEqual(key.is_required, key.default is not None or bool(key.absent))

    def test_schema_has_help_for_editors(self):
        scheduler = SCHEMA["definitions"]["service"]["properties"]["scheduler"]
        self.assertEqual(scheduler["default"], "mh")
        self.assertIn('Schedulers (balancing.md).\n\nValues:\n"mh": Maglev', scheduler["description"])

    def test_man_page(self):
        done = subprocess.run(["groff", "-man", "-ww", "-Tascii", "-P-cbou"], input=generate("mesh_man.py", "1.2.3"),
                              capture_output=True, text=True, check=True)
        self.assertEqual(done.stderr, "")
        self.assertEqual([key.heading for key in ALL_KEYS if f"   {key.heading}\n" not in done.stdout], [])
        self.assertRegex(done.stdout, r"Range: +1 to 655,373\n")
        self.assertNotRegex(done.stdout, r"`|\]\(|\*\*")


if __name__ == "__main__":
    unittest.main()
