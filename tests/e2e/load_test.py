#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Much at once, of one manager. The lab fails where its event loop was held up (see CONTRIBUTING.md).

    host1 (manager, no client)

FL_LONG=1 takes a log of 1 GB and an image of 200,000 files, and prints how long others waited.
"""
import json
import os
import socket
import statistics
import sys
import threading
import time
import unittest

from support import inside
from swarm_support import Swarm, image, wait_for

SERVICES, TASKS, CLIENTS = 5, 1000, 20
BEGINNING_MAX = 1024  # control/orchestrator/roster.h
NOWHERE = "--constraint=node.labels.rack==none"


class LoadTest(Swarm):
    hosts, clients = 1, 0

    def create(self, name, replicas):
        self.docker("service", "create", "--detach", f"--name={name}", f"--replicas={replicas}", NOWHERE, "nginx")

    def test_many_ask_for_all_tasks(self):
        for number in range(SERVICES):
            self.create(f"s{number}", TASKS)
        wait_for(lambda: len(self.manager.engine.get("/tasks")) == SERVICES * TASKS, 60, "all tasks are made")
        counts = []
        clients = [threading.Thread(target=lambda: counts.append(len(self.manager.engine.get("/tasks"))))
                   for _ in range(CLIENTS)]
        for client in clients:
            client.start()
        for client in clients:
            client.join()
        self.assertEqual(counts, CLIENTS * [SERVICES * TASKS])

    def test_more_replicas_than_there_is_room_for(self):
        refused = self.docker("service", "create", "--replicas=1000000000", "nginx", check=False)
        self.assertIn("1000000000 replicas are more than a swarm can hold: the most is 1048576", refused)
        self.create("many", 1000000)
        wait_for(lambda: len(self.manager.engine.get("/tasks")) == BEGINNING_MAX, 60, "tasks that wait for a node")
        self.create("other", 1)  # whose task is made after all that was to be made for the first
        wait_for(lambda: self.manager.engine.tasks("other", "pending"), 60, "the other service's task")
        self.assertEqual(len(self.manager.engine.tasks("many", "pending")), BEGINNING_MAX)


class LongWorkTest(Swarm):
    """What takes long, all at once on the leader of three, while others ask it."""
    hosts, managers, clients = 3, 3, 0
    log_bytes, files = (10**9, 200000) if "FL_LONG" in os.environ else (5 * 10**7, 10000)

    def write_log(self):
        """Lines of a year ago, in the log of a task on this node."""
        self.docker("service", "create", "--name=web", f"--constraint=node.hostname=={self.manager.name}", "nginx")
        task = self.running("web", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
        path = json.loads(self.docker("inspect", task))[0]["LogPath"]
        line = json.dumps({"log": "x" * 200 + "\n", "stream": "stdout", "time": "2025-01-01T00:00:00.000000000Z"}) + "\n"
        lines = self.lab.dir / "lines"
        with lines.open("w", encoding="ascii") as log:
            for _ in range(self.log_bytes // len(line) // 1000):
                log.write(line * 1000)
        self.manager.run(f"cat {lines} >> {path}")
        lines.unlink()
        return task

    def load_image(self):
        layer = image.layer([image.entry(f"files/{i // 1000}/{i}", "x") for i in range(self.files)])
        archive = self.lab.dir / "many.tar"
        image.save(archive, [(["many:latest"], image.config([layer]), [layer])])
        self.docker("load", "-i", archive, timeout=600)

    def hanging_registry(self, number):
        listener = inside(self.manager, lambda: socket.create_server((f"127.0.0.{number}", 5000)))
        self.addCleanup(listener.close)
        return f"127.0.0.{number}:5000/nginx"

    def test_others_are_answered(self):
        task, pulls = self.write_log(), [self.hanging_registry(number) for number in range(2, 7)]
        self.load_image()
        for name in pulls:  # they end with the daemon
            threading.Thread(target=self.docker, args=("pull", name), kwargs={"check": False}, daemon=True).start()
        work = [threading.Thread(target=self.docker, args=words, kwargs={"timeout": 600})
                for words in (("logs", "--since=1h", task), ("rmi", "many"))]
        before, waits = self.manager.engine.get("/nodes"), []
        for thread in work:
            thread.start()
        while any(thread.is_alive() for thread in work):
            begin = time.monotonic()
            nodes = self.manager.engine.get("/nodes")
            waits.append(time.monotonic() - begin)
            self.assertEqual(len(nodes), 3)
        leaders = [[node["ID"] for node in nodes if node["ManagerStatus"].get("Leader")]
                   for nodes in (before, self.manager.engine.get("/nodes"))]
        self.assertEqual(leaders[0], leaders[1])
        print(f"GET /nodes while a log of {self.log_bytes} bytes was searched, {self.files} files were removed and 5 registries hung: "
              f"median {statistics.median(waits) * 1000:.1f} ms, worst {max(waits) * 1000:.0f} ms of {len(waits)}", file=sys.stderr)


if __name__ == "__main__":
    unittest.main()
