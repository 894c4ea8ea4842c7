#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
HAProxy follows tasks.web with the configuration of docs/networking.md, and without retries.

    client ---> host1:8000 ---> proxy ---> tasks of web on host1 and host2, network "app"
"""
import collections
import concurrent.futures
import pathlib
import re
import sys
import threading
import unittest

import support  # noqa: F401
from swarm_support import Swarm, wait_for

from lab import debian

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/networking.md"
FRONTEND = """global
    nbthread 1
    maxconn 100
defaults
    mode http
    option httpclose
    retries 0
    timeout connect 10s
    timeout client 10s
    timeout server 10s
frontend in
    bind :80
    default_backend web
"""
# Answers 192.0.2.1 for any name.
NAME_SERVER = r"""import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
while True:
    query, client = server.recvfrom(512)
    server.sendto(query[:2] + bytes.fromhex("8180 0001 0001 0000 0000") + query[12:query.index(0, 12) + 5]
                  + bytes.fromhex("c00c 0001 0001 00000000 0004 c0000201"), client)
"""


def haproxy_image(path, frontend=FRONTEND):
    backend = re.search(r"## HAProxy.*?```\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1]
    layers = [debian.base(), debian.layer([*debian.files("/usr/sbin/haproxy"),
                                           debian.entry("haproxy.cfg", frontend + backend, mode=0o644)])]
    debian.save(path, [(["haproxy:1"], debian.config(layers, Cmd=["/usr/sbin/haproxy", "-W", "-db", "-f", "/haproxy.cfg"]), layers)])
    return path


class ProxyTest(Swarm):
    hosts = 2

    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.run("(echo nameserver 127.0.0.1; echo nameserver fe80::53%lo; echo search example.com) > /etc/resolv.conf")

    def request(self, count):
        """The host names of the tasks that answered, and the errors, each with its count."""
        flows = self.lab.client.flows(f"{self.manager.ip}:8000", count, parallel=2, timeout=60, wait_ms=20000)
        return collections.Counter({**flows.errors, **flows.answers})

    def check_outside_name(self, task):
        """web.example.com is the site's machine, although the node searches example.com and a service is called web."""
        server = self.manager.popen([sys.executable, "-c", NAME_SERVER])
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        wait_for(lambda: self.manager.output("ss -Hlun sport = :53"), 10, "the site's name server listens")
        self.assertEqual(self.manager.output("dig +short @127.0.0.11 web.example.com", net=f"/run/fairlead/netns/{task['ID']}"),
                         "192.0.2.1")

    def test_haproxy_loses_no_request_in_a_rolling_update(self):
        self.manager.docker("load", "-i", haproxy_image(self.lab.dir / "haproxy.tar"))
        self.docker("network", "create", "-d", "overlay", "app")
        # The published port makes a task count as running only when it listens, as a health check would.
        self.docker("service", "create", "-d", "--name", "web", "--network", "app", "--replicas", "2", "-p", "8001:80",
                    "--hostname", "old{{.Task.Slot}}", "--update-order", "start-first", "nginx:latest")
        self.running("web", 2)
        self.docker("service", "create", "-d", "--name", "proxy", "--network", "app", "-p", "8000:80",
                    "--constraint", "node.hostname==host1", "haproxy:1")
        proxy, = self.running("proxy", 1)
        self.check_outside_name(proxy)
        wait_for(lambda: set(self.request(10)) == {"old1", "old2"}, 30, "HAProxy uses both tasks")
        seen, done = collections.Counter(), threading.Event()

        def load():
            while not done.wait(0.05):
                seen.update(self.request(10))

        def old_tasks():
            return [task for task in self.manager.engine.get("/tasks")
                    if task["Spec"]["ContainerSpec"].get("Hostname", "").startswith("old") and task["Status"]["State"] == "running"]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            loading = pool.submit(load)
            try:
                self.docker("service", "update", "-d", "--hostname", "new{{.Task.Slot}}", "web")
                wait_for(lambda: not old_tasks() and seen["new1"] and seen["new2"], 60, "only new tasks run")
            finally:
                done.set()
            loading.result()
        seen.update(self.request(10))
        self.assertLessEqual(set(seen), {"old1", "old2", "new1", "new2"}, seen)


if __name__ == "__main__":
    unittest.main()
