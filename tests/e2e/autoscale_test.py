#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""A service follows its load, as docker's client sets it up. Only down-after is shorter than its default; FL_LONG takes that too."""
import json
import math
import os
import threading
import time
import unittest

from failover import METRICS
from proxies_test import FRONTEND, haproxy_image
from support import start_lab, wait_for
from swarm_support import load_images
from lab.meshes import SERVICE, SETTLE_S, Cluster, found_cluster

DOWN_AFTER = [] if os.environ.get("FL_LONG") else ["--label=fairlead.scale.down-after=5s"]
FOLLOW_S = 120 if DOWN_AFTER else 500
RATE_MAX = 10000  # requests a second
STACK = """version: "3.8"
services:
  web:
    image: nginx:latest
    deploy:
      replicas: 1
      labels: {fairlead.scale: %s, fairlead.scale.target: cpu=1}
"""


class Scaled:
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2)
        cls.manager = cls.lab.host(1)
        cls.manager.engine.arguments = ("--metrics-addr", METRICS)
        found_cluster(cls.lab, managers=1)
        cls.cluster, cls.docker = Cluster(cls.lab), cls.manager.docker

    def replicas(self, name=SERVICE):
        return self.manager.engine.get(f"/services/{name}")["Spec"]["Mode"]["Replicated"]["Replicas"]

    def wait_replicas(self, *wanted, name=SERVICE, meanwhile=lambda: None):
        def followed():
            meanwhile()
            running = sum(f"/{name}." in each["Names"][0] for host in self.lab.hosts for each in host.engine.get("/containers/json"))
            return self.replicas(name) == running and running in wanted
        wait_for(followed, FOLLOW_S, f"{name} has {wanted} replicas", every=0.2)


