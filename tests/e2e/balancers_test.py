#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""fairlead-bench as `meson install` leaves it, away from the sources: its commands, and five load balancers in one report."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab.tools import BUILD, ROOT  # noqa: E402

HAS_DPDK = (BUILD / "dataplane/dpdk/fairlead-dpdk").exists()
TITLES = ("Fairlead, XDP", "Fairlead, DPDK", "nftables", "HAProxy", "nginx")


class BalancersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(["meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--destdir", cls.folder / "root"], check=True)
        cls.program, = cls.folder.glob("root/**/bin/fairlead-bench")

    def bench(self, *words):
        done = subprocess.run([self.program, *words], cwd=self.folder, env={"PATH": os.environ["PATH"]}, capture_output=True,
                              text=True, timeout=170)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_commands_are_installed(self):
        """--help imports every module that a command needs."""
        commands = set(re.findall(r"(?m)^  ([a-z]+)  ", self.bench("--help"))) - {"connections", "packet", "cycles", "pktgen", "ring"}
        self.assertIn("all", commands)
        for command in commands:
            with self.subTest(command):
                self.assertIn(f"usage: fairlead-bench {command}", self.bench(command, "--help"))
        launcher, = self.folder.glob("root/**/fairlead-bench-lab")
        self.assertNotIn(str(ROOT), launcher.read_text())
        scripts, = self.folder.glob("root/**/share/fairlead-bench")
        for name in re.findall(r'(?:ours\(|program\(BUILD, )"([a-z-]+)"', "".join(path.read_text() for path in scripts.rglob("*.py"))):
            self.assertTrue([path for path in self.folder.glob(f"root/**/{name}") if path.is_file()], f"{name} is not installed")

    def test_report(self):
        text = self.bench("balancers", "--rounds", "1", "--seconds", "0.2", "--connections", "8", "--json", "rows.json", "--html", "page.html")
        rows, page = json.loads((self.folder / "rows.json").read_text()), (self.folder / "page.html").read_text()
        self.assertEqual([(row["title"], row["mode"]) for row in rows],
                         [(title, mode) for mode in ("requests", "connections") for title in TITLES])
        for row in rows:
            with self.subTest(target=row["target"], mode=row["mode"]):
                if row["target"] == "fairlead-dpdk" and not HAS_DPDK:
                    self.assertIn("apt-get install fairlead-dpdk", row["left_out"])
                    continue
                self.assertRegex(text, rf"\n  {row['title']} +\d")
                self.assertEqual(set(row["backends"]), {"web1", "web2"})
                self.assertEqual([row[what] for what in ("refused", "broken", "errors")], [0, 0, 0])
                self.assertRegex(row["description"], r" \d+\.\d+")
        for form in (text, page):
            for words in (rows[0]["run"]["version"], os.uname().release, "% busy at the start", "fewer than 3 rounds"):
                self.assertIn(words, " ".join(form.split()))


if __name__ == "__main__":
    unittest.main()
