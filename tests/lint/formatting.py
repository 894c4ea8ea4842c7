#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Formats the C code that format_test.py checks: files added since 6699dbd as a whole, and in older files the lines that have
changed since c1a4dab5. A file that `git mv` has moved keeps its age. It then lists those lines that are still too wide:
clang-format breaks no comment and no string.
"""
import argparse
import concurrent.futures
import hashlib
import os
import pathlib
import re
import subprocess

import history

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
CLANG_FORMAT = "clang-format-19"  # Debian 12 and 13 have it; other versions lay some code out differently
FILES_SINCE, LINES_SINCE = "6699dbd", "c1a4dab5"
BATCH, ROUNDS_MAX = 50, 10
COLUMNS_MAX, TAB_COLUMNS = 132, 8  # as in .clang-format
TOO_WIDE = f"break these lines to {COLUMNS_MAX} columns by hand; split a message at a clause's end, so that grep finds its parts"


class Formatter:
    """passed: a file for the digests of what was found well formatted, so that the next run skips it."""

    def __init__(self, root=ROOT, passed=BUILD / "formatted", files_since=FILES_SINCE, lines_since=LINES_SINCE):
        self._root, self._passed, self._lines_since = root, passed, lines_since
        old = history.origins(root, files_since)
        self._origins = {name: origin for name, origin in history.origins(root, lines_since).items() if name in old}

    def faults(self):
        """The paths of the files that fix() would change."""
        scope, style = self._scope(), (self._root / ".clang-format").read_bytes()
        digests = {name: hashlib.sha256(repr((CLANG_FORMAT, style, lines, (self._root / name).read_bytes())).encode()).hexdigest()
                   for name, lines in scope.items()}
        known = set(self._passed.read_text().split()) if self._passed.exists() else set()
        said = self._run(["--dry-run", "--ferror-limit=1"], {name: scope[name] for name in scope if digests[name] not in known})
        faults = set(re.findall(r"^(.+?):\d+:\d+: warning: ", said, re.MULTILINE))
        self._passed.parent.mkdir(exist_ok=True)
        self._passed.write_text("\n".join(digests[name] for name in scope.keys() - faults))
        return sorted(faults)

    def fix(self):
        """Returns the paths that it has changed. It repeats, because lines that it changes in an old file count as new."""
        fixed = set()
        for _ in range(ROUNDS_MAX):
            if not (faults := self.faults()):
                return sorted(fixed)
            self._run(["-i"], {name: lines for name, lines in self._scope().items() if name in faults})
            fixed.update(faults)
        raise SystemExit(f"{CLANG_FORMAT} does not settle on a layout for {' '.join(faults)}")

    def wide_lines(self):
        """PATH:LINE of each new line over the width."""
        found = []
        for name, ranges in sorted(self._scope().items()):
            for number, line in enumerate((self._root / name).read_text(encoding="utf-8").split("\n"), 1):
                if len(line.expandtabs(TAB_COLUMNS)) <= COLUMNS_MAX:
                    continue
                if not ranges or any(first <= number <= last for first, last in ranges):
                    found.append(f"{name}:{number}")
        return found

    def _scope(self):
        """{path: [(first, last)] of its new lines; empty for a whole file}"""
        sources = sorted(name for name in history.files(self._root) if name.endswith((".c", ".h")))
        changed = set(history.git(self._root, "diff", "--name-only", "--no-renames", self._lines_since).splitlines())
        scope = {name: [] for name in sources if name not in self._origins}
        for name in changed.intersection(sources, self._origins):
            if ranges := history.changed_lines(self._root, self._lines_since, self._origins[name], name):
                scope[name] = ranges
        return scope

    def _run(self, options, scope):
        """What clang-format says. Its start takes longer than a file, so whole files go in batches."""
        def call(words):
            return subprocess.check_output([CLANG_FORMAT, *options, *words], cwd=self._root, stderr=subprocess.STDOUT, text=True)
        whole = [name for name, lines in scope.items() if not lines]
        calls = [whole[i:i + BATCH] for i in range(0, len(whole), BATCH)]
        calls += [[*(f"--lines={first}:{last}" for first, last in lines), name] for name, lines in scope.items() if lines]
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            return "".join(pool.map(call, calls))


if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    formatter = Formatter()
    print(f"{len(formatter.fix())} files changed")
    if wide := formatter.wide_lines():
        raise SystemExit("\n".join([f"{TOO_WIDE}:", *wide]))
