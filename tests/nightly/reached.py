# SPDX-License-Identifier: BSD-2-Clause
"""
Which unit tests run which lines: each test once, in a build with gcc's counters (-Db_coverage=true), whose folder keeps the
answers. A test is run again when one of its sources is another. BPF programs have no such counters.
"""
import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from runner import builds, command

SETUP_S_MAX, BUILD_S_MAX, TESTS_AT_ONCE, TIMES_SLOWER = 300, 3600, 2, 4


class Reached:
    """sources: of each test by its name, the files that it is made of."""

    def __init__(self, root, build, sources):
        self.build, self._sources = build, sources
        self._kept = build / "reached.json"
        command.must([root / "tests/lab/configure", build, "-Db_coverage=true", "-Doptimization=1"], SETUP_S_MAX)
        command.must(["ninja", "-C", build], BUILD_S_MAX)
        self.root = pathlib.Path(json.loads((build / "meson-info/meson-info.json").read_text())["directories"]["source"])
        self._tests = self._read()

    def runs(self, name, path, line):
        """Does a test run that line? None: it left no counters."""
        lines = self._tests.get(name, {}).get("lines")
        return lines.get(path, 0) >> line & 1 == 1 if lines else None

    def seconds(self, name):
        """How long a test took there; None: not known."""
        return self._tests.get(name, {}).get("seconds")

    @functools.cache
    def _hash(self, path):
        file = self.root / path
        return hashlib.sha256(file.read_bytes()).hexdigest() if file.is_file() else ""

    def _stamp(self, name):
        text = " ".join(self._hash(path) for path in sorted(self._sources[name]))
        return hashlib.sha256(text.encode()).hexdigest()

    def _read(self):
        known = json.loads(self._kept.read_text()) if self._kept.exists() else {}
        found = {}
        with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
            running = {}
            for test in builds.introspect(self.build, "tests"):
                name = test["name"]
                if name not in self._sources:
                    continue
                if known.get(name, {}).get("stamp") == self._stamp(name):
                    found[name] = known[name]
                else:
                    running[pool.submit(self._run, test)] = name
            for done in concurrent.futures.as_completed(running):
                name = running[done]
                found[name] = {"stamp": self._stamp(name), **done.result()}
                self._kept.write_text(json.dumps({**known, **found}))
        return found

    def _run(self, test):
        """Runs a test: its time, and the lines of each file as the bits of a number."""
        # Not in /tmp, because many tests mount their own.
        with tempfile.TemporaryDirectory(prefix="counters-", dir=self.build) as folder:
            outcome = builds.run_one(self.build, test, TIMES_SLOWER, {"GCOV_PREFIX": folder})
            counters = list(pathlib.Path(folder).rglob("*.gcda"))
            for file in counters:  # gcov wants both parts side by side
                notes = pathlib.Path("/", file.relative_to(folder)).with_suffix(".gcno")
                shutil.copy(notes, file.with_suffix(".gcno"))
            return {"seconds": outcome.seconds, "lines": self._count(counters)}

    def _count(self, counters):
        if not counters:
            return {}
        said = subprocess.run(["gcov", "--json-format", "--stdout", *counters], cwd=self.build, check=True, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
        lines = collections.Counter()
        for report in said.splitlines():
            for file in json.loads(report)["files"]:
                path = os.path.relpath(os.path.join(self.build, file["file"]), self.root)
                for line in file["lines"]:
                    if line["count"]:
                        lines[path] |= 1 << line["line_number"]
        return {path: bits for path, bits in lines.items() if not path.startswith(("..", "tests/"))}
