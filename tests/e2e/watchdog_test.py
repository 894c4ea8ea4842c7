#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Both daemons tell systemd's watchdog that they live, but not while their event loop hangs. The test stands in for systemd."""
import contextlib
import ctypes
import os
import socket
import threading
import unittest

from premises import WAIT_S, Premises
from support import wait_for
from lab.servers import HTTP, service
from lab.tools import BUILD

PERIOD_S = 0.5
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207


def ptrace(request, thread):
    if ctypes.CDLL(None, use_errno=True).ptrace(request, thread, None, None):
        raise OSError(ctypes.get_errno(), "ptrace")


@contextlib.contextmanager
def frozen(thread):
    """The other threads of its process go on."""
    ptrace(PTRACE_SEIZE, thread)
    ptrace(PTRACE_INTERRUPT, thread)
    os.waitpid(thread, 0)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH, thread)


class Watchdog(Premises):
    mode = "tc"

    def listen(self, path):
        """On a thread, because the socket holds only a few messages."""
        def receive():
            for message in iter(lambda: systemd.recv(200), b""):
                if message == b"WATCHDOG=1":
                    self.sign_of_life.set()
        self.sign_of_life = threading.Event()
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(path)
        thread = threading.Thread(target=receive)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(systemd.shutdown, socket.SHUT_RD)

    def lives(self):
        self.sign_of_life.clear()
        return self.sign_of_life.wait(PERIOD_S)

    def test_silent_while_the_loop_hangs(self):
        path = str(self.node.folder / "notify")
        self.listen(path)
        self.node.daemon.starter = self.node.engine.starter = ("env", f"NOTIFY_SOCKET={path}", f"WATCHDOG_USEC={PERIOD_S * 1e6:.0f}")
        self.serve([service("web", 8000, HTTP, [self.one])])
        wait_for(self.lives, WAIT_S, "the daemon says that it lives")
        with frozen(self.node.daemon.process.pid):
            wait_for(lambda: not self.lives(), WAIT_S, "the daemon is silent")
            wait_for(lambda: "the event loop hangs" in self.node.daemon.log(), WAIT_S, "the log says why")
        wait_for(self.lives, WAIT_S, "the daemon lives again")

    def test_unit_restarts_only_the_daemon_and_never_gives_up(self):
        wanted = {"StartLimitIntervalSec=0", "Restart=always", "WatchdogSec=15s", "WatchdogSignal=SIGKILL", "KillMode=process"}
        self.assertEqual(wanted - set((BUILD / self.unit).read_text().splitlines()), set())


class StaticTest(Watchdog, unittest.TestCase):
    unit = "agent/static/fairlead-balancer.service"


class ClusterTest(Watchdog, unittest.TestCase):
    unit, managers = "agent/daemon/fairleadd.service", 1


if __name__ == "__main__":
    unittest.main()
