# SPDX-License-Identifier: BSD-2-Clause
"""Builds that later groups need, made at the lowest priority while tests that mostly wait have the machine."""
import os
import signal
import subprocess
import threading

from . import builds

NICE = ("nice", "-n", "19")


class Ahead:
    """What fails here is built again by its group, which then says why."""

    def __init__(self, wanted):
        self._ended = {build.folder: threading.Event() for build in wanted}
        self._process, self._stopped, self._lock = None, False, threading.Lock()
        self._thread = threading.Thread(target=self._make, args=(wanted,))
        self._thread.start()

    def _make(self, wanted):
        try:
            for build in wanted:
                if self._run(build.setup_command(), build.env) and not self._stopped:
                    self._run(["ninja", "-C", build.folder, *builds.test_targets(build)], build.env)
                self._ended[build.folder].set()
        finally:
            for ended in self._ended.values():
                ended.set()

    def _run(self, command, env):
        with self._lock:
            if self._stopped:
                return False
            # In the tests' session: the scheduler (autogroup) compares niceness only within one.
            self._process = subprocess.Popen([*NICE, *map(str, command)], env={**os.environ, **(env or {})}, process_group=0,
                                             stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return self._process.wait() == 0

    def wait(self, build):
        """Until that one is made, or has failed."""
        self._ended[build.folder].wait()

    def stop(self):
        """Ends what is still being made."""
        with self._lock:
            self._stopped = True
            if self._process and self._process.poll() is None:
                os.killpg(self._process.pid, signal.SIGTERM)
        self._thread.join()
