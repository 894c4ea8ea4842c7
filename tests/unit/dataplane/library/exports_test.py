#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What libfairlead.so exports, imports and loads. Usage: exports_test.py LIBRARY"""
import pathlib
import re
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
HEADER = HERE.parents[3] / "dataplane/library/fairlead.h"
LIBRARY = sys.argv.pop(1)
FORBIDDEN = {"fork", "vfork", "clone", "system", "popen", "posix_spawn", "posix_spawnp", "execv", "execve", "execvp",
             "signal", "sigaction", "exit", "stdout", "printf", "__printf_chk", "puts", "perror", "syslog", "setenv"}
NEEDED = re.compile(r"lib(c|m|z|bpf|xdp|elf|mnl|urcu[\w-]*|[a-z]*san)\.so|ld-linux")


def output(*words):
    return subprocess.run([*words, LIBRARY], text=True, check=True, stdout=subprocess.PIPE).stdout


def symbols(which):
    return {line.split()[0] for line in output("nm", "-DP", which).splitlines() if line.split()[1] != "A"}


class ExportsTest(unittest.TestCase):
    def test_the_exports_are_those_of_the_golden_file(self):
        self.assertEqual(symbols("--defined-only"), set((HERE / "symbols.txt").read_text(encoding="utf-8").split()))

    def test_the_header_declares_them_and_no_others(self):
        code = re.sub(r"/\*.*?\*/", "", HEADER.read_text(encoding="utf-8"), flags=re.DOTALL)
        self.assertEqual(set(re.findall(r"\b(fairlead_\w+)\(", code)), {name.split("@")[0] for name in symbols("--defined-only")})

    def test_the_debian_packages_list_each_version(self):
        versions = {name.split("@")[-1] for name in symbols("--defined-only")}
        for package in "libfairlead0", "libfairlead-agent0":
            listed = (HERE.parents[3] / f"debian/{package}.symbols").read_text(encoding="utf-8")
            self.assertEqual(set(re.findall(r"\(symver\)(\S+)", listed)), versions, package)

    def test_it_cannot_fork_exit_or_handle_signals(self):
        self.assertEqual({name.split("@")[0] for name in symbols("--undefined-only")} & FORBIDDEN, set())

    def test_it_loads_few_libraries(self):
        dynamic = output("objdump", "-p")
        self.assertRegex(dynamic, r"SONAME\s+libfairlead\.so\.0\n")
        self.assertEqual([name for name in re.findall(r"NEEDED\s+(\S+)", dynamic) if not NEEDED.match(name)], [])


if __name__ == "__main__":
    unittest.main()
