#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The key of the flow hash does not authenticate the copies, unless an earlier release takes part."""
import json
import signal
import socket
import struct
import subprocess
import unittest

from balancers import Cluster
from failover import FRONT, SOURCES, SYNC_PORT, Balancers
from premises import WAIT_S
from support import connect, wait_for
from lab import releases
from lab.connections import Connections
from lab.servers import LINES
from lab.tools import BUILD

ONE_KEY = "9bc188d2"  # a release that has one key for both
GREETING = b"fairlead" + struct.pack("Q16x", 1)


def siphash(key, data):
    return subprocess.check_output(["openssl", "mac", "-binary", "-macopt", "size:8", "-macopt", f"hexkey:{key.hex()}", "SIPHASH"], input=data)


def proves_by_its_hash_key(host, peer):
    """Whether a key in the data plane's configuration explains the host's first frame (dataplane/sync/README.md)."""
    with connect(peer, host.ip, SYNC_PORT) as channel, channel.makefile("rb") as stream:
        channel.sendall(GREETING)
        greeting, frame, code = stream.read(32), stream.read(32), stream.read(8)
    assert len(code) == 8, "the host sends its proof"
    ends = greeting + GREETING + socket.inet_aton(host.ip) + socket.inet_aton(peer.ip)
    dump = json.loads(host.output("bpftool -j map dump pinned /sys/fs/bpf/fairlead/maps/fl_config"))
    config = bytes(int(byte, 16) for byte in dump[0]["value"])
    keys = {config[at:at + 16] for at in range(0, len(config) - 15, 8)}
    return any(siphash(b"".join(siphash(key, ends + struct.pack("II", 0, half)) for half in (0, 1)), frame) == code for key in keys)


class FileTest(Balancers, unittest.TestCase):
    mode, forwards = "tc", ("dr",)

    def test_sync_key(self):
        self.assertTrue(proves_by_its_hash_key(*self.lab.hosts))
        self.start_all(self.mesh(sync_key="5a" * 16))
        self.assertFalse(proves_by_its_hash_key(*self.lab.hosts))


@unittest.skipIf(releases.why_missing(ONE_KEY), "the release is not in this checkout")
class UpgradeTest(Cluster, unittest.TestCase):
    @classmethod
    def start(cls, host):
        host.use_build(BUILD if host.daemon.has_joined else releases.build(ONE_KEY))
        super().start(host)

    def open_and_copy(self, connections):
        connections.open([FRONT], 4)
        wait_for(lambda: all(self.metric(host, "sync_peer_up") == 2 for host in self.lab.hosts), WAIT_S, "all peers are up")
        self.wait_copied()

    def test_key_changes_with_the_last_node(self):
        self.apply([self.lines()], floating=SOURCES[:1])
        self.holder()
        with Connections(self.client, LINES) as connections:
            for host in self.lab.hosts:
                self.open_and_copy(connections)
                self.assertTrue(proves_by_its_hash_key(*self.lab.hosts[:2]))
                host.kill_daemon(signal.SIGINT)
                self.revive()
                self.apply([self.lines()])
            self.open_and_copy(connections)
            self.assertFalse(proves_by_its_hash_key(*self.lab.hosts[:2]))
            self.cut_power(self.holder())
            self.assertEqual(len(connections.verdict().fine), 16)


if __name__ == "__main__":
    unittest.main()
