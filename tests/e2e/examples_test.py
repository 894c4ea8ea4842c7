#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Each folder of examples/ is whole. The files example_NAME_test.py run them, most of them only at night."""
import json
import re
import secrets
import unittest

from support import BUILD, Lab
from lab.examples import EXAMPLES, steps
from lab.mesh_reference import fits_schema
from lab.tools import ROOT

FOLDERS = sorted(path for path in EXAMPLES.iterdir() if path.is_dir())
STRING_OR_COMMENT = re.compile(r'("(?:\\.|[^"\\])*")|(?://|#)[^\n]*|/\*.*?\*/', re.DOTALL)


def with_keys(path):
    """A file for several nodes has placeholders, which its README replaces."""
    return re.sub(r"@\w*KEY@", lambda _: secrets.token_hex(16), path.read_text())


class ExamplesTest(unittest.TestCase):
    def test_the_index_has_a_row_for_each(self):
        rows = re.findall(r"(?m)^\| \[([\w-]+)\]\(\1/README\.md\) \|", (EXAMPLES / "README.md").read_text())
        self.assertEqual(sorted(rows), [folder.name for folder in FOLDERS])

    def test_each_has_steps_and_a_test(self):
        for folder in FOLDERS:
            with self.subTest(folder.name):
                self.assertTrue(steps(f"examples/{folder.name}/README.md"))
                test = ROOT / f"tests/e2e/example_{folder.name.replace('-', '_')}_test.py"
                self.assertIn(f'Example("{folder.name}"', test.read_text())

    def test_each_readme_names_all_files(self):
        for folder in FOLDERS:
            text = (folder / "README.md").read_text()
            self.assertEqual([str(path) for path in folder.iterdir() if path.name not in (*re.findall(r"[\w.@-]*\w", text), "README.md")], [])

    def test_the_daemon_and_the_schema_accept_each_mesh_file(self):
        host = self.enterContext(Lab(hosts=1, routed=True)).host(1)
        for folder in FOLDERS:
            with self.subTest(folder.name):
                text = with_keys(folder / "mesh.json")
                mesh = json.loads(STRING_OR_COMMENT.sub(r"\1", text))
                self.assertEqual(fits_schema([mesh]), [True])
                node = ["--node", host.name] if "nodes" in mesh else []
                host.run([BUILD / "agent/balancer/fairlead-balancer", "--static", "/dev/stdin", "--check", *node], input=text)


if __name__ == "__main__":
    unittest.main()
