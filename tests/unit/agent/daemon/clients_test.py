#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Clients that are slow, go away, or come all at once: clients_test.py FAIRLEADD

For exec.c, attach.c, transfer.c, upload.c, body_pipe.c, tasks.c, logs.c and session_logs.c.
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import socket
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import PATIENCE_S, BoxTest, Connection, Node, Wire, eventually, image, main  # noqa: E402

MUCH = 32 << 20  # more than all buffers on the way
TRANSFERS_MAX = 64


def open_files(node, word):
    """How many of a daemon's descriptors have this in their name."""
    count = 0
    for path in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            count += word in os.readlink(path)
    return count


class Clients(BoxTest):
    def begin(self, method, target, body=None, **headers):
        connection = Connection(self.node.path)
        self.addCleanup(connection.close)
        connection.request(method, target, body, headers)
        return connection


class ContainersTest(Clients):
    def echoes(self, wire):
        """To cat: who does not read is soon not listened to either, and loses nothing by it."""
        self.addCleanup(wire.close)
        text, sent = os.urandom(MUCH // 2).hex().encode(), 0
        wire.socket.settimeout(0.3)
        with self.assertRaises(TimeoutError):
            while sent < MUCH:
                sent += wire.socket.send(text[sent:sent + 65536])
        wire.socket.settimeout(PATIENCE_S)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = pool.submit(wire.rest)
            wire.socket.sendall(b"the end")
            wire.socket.shutdown(socket.SHUT_WR)
        self.assertTrue(said.result() == (f"{text[:sent].decode()}the end", ""), f"{len(said.result()[0])} bytes for {sent}")

    def test_slow_reader_of_a_command(self):
        self.once("host", "sleep", "1000")
        made = self.node.post("/containers/host/exec", {"AttachStdin": True, "AttachStdout": True, "Cmd": ["cat"]})
        self.echoes(Wire(self.node, f"/exec/{made['Id']}/start"))

    def test_slow_reader_of_a_container(self):
        self.once("cat", "cat", OpenStdin=True, StdinOnce=True, start=False)
        wire = Wire(self.node, "/containers/cat/attach?stream=1&stdin=1&stdout=1")
        self.node.post("/containers/cat/start")
        self.echoes(wire)

    def test_senders_that_go_away_leave_nothing(self):
        self.once("host", "sleep", "1000")
        tar, before = image.layer([image.entry("half", bytes(100_000))]), open_files(self.node, "pipe:")
        requests = (("PUT", "/containers/host/archive?path=/tmp"), ("POST", "/images/load"),
                    ("POST", "/images/create?fromSrc=-&repo=half"))
        for (method, target), sent in itertools.product(requests, (0, 50_000)):
            with self.subTest(target, sent=sent):
                sender = self.begin(method, target, tar[:sent], **{"Content-Length": len(tar)})
                eventually(lambda: open_files(self.node, "pipe:") > before, "it is being read")
                sender.close()
                eventually(lambda: open_files(self.node, "pipe:") <= before, "it is given up")
        self.assertEqual([found["RepoTags"] for found in self.node.get("/images/json")], [["web:1"]])

    def test_so_many_copy_at_once(self):
        self.once("host", "sleep", "1000")
        target, readers = "/containers/host/archive?path=/bin", []
        for _ in range(TRANSFERS_MAX + 1):
            connection = self.begin("GET", target)
            readers += [connection, connection.getresponse()]
        self.assertEqual([answer.status for answer in readers[1::2]], [200] * TRANSFERS_MAX + [503])
        for reader in readers:
            reader.close()
        eventually(lambda: self.node.ask("GET", target)[0] == 200, "there is room again")


class SwarmTest(Clients):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.init()
        cls.worker = Node(cls.program, "worker")
        cls.worker.load()
        cls.worker.join(cls.node)

    def test_long_lists_for_several(self):
        self.node.serve("many", 1000, "nowhere")
        self.addCleanup(self.node.ask, "DELETE", "/services/many")
        target = '/tasks?filters={"service":["many"]}'
        eventually(lambda: len(self.node.get(target)) == 1000, "its tasks are made")
        askers = [self.begin("GET", target) for _ in range(5)]
        askers.pop(2).close()
        for asker in askers:
            self.assertEqual(sorted(task["Slot"] for task in json.load(asker.getresponse())), list(range(1, 1001)))

    def test_logs_of_a_task_without_a_node(self):
        self.node.serve("waits", 1, "nowhere")
        eventually(lambda: b"has not been scheduled" in (self.node.get("/services/waits/logs?stdout=1") or b""), "it says so")

    def test_followers_of_logs(self):
        """One goes away, and the task's node hears of it; then the node does, and the other hears of that."""
        self.node.serve("web", 1, "worker", "sh", "-c", "echo said; exec sleep 1000")
        eventually(lambda: b"said" in (self.node.get("/services/web/logs?stdout=1") or b""), "its task speaks")
        [task] = self.node.get('/tasks?filters={"service":["web"]}')
        followers = [self.begin("GET", f"/tasks/{task['ID']}/logs?stdout=1&follow=1") for _ in range(2)]
        answers = [follower.getresponse() for follower in followers]
        self.assertEqual([answer.readline()[8:] for answer in answers], [b"said\n"] * 2)
        answers[0].close()
        followers[0].close()
        eventually(lambda: open_files(self.worker, "json.log") == 1, "the node reads for one")
        self.worker.process.kill()
        self.assertIn(f"node {task['NodeID']} disconnected unexpectedly", answers[1].read().decode(errors="replace"))


class ShortSwarmsTest(Clients):
    def test_logs_while_a_session_begins_and_a_swarm_ends(self):
        """Once in ten rounds a request comes in the very turn in which the node's session begins."""
        for _ in range(25):
            self.node.init()
            self.node.serve("web", 1, self.node.name, "sh", "-c", "echo said; exec sleep 1000")
            end = time.monotonic() + PATIENCE_S
            while b"said" not in (self.node.get("/services/web/logs?stdout=1") or b""):
                self.assertLess(time.monotonic(), end)
            follower = self.begin("GET", "/services/web/logs?stdout=1&follow=1").getresponse()
            self.assertIn(b"said", follower.readline())
            self.node.post("/swarm/leave?force=1")
            self.assertIn(b"incomplete log stream", follower.read())


if __name__ == "__main__":
    main()
