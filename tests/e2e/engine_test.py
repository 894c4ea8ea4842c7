# SPDX-License-Identifier: BSD-2-Clause
"""
Volumes of one node, and the node itself, by docker's command line client (engine.py).
"""
import json
import pathlib
import subprocess
import sys
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from engine import Engine  # noqa: E402
from lab import wait_for  # noqa: E402


class Node(Engine):
    def test_volumes(self):
        self.assertEqual(self.docker("volume", "create", "--label", "l=1", "india"), "india")
        [found] = json.loads(self.docker("volume", "inspect", "india"))
        self.assertEqual((found["Driver"], found["Labels"], found["Scope"]), ("local", {"l": "1"}, "local"))
        self.assertTrue(found["Mountpoint"].endswith("/volumes/india/_data"))
        self.assertEqual(self.docker("volume", "ls", "-q", "--filter", "label=l"), "india")
        self.assertEqual(self.docker("volume", "ls", "-q", "--filter", "name=^in.*a$"), "india")
        self.assertEqual(self.docker("volume", "ls", "-q", "--filter", "name=^dia"), "")
        self.assertEqual(len(self.docker("volume", "create")), 64)
        container = self.run_it("sleep", "100", mounts=[{"type": "volume", "source": "india", "target": "/v"}])
        self.assertIn(f"remove india: volume is in use - [{container}]", self.refused("volume", "rm", "india"))
        self.assertEqual(len(self.docker("volume", "ls", "-q", "--filter", "dangling=true").split()), 1)
        self.assertNotIn("india", self.docker("volume", "prune", "-f"))
        self.docker("rm", "-f", container)
        self.assertEqual(self.docker("volume", "rm", "india"), "india")
        self.assertRegex(self.refused("volume", "rm", "india"), "get india: no such volume|No such volume: india")  # by the client's age
        self.assertIn("includes invalid characters", self.refused("volume", "create", "a b"))
        self.assertIn("volume name is too short", self.refused("volume", "create", "a"))
        self.assertIn('plugin "odd" not found', self.refused("volume", "create", "-d", "odd", "x"))

    def test_volume_that_is_mounted(self):
        """Words are dockerd's."""
        def create(*options):
            return "volume", "create", *(word for option in options for word in ("-o", option)), "small"
        self.docker(*create("type=tmpfs", "device=tmpfs", "o=size=1m,uid=7,nosuid"))
        self.assertEqual(json.loads(self.docker("volume", "inspect", "small"))[0]["Options"],
                         {"type": "tmpfs", "device": "tmpfs", "o": "size=1m,uid=7,nosuid"})
        self.docker("volume", "create", "empty")
        container = self.run_it("sh", "-c", "stat -c %u /v; df -k /v | tail -1; cat /data/seed; sleep 100",
                                mounts=[{"type": "volume", "source": "small", "target": "/v"},
                                        {"type": "volume", "source": "empty", "target": "/data"}])
        wait_for(lambda: "image" in self.docker("logs", container), 10, "what it says")
        uid, size, seed = self.docker("logs", container).splitlines()
        self.assertEqual((uid, size.split()[:2], seed), ("7", ["tmpfs", "1024"], "from the image"))
        self.docker("rm", "-f", container)
        self.docker("volume", "rm", "small", "empty")
        self.assertNotIn("/volumes/small", self.host.output("cat /proc/self/mounts"))
        for options, says in ((["type=nfs"], 'create small: missing required option: "device"'),
                              (["odd=1"], 'create small: invalid option: "odd"')):
            self.assertIn(says, self.refused(*create(*options)))
        self.assertEqual(self.api("POST", "/volumes/create", {"Name": 5})[0], 400)
        self.docker(*create("type=none", "device=/nosuch", "o=bind"))
        status, said = self.api("POST", "/test/run", {"id": "f" * 64, "name": "x", "image": "web:1", "mounts": [
            {"type": "volume", "source": "small", "target": "/v"}]})
        self.assertEqual(status, 500)
        self.assertIn("failed to mount local volume: mount /nosuch:", said["message"])
        self.docker("volume", "rm", "small")

    def test_info(self):
        self.run_it("sleep", "100")
        done = self.host.run(self.command("info"))
        for line in (" Containers: 1", "  Running: 1", " Images: 1", " Name: node", " Swarm: inactive"):
            self.assertIn(line, done.stdout.splitlines())
        self.assertEqual(done.stderr, "")

    def test_system(self):
        self.docker("volume", "create", "some")
        self.addCleanup(self.docker, "volume", "rm", "some")
        self.run_it("sleep", "100", mounts=[{"type": "volume", "source": "some", "target": "/v"}])
        shown = {line["Type"]: line for line in self.lines("system", "df")}
        self.assertEqual((shown["Images"]["TotalCount"], shown["Images"]["Active"]), ("1", "1"))
        self.assertEqual((shown["Containers"]["TotalCount"], shown["Local Volumes"]["Active"]), ("1", "1"))
        self.assertIn("some", self.docker("system", "df", "-v"))

    def test_server_ends_while_clients_wait(self):
        """All of them are let go, containers run on, and the next server finds them."""
        silent = self.host.black_hole()
        container = self.run_it("sleep", "100", labels=["a=b"])
        clients = [self.host.popen(self.command(*words), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
                   for words in (("logs", "-f", container), ("wait", container), ("stop", "-t", "50", container),
                                 ("exec", container, "sleep", "100"),
                                 ("exec", "-i", container, "cat"), ("pull", f"{silent}:5000/x:1"), ("load",))]
        time.sleep(0.5)
        self.stop_server()
        for client in clients:
            client.communicate(timeout=10)
        self.start_server()
        self.assertEqual(self.docker("ps", "-q", "--no-trunc", "--filter", "label=a=b"), container)


if __name__ == "__main__":
    unittest.main()
