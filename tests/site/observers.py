# SPDX-License-Identifier: BSD-2-Clause
"""What the site looks like from outside: the checked traffic, and the node to which each neighbour sends it."""
import datetime
import re
import subprocess
import threading
import time

from lab import wait_for
from lab.tools import BUILD

from .history import Move, parse_connections

START_S = 20
END_S = 90  # more than the client's patience


class ServerProgram:
    """It runs from the beginning."""

    def __init__(self, machine, address, number):
        self._machine = machine
        self._address = address
        self._number = number
        # A namespace inherits the machine's choice. BBR can take a lossy spell for a policer, and then paces a download for a minute.
        machine.run("sysctl -qw net.ipv4.tcp_congestion_control=reno")
        self.start()

    def start(self):
        self.process = self._machine.popen([BUILD / "tests/site-server", self._address, self._number])
        wait_for(lambda: self._address in self._machine.output("ss -Hltn"), START_S, f"{self._machine.name} listens")

    def stop(self, ending):
        self.process.send_signal(ending)
        self.process.wait(START_S)


class Traffic:
    def __init__(self, client, address, servers, rush):
        if rush:
            client.run("sysctl -qw net.ipv4.tcp_tw_reuse=1 net.ipv4.tcp_max_tw_buckets=4096")  # or TIME-WAIT takes all its ports
        self._path = client.folder / "traffic.log"
        with open(self._path, "wb") as log:
            self._process = client.popen([BUILD / "tests/site-client", rush, address, *servers], stdin=subprocess.PIPE, stdout=log)

    def finish(self):
        """Asks each open connection once more, and returns all of the run."""
        self._process.stdin.close()
        if self._process.wait(END_S):
            raise RuntimeError(f"site-client ended with {self._process.returncode}")
        return parse_connections(self._path.read_text())


class Neighbour:
    """Follows the address in a machine's neighbour cache, which needs no word from a daemon."""

    def __init__(self, machine, address, holder):
        self._name = machine.name
        self._address = address
        self._first_holder = holder
        self._changes = []
        monitor = machine.popen(["ip", "-tshort", "monitor", "neigh"], stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self._follow, args=(monitor.stdout, machine.folder / "neighbours.log"), daemon=True).start()

    def _follow(self, lines, path):
        """ip stamps a line with the wall clock, which may step during a run. The MAC of a host ends in its number."""
        entry = re.compile(rf"\[(\S+)\] {re.escape(self._address)} dev \S+ lladdr \S+:(\w\w) ")
        with lines, open(path, "w", buffering=1) as log:
            for line in lines:
                log.write(line)
                if found := entry.match(line):
                    age = time.time() - datetime.datetime.fromisoformat(found[1]).timestamp()
                    self._changes.append((time.monotonic() - age, f"host{int(found[2], 16)}"))

    def moves(self):
        holder = self._first_holder
        for at, node in list(self._changes):
            if node != holder:
                yield Move(at, self._name, node)
            holder = node