class ConnectionsTest(Scaled, unittest.TestCase):
    def test_load_goes_to_five_times_and_back(self):
        self.cluster.create(2, "--label=fairlead.scale=2-20", "--label=fairlead.scale.target=connections=20", "--label=fairlead.stop-delay=8s",
                            "--label=fairlead.lb.slow-start=3s", *DOWN_AFTER)
        with self.cluster.connections() as connections:
            def hold(count):
                """Each connection lasts for five calls, which is well within the stop delay."""
                connections.close(connections.all()[:max(0, len(connections.all()) - count * 4 // 5)])
                connections.open(self.cluster.addresses, count // 5)
            self.wait_replicas(9, 10, meanwhile=lambda: hold(195))
            self.wait_replicas(2, meanwhile=lambda: hold(35))
            verdict = connections.verdict()
            self.assertEqual((verdict.broken, verdict.unopened, verdict.ended), ([], [], []))
        events = [json.loads(line)["Actor"]["Attributes"] for line in
                  self.docker("events", "--since", "1h", "--until", f"{time.time():.3f}", "-f", "type=service", "--format", "{{json .}}").splitlines()]
        changes = [event for event in events if "replicas.new" in event]
        for event in changes:
            self.assertRegex(event["replicas.reason"], rf"^{event['replicas.old']} to {event['replicas.new']}, \d+ connections for a target of 20$")
        for text in self.manager.fairlead("services"), self.manager.curl(f"http://{METRICS}/metrics"):
            self.assertIn(changes[-1]["replicas.reason"], text)


class LabelsTest(Scaled, unittest.TestCase):
    def test_deployments_keep_the_number(self):
        load_images(self.lab)
        self.addCleanup(self.docker, "stack", "rm", "app")
        for bounds, wanted in ("2-3", 2), ("3-4", 3), ("1-4", 3):
            self.docker("stack", "deploy", "--resolve-image=never", "-c", "-", "app", input=STACK % bounds)
            self.assertEqual(self.replicas("app_web"), wanted)
        self.assertIn("scales by itself", self.docker("service", "scale", "-d", "app_web=1"))
        self.docker("service", "update", "-d", "--label-add", "fairlead.scale=1-2", "app_web")
        self.docker("service", "rollback", "-d", "app_web")
        self.assertEqual(self.replicas("app_web"), 2)
        self.docker("service", "update", "-d", "--label-add", "fairlead.scale=1-1", "--update-failure-action=rollback", "--entrypoint=/absent", "app_web")
        wait_for(lambda: "1-4" in self.docker("service", "inspect", "-f", "{{.Spec.Labels}}", "app_web"), SETTLE_S, "the update is rolled back")
        self.assertEqual(self.replicas("app_web"), 1)

    def test_label_that_cannot_work_is_refused(self):
        for words, cure in (
                ("=0-3 .target=cpu=1", "from 1 to"), ("=3-2 .target=cpu=1", "such as 2-20"), ("=3 .target=cpu=1", "such as 2-20"),
                ("=1-3", "target is missing"), (".target=cpu=1", "add bounds"), ("=1-3 .target=cpu=70%", "cpu=CORES"), ("=1-3 .target=cpu=0", "cpu=CORES"),
                ("=1-3 .target=memory=1", "rate=N"), ("=1-3 .taget=cpu=1", "the labels"), ("=1-3 .target=cpu=1 .down-after=5", "such as 5m"),
                ("=1-3 .target=connections=9", "publish one"), ("=1-3 .target=rate=9", "use cpu"), ("=1-3 .target=cpu=1 --mode=global", "replicated"),
                ("=1-3 .target=cpu=1 --limit-cpu=1", "below that"), ("--container-label=fairlead.scale=1-3", "deploy.labels"),
                ("=1-3 .target=connections=9 -p80:80 -lfairlead.lb.max-connections=9", "below that")):
            with self.subTest(words=words):
                flags = [word if word[0] == "-" else f"--label=fairlead.scale{word}" for word in words.split()]
                self.assertIn(cure, self.docker("service", "create", "-d", "--no-resolve-image", *flags, "lineserver", check=False))

    def create_working(self, name, health_command):
        """Without a client, its task uses many times its target of CPU time."""
        self.docker("service", "create", "-d", f"--name={name}", "--label=fairlead.scale=1-2", "--label=fairlead.scale.target=cpu=0.001",
                    f"--health-cmd={health_command}", "--health-interval=1s", "--health-start-period=1h", "--stop-signal=KILL",
                    "nginx:latest", "sh", "-c", "while sleep 0.05; do ls /proc > /dev/null; done")
        self.addCleanup(self.docker, "service", "rm", name)

    def test_only_work_for_clients_counts(self):
        """Both parts wait for the same surveys."""
        load_images(self.lab)
        self.create_working("starting", "false")
        self.create_working("healthy", "true")
        self.cluster.create(2)
        self.addCleanup(self.cluster.remove)
        with self.subTest("the idle task goes"), self.cluster.connections() as connections:
            busy = max(self.manager.engine.tasks(SERVICE), key=lambda task: task["Slot"])  # the one that `service scale` would stop
            container = busy["Status"]["ContainerStatus"]["ContainerID"]
            opened = connections.open(self.cluster.addresses, 30, kinds=("idle",))
            connections.close([each for each in opened if not container.startswith(each.task[0])])
            self.docker("service", "update", "-d", "--label-add=fairlead.scale=1-2", "--label-add=fairlead.scale.target=connections=1000",
                        "--label-add=fairlead.scale.down-after=0s", SERVICE)
            self.wait_replicas(1)
            verdict = connections.verdict()
            self.assertEqual((len(verdict.broken), len(verdict.ended)), (0, 0))
        with self.subTest("start-up work is no load"):
            self.wait_replicas(2, name="healthy")
            self.assertEqual(self.replicas("starting"), 1)

    def test_rate_at_a_virtual_ip(self):
        self.docker("network", "create", "-d", "overlay", "inner")
        self.cluster.create(1, "--network=inner", "--constraint=node.role==manager", "--label=fairlead.scale=1-2", "--label=fairlead.scale.target=rate=2")
        self.addCleanup(self.cluster.remove)
        vip = self.manager.engine.get(f"/services/{SERVICE}")["Endpoint"]["VirtualIPs"][-1]["Addr"].split("/")[0]
        caller = f"/run/fairlead/netns/{self.manager.engine.tasks(SERVICE)[0]['ID']}"
        self.wait_replicas(2, meanwhile=lambda: self.manager.run(["curl", "-sf", f"http://{vip}/[1-10]"], net=caller))


class CpuTest(Scaled, unittest.TestCase):
    """HAProxy keeps a pool of connections to the tasks, so only their CPU time shows the load."""

    def request(self):
        while not self.over.is_set():
            began = time.monotonic()
            self.errors.update(self.lab.client.flows(f"{self.manager.ip}:8000", self.rate, parallel=4, wait_ms=20000).errors)
            self.over.wait(began + 1 - time.monotonic())

    def cpu_ns(self):
        """Of each running task."""
        used = {}
        for host in self.lab.hosts:
            for each in host.engine.get("/containers/json"):
                if "/web." not in each["Names"][0]:
                    continue
                status, stats = host.engine.ask("GET", f"/containers/{each['Id']}/stats?stream=0&one-shot=1")
                if status == 200:  # else it has just been removed
                    used[each["Id"]] = stats["cpu_stats"]["cpu_usage"]["total_usage"]
        return used

    def cores(self, seconds):
        began, before = time.monotonic(), self.cpu_ns()
        time.sleep(seconds)
        ended, after = time.monotonic(), self.cpu_ns()
        return sum(max(used - before.get(name, used), 0) for name, used in after.items()) / 1e9 / (ended - began)

    def hold(self, cores):
        """A request costs up to six times more CPU time on a busy machine, so the rate follows what the tasks use."""
        factor = cores / max(self.cores(3), cores / 2)
        self.rate = min(math.ceil(self.rate * factor), RATE_MAX)

    def test_load_goes_to_five_times_and_back(self):
        load_images(self.lab)
        self.docker("load", "-i", haproxy_image(self.lab.dir / "haproxy.tar", FRONTEND.replace("option httpclose", "http-reuse always")))
        self.docker("network", "create", "-d", "overlay", "app")
        self.docker("service", "create", "--name=web", "--network=app", "-p8001:80", "nginx:latest")
        self.docker("service", "create", "--name=proxy", "--network=app", "-p8000:80", "--constraint=node.role==manager", "haproxy:1")
        self.rate, self.errors, self.over = 300, {}, threading.Event()
        client = threading.Thread(target=self.request)
        client.start()
        self.addCleanup(client.join)
        self.addCleanup(self.over.set)
        usual = self.cores(10)
        self.docker("service", "update", "-d", "--label-add=fairlead.scale=2-8", f"--label-add=fairlead.scale.target=cpu={1.2 * usual:.4f}",
                    *(word.replace("label", "label-add") for word in DOWN_AFTER), "web")
        self.wait_replicas(*range(4, 9), name="web", meanwhile=lambda: self.hold(5 * usual))
        self.wait_replicas(2, name="web", meanwhile=lambda: self.hold(usual))
        self.assertEqual(self.errors, {})


if __name__ == "__main__":
    unittest.main()
