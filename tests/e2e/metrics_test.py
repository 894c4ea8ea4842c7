#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What Prometheus reads of a node: the page itself, on a node of a mesh file and on those of a cluster.

       client1
          |
    ------+------+--------------+---
                 |              |
               host1          host2
               web1           web2                 8000/tcp -> 80
"""
import os
import re
import subprocess
import time
import unittest

from support import WEB, Http, start_lab
from swarm_support import Swarm, wait_for

PORT = 9323
SERIES = re.compile(r'(\w+)(?:\{(.*)\})? (\S+)')
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


class Page:
    """One scrape: {(name, label value, ...): number}, in the order in which the labels come."""

    def __init__(self, host, port=PORT):
        self.text = host.run(["curl", "-sS", "--fail", "--max-time", "10", f"http://127.0.0.1:{port}/metrics"]).stdout
        self.values = {}
        for line in self.text.splitlines():
            if not line.startswith("#"):
                name, labels, value = SERIES.fullmatch(line).groups()
                key = (name, *(text for _, text in LABEL.findall(labels or "")))
                assert key not in self.values, f"twice: {line}"
                self.values[key] = float(value)

    def __getitem__(self, key):
        return self.values[key if isinstance(key, tuple) else (key,)]

    def sum(self, name, *labels):
        return sum(value for key, value in self.values.items() if key[0] == name and set(labels) <= set(key[1:]))

    def check(self):
        """As promtool has it; its words, or none."""
        return subprocess.run(["promtool", "check", "metrics"], input=self.text, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


class MeshFileTest(unittest.TestCase):
    """A node without a cluster says what its data plane counts."""

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2)
        cls.web1, cls.web2 = cls.lab.host(1).task("web1"), cls.lab.host(2).task("web2")
        cls.mesh = cls.lab.mesh([cls.lab.service("web", WEB, 80, [cls.web1, cls.web2])])
        cls.lab.start_daemons(cls.mesh, ["--metrics-addr", f"127.0.0.1:{PORT}"])

    def page(self, number):
        time.sleep(0.25)  # a page answers all who ask within 200 ms
        return Page(self.lab.host(number))

    def test_connections_are_counted_where_they_go(self):
        before, count = [self.page(1), self.page(2)], 60
        found = self.lab.client.flows(f"{self.lab.host(1).ip}:{WEB}", count)
        self.assertEqual(found.errors, {})
        after = [self.page(1), self.page(2)]
        for number, (name, task) in enumerate((("web1", self.web1), ("web2", self.web2))):
            led = after[0].sum("fairlead_backend_connections_total", task.address) - before[0].sum(
                "fairlead_backend_connections_total", task.address)
            came = after[number].sum("fairlead_task_connections_total", "web") - before[number].sum(
                "fairlead_task_connections_total", "web")
            self.assertEqual((led, came), (found.answers[name], found.answers[name]))
        self.assertEqual(after[0]["fairlead_service_backends", "web"], 2)
        self.assertEqual(after[0]["fairlead_tunnel_ready", "host2"], 1)
        self.assertGreater(after[0]["fairlead_packets_total", "entry_remote"],
                           before[0]["fairlead_packets_total", "entry_remote"])

    def test_open_connections(self):
        clients = [Http(self.lab.client, self.lab.host(1).ip) for _ in range(12)]
        for client in clients:
            client.whoami()

        def count():
            return sum(self.page(n).sum("fairlead_task_open_connections", "web") for n in (1, 2))
        wait_for(lambda: count() == 12, 12, "they are counted")
        for client in clients:
            client.close()
        wait_for(lambda: count() == 0, 12, "they are gone")

    def test_page_is_well_formed(self):
        self.assertEqual(self.page(1).check(), "")

    def test_other_paths_and_wrong_addresses(self):
        host = self.lab.host(1)
        code = host.run(["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", f"http://127.0.0.1:{PORT}/"]).stdout
        self.assertEqual(code, "404")
        for address in ("9323", "127.0.0.1:", "127.0.0.1:http", "nowhere.example:9323", "::1:9323"):
            with self.subTest(address=address):
                said = host.run([self.program, "--static", host.daemon.mesh_path, "--check", "--metrics-addr", address],
                                check=False)
                self.assertEqual(said.returncode, 2)
                self.assertIn("127.0.0.1:9323", said.stderr)

    @property
    def program(self):
        return self.lab.host(1).daemon.process.args[0]


class ScaleTest(unittest.TestCase):
    """100 services of 100 tasks each. With FL_LONG, which needs a quiet machine, a page may take 50 ms of CPU time."""
    SERVICES, TASKS = 100, 100

    def test_page_of_10000_backends(self):
        lab = start_lab(type(self), hosts=2)
        host = lab.host(1)
        services = [lab.service(f"web{s}", WEB + s, 80, [
            {"node": "host2", "address": f"10.{s + 110}.0.{t + 2}", "gateway": f"10.{s + 110}.0.1",
             "interface": f"t{s}-{t}"}
            for t in range(self.TASKS)]) for s in range(self.SERVICES)]
        host.start_daemon(lab.mesh(services), ["--metrics-addr", f"127.0.0.1:{PORT}"], timeout=60)

        def cpu_ms():
            said = host.output("cat /proc/$(pidof fairleadd)/task/*/schedstat")
            return sum(int(line.split()[0]) for line in said.splitlines()) / 1e6
        times = []
        for _ in range(8):
            time.sleep(0.25)
            before = cpu_ms()
            page = Page(host)
            times.append(cpu_ms() - before)
        self.assertEqual(len([key for key in page.values if key[0] == "fairlead_backend_packets_total"]),
                         self.SERVICES * self.TASKS)
        print(f"{len(page.text)} bytes, ms of CPU time: {sorted(round(ms) for ms in times)}")
        if "FL_LONG" in os.environ:
            self.assertLess(min(times), 50)


class ClusterTest(Swarm):
    """What managers, workers and engines say."""
    hosts = 2

    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.engine.arguments = ("--metrics-addr", f"127.0.0.1:{PORT}")

    def page(self, number=1):
        time.sleep(0.25)
        return Page(self.lab.host(number))

    def test_services_and_tasks(self):
        before = self.page()
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        self.running("web", 3)
        wait_for(lambda: len(self.manager.backends("web")) == 3, 30, "the node knows all")
        page, worker = self.page(), self.page(2)
        self.assertEqual((page.check(), worker.check()), ("", ""))
        self.assertEqual((page["fairlead_service_tasks_running", "web"], page["fairlead_service_tasks_wanted", "web"]),
                         (3, 3))
        self.assertEqual(page["swarm_manager_tasks_total", "running"], 3)
        self.assertEqual((page["swarm_manager_nodes", "ready"], page["swarm_manager_services_total"]), (2, 1))
        self.assertEqual((page["swarm_manager_leader"], page["fairlead_raft_leader_known"]), (1, 1))
        for name in ("swarm_dispatcher_scheduling_delay_seconds_count", "fairlead_task_placement_seconds_count"):
            self.assertEqual(page[name] - before[name], 3, name)
        self.assertGreater(page["swarm_raft_transaction_latency_seconds_count"],
                           before["swarm_raft_transaction_latency_seconds_count"])
        self.assertEqual((page["swarm_node_manager"], worker["swarm_node_manager"]), (1, 0))
        self.assertEqual(sum(p["engine_daemon_container_states_containers", "running"] for p in (page, worker)), 3)
        self.assertNotIn(("swarm_manager_leader",), worker.values)
        self.assertEqual(page.sum("fairlead_service_backends", "web"), 3)
        self.assertEqual({key[3:] for p in (page, worker) for key in p.values if key[:2] == ("fairlead_task_info", "web")},
                         {(f"web.{task['Slot']}", task["ID"]) for task in self.running("web", 3)})

    def test_failures_and_restarts(self):
        self.docker("service", "create", "--detach", "--name=short", "--restart-delay=100ms", "nginx", "false")

        def counted():
            page = self.page()
            return page["fairlead_service_task_restarts_total", "short"] >= 2 and page
        page = wait_for(counted, 20, "restarts are counted")
        self.assertGreaterEqual(page["fairlead_service_task_failures_total", "short"], 2)

    def test_questions_for_names(self):
        self.docker("network", "create", "--driver=overlay", "back")
        self.addCleanup(self.docker, "network", "rm", "back")
        self.docker("service", "create", "--name=web", "--network=back", "--constraint=node.hostname==host2", "nginx")
        container = self.running("web", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
        outcomes = ("kernel", "kernel_no_data", "failed")
        before = [self.page(2)["fairlead_dns_questions_total", outcome] for outcome in outcomes]
        for name in ("web", "nowhere.example"):
            self.lab.host(2).docker("exec", container, "busybox", "nslookup", name, check=False)
        after = [self.page(2)["fairlead_dns_questions_total", outcome] for outcome in outcomes]
        for outcome, was, now in zip(outcomes, before, after, strict=True):
            self.assertGreater(now, was, outcome)

    def test_every_way_in_has_its_service(self):
        host = self.lab.host(2)
        self.docker("network", "create", "--driver=overlay", "inner")
        self.addCleanup(self.docker, "network", "rm", "inner")
        here = ("--detach", "--network=inner", "--constraint=node.hostname==host2")
        self.docker("service", "create", "--name=api", *here, "nginx")
        self.docker("service", "create", "--name=proxy", "--publish=mode=host,published=8002,target=80", *here, "nginx")
        host.docker("run", "--detach", "--name=alone", "-p", "8003:80", "nginx")
        self.addCleanup(host.docker, "rm", "--force", "alone")
        self.running("api", 1)
        proxy = self.running("proxy", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
        wait_for(lambda: self.page(2).values.get(("fairlead_service_backends", "api")) == 1, 30, "host2 knows the service")
        fetch = "busybox wget -qO /dev/null http://api/whoami"
        wait_for(lambda: "got" in host.docker("exec", proxy, "busybox", "sh", "-c", f"{fetch} && echo got; true"), 30, "api answers")
        before = self.page(2).sum("fairlead_vip_connections_total", "api", "inner")
        host.docker("exec", proxy, "busybox", "sh", "-c",  # two connections and a UDP flow
                    f"{fetch}; {fetch}; busybox nslookup -timeout=1 -retry=1 -type=a x. api; true")
        for name, port in (("proxy", 8002), ("alone", 8003)):
            wait_for(lambda: not self.lab.client.flows(f"{host.ip}:{port}", 1).errors, 30, f"{name} listens")
            self.assertEqual(len(host.backends(name)), 1)
        page = self.page(2)
        self.assertEqual(page.sum("fairlead_vip_connections_total", "api", "inner") - before, 3)
        for name in ("proxy", "alone"):
            self.assertEqual(page.sum("fairlead_task_handshakes_total", name, "answered"), 1, name)
            self.assertGreaterEqual(page.sum("fairlead_backend_connections_total", name), 1, name)
        self.assertNotRegex(page.text, r'service="(|\d+/tcp)"|backend="(..:){5}')
        self.assertEqual(page.check(), "")

    def test_refused_addresses(self):
        host = self.manager
        said = host.run([host.engine.process.args[0], "--validate", "--metrics-addr", "9323"], check=False)
        self.assertEqual(said.returncode, 2)
        self.assertIn("--metrics-addr 9323: it is to be an address", said.stderr)


if __name__ == "__main__":
    unittest.main()
