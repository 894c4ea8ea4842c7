# SPDX-License-Identifier: BSD-2-Clause
"""The seconds that each test took when it last ran: lines of "SECONDS NAME" in the build folder, the slowest first."""
import os


class Timings:
    def __init__(self, build):
        self._path = build / "timings.txt"
        lines = self._path.read_text().splitlines() if self._path.exists() else []
        self._seconds = {name: float(seconds) for seconds, name in (line.split(maxsplit=1) for line in lines)}

    def seconds(self, beginning):
        """Of a test, or of all tests of a file or kernel; 0 if unknown."""
        return sum(seconds for name, seconds in self._seconds.items() if f"{name}.".startswith(f"{beginning}."))

    def save(self, results):
        """A test that failed or was skipped keeps its earlier time."""
        self._seconds.update((result.name, result.seconds) for result in results if result.status == "passed")
        new = self._path.with_suffix(f".{os.getpid()}")
        new.write_text("".join(f"{seconds:8.2f} {name}\n" for name, seconds in sorted(self._seconds.items(), key=lambda row: -row[1])))
        new.replace(self._path)
