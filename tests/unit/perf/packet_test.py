#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`fairlead-bench packet --peer`: another program beside ours. packet_test.py FAIRLEAD-BENCH PEER.o"""
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

BENCH, PEER = (sys.argv.pop(1), sys.argv.pop(1)) if len(sys.argv) > 2 else ("", "")


@unittest.skipIf(os.geteuid(), "BPF programs need root")
class PeerTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def measure(self, *options, table=None):
        if table is not None:
            (self.folder / "longer.json").write_text(table if isinstance(table, str) else json.dumps(table))
        return subprocess.run([BENCH, "packet", "--rounds", "1", "--repeat", "1000", "--flows", "1024", "--buckets", "1024",
                               "--no-memory", "--json", self.folder / "figures", "--peer", PEER, *options],
                              capture_output=True, text=True, timeout=200)

    def test_measured(self):
        entries = [{"key": ["0x00"] * 4, "value": ["0x14", "0x00", "0x00", "0x00"]}]
        for table in (entries, {"max_entries": 1, "entries": entries}):
            done = self.measure("--peer-program", "balance", "--peer-maps", self.folder, table=table)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stdout, r"peer, many flows .* ours: -?[\d.]+ of it")
            names = [case["name"] for case in json.loads((self.folder / "figures").read_text())["cases"]]
            self.assertEqual(names[-3:], ["peer_hot", "peer_many", "peer_new"])
        for twin in ("entry, 1 flow", "entry, many flows", "entry, new flows", "host side, 1 flow", "host side, many flows",
                     "host side, new"):
            self.assertRegex(done.stdout, rf"{twin}, IPv6 .* -?[\d.]+ of IPv4")

    def test_only(self):
        entries = [{"key": ["0x00"] * 4, "value": ["0x14", "0x00", "0x00", "0x00"]}]
        peer = ("--peer-program", "balance", "--peer-maps", self.folder)
        done = self.measure("--only", "peer_hot,host_hot", *peer, table=entries)
        self.assertEqual(done.returncode, 0, done.stderr)
        figures = json.loads((self.folder / "figures").read_text())
        entry, host, other = figures["cases"]
        self.assertEqual([entry["name"], host["name"], other["name"]], ["entry_hot", "host_hot", "peer_hot"])
        self.assertIn("path_to_peer_hot", figures)
        self.assertNotIn("path_to_peer_new", figures)
        self.assertRegex(done.stdout, r"entry \+ host side, to the peer, 1 flow +-?\d")
        done = self.measure("--only", "host_hot,hots", *peer)
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, 'no case "hots"; the cases are: .* host_hot ')

    def test_servers(self):
        entries = [{"key": ["0x00"] * 4, "value": ["0x14", "0x00", "0x00", "0x00"]}]
        done = self.measure("--servers", "--buckets", "16384", "--peer-program", "balance", "--peer-maps", self.folder,
                            table=entries)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"(?s)fullnat, reply.*peer, 1 flow .* ours: -?[\d.]+ of it")

    def test_versus(self):
        """Behind a filter that multiplies its times, the same build is the slower one."""
        slower = self.folder / "slower"
        slower.write_text(f'#!/bin/sh\n"{BENCH}" "$@" | while read -r a b; do\n'
                          'case $a in [0-9]*) echo "$a $b" | awk \'{ print 1000 * $1, $2 }\' ;; *) echo "$a $b" ;; esac; done\n')
        slower.chmod(0o755)
        options = ["--starts", "3", "--rounds", "1", "--repeat", "1000", "--flows", "1024", "--buckets", "1024", "--only"]
        done = subprocess.run([BENCH, "versus", BENCH, slower, *options, "host_hot", "--json", self.folder / "rows"],
                              capture_output=True, text=True, timeout=200)
        self.assertRegex(done.stdout, r"host_hot +-?[\d.]+ +[\d.]+ +[\d.]+  [\d.]+\.\.[\d.]+", done.stderr)
        self.assertGreater(json.loads((self.folder / "rows").read_text())["host_hot"]["ratio"], 1)
        done = subprocess.run([BENCH, "versus", BENCH, BENCH, *options, "hots"], capture_output=True, text=True, timeout=200)
        self.assertEqual(done.returncode, 2)
        self.assertIn('no case "hots"', done.stderr)

    def test_refused(self):
        balance = ("--peer-program", "balance")
        maps = ("--peer-maps", self.folder)
        for options, table, said in (
                ((), None, "it does not take TCP for 192.0.2.1:8000"),  # the first program
                (balance, None, "it does not take TCP"),
                (("--peer-program", "other"), None, "no XDP program named other"),
                (("--peer", self.folder / "nothing.o"), None, "nothing.o: no BPF object"),
                ((*balance, *maps), "[", "longer.json: line 1"),
                ((*balance, *maps), [{"key": ["0x00"], "value": []}], "not a key of 4 and a value of 4 bytes"),
                ((*balance, *maps), [{"key": ["0x01", "0", "0", "0"], "value": ["0"] * 4}], "longer.json: entry 0:")):
            with self.subTest(said):
                done = self.measure(*options, table=table)
                self.assertIn(said, done.stderr)
                self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    unittest.main()
