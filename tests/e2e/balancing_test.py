#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A cluster's balancing options: addresses, node weights, direct server return, a canary and outlier ejection.

    client1      host1 (manager)             host2
                   web    8000, "net"          web
                   asker  "net"                next   the canary, "net"
"""
import concurrent.futures
import json
import threading
import types
import unittest

from support import WEB, reasons, services
from swarm_support import Swarm, wait_for

from lab import frail
from lab.flows import run_flows

FLOWS = 3000
TOLERANCE = 0.02
HASHED_TOLERANCE = 0.04  # 4.4 standard deviations of so many connections, at worst


class BalancingTest(Swarm):
    hosts = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.one, cls.two = cls.lab.hosts
        cls.lab.client.own("10.99.0.128/25")
        cls.docker("network", "create", "-d", "overlay", "net")
        cls.create("web", "--mode", "global", "--hostname", "web-{{.Node.Hostname}}", "-p", f"{WEB}:80")
        cls.create("asker", "--constraint", "node.hostname==host1")
        netns = f"/run/fairlead/netns/{cls.serving('asker')['ID']}"
        cls.asker = types.SimpleNamespace(lab=cls.lab, run=lambda *words, **more: cls.one.run(*words, net=netns, **more))
        cls.vip = cls.manager.engine.get("/services/web")["Endpoint"]["VirtualIPs"][-1]["Addr"].split("/")[0]
        cls.wait_weights([1, 1])
        cls.tasks = wait_for(lambda: len(ids := cls.task_ids("web")) == 2 and ids, 60, "web runs")

    def tearDown(self):
        self.assertEqual(self.task_ids("web"), self.tasks, "no option restarts a task")

    @classmethod
    def task_ids(cls, service):
        return sorted(task["ID"] for task in cls.manager.engine.tasks(service))

    @classmethod
    def create(cls, name, *flags, **options):
        return cls.docker("service", "create", "-d", "--name", name, "--network", "net", *flags, "nginx", **options)

    @classmethod
    def wait_weights(cls, weights):
        for host in cls.lab.hosts:
            wait_for(lambda host=host: sorted(b["weight"] for b in host.backends("web") if b["share"]) == weights, 60,
                     f"{host.name} has the weights {weights}")

    def update(self, *words):
        self.manager.fairlead("service", "update", "-d", *words)

    def ask(self, count):
        """The answers at the published port and at the virtual IP."""
        found = [run_flows(self.lab.client, f"{self.one.ip}:{WEB}", count, parallel=32, timeout=120, wait_ms=30000,
                           sources=("10.99.0.128", "10.99.0.227")),
                 run_flows(self.asker, f"{self.vip}:80", min(count, 400), parallel=32, timeout=120, wait_ms=30000)]
        self.assertEqual([flows.errors for flows in found], [{}, {}])
        return [flows.answers for flows in found]

    def assert_share(self, name, share):
        exact = share in (0, 1)
        for answers, tolerance in zip(self.ask(200 if exact else FLOWS), (HASHED_TOLERANCE, TOLERANCE)):
            self.assertAlmostEqual(answers.get(name, 0) / sum(answers.values()), share, delta=0 if exact else tolerance,
                                   msg=answers)

    def under_load(self, change):
        """Requests go on at the port and at the virtual IP while change() runs, and none may fail."""
        done = threading.Event()

        def load():
            while not done.is_set():
                self.ask(100)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            loading = pool.submit(load)
            try:
                change()
            finally:
                done.set()
            loading.result()

    def test_announced_addresses_are_limited(self):
        engine = self.manager.engine

        def create(number):
            """Without a port the nodes announce nothing."""
            addresses = ",".join(f"198.18.{number}.{i}" for i in range(1, 9))
            status, answer = engine.ask("POST", "/services/create", {
                "Name": f"many{number}", "Labels": {"fairlead.lb.address": addresses, "fairlead.lb.announce": "route"},
                "TaskTemplate": {"ContainerSpec": {"Image": "nginx"}}, "Mode": {"Replicated": {"Replicas": 0}}})
            self.addCleanup(engine.ask, "DELETE", f"/services/many{number}")
            return answer.get("message", status)
        self.assertEqual([create(number) for number in range(32)], [201] * 32)
        self.assertIn("more than 256 addresses", create(32))
        self.update("--lb-address", "198.18.33.1", "many0")

    def test_canary(self):
        def begin():
            self.create("next", "--hostname", "next", "--constraint", "node.hostname==host2",
                        "--label", "fairlead.lb.canary-of=web", "--label", "fairlead.lb.share=5%")
            self.wait_weights([2, 19, 19])

        def share(percent, weights):
            self.update("--lb-share", percent, "next")
            self.wait_weights(weights)

        def remove():
            self.docker("service", "rm", "next")
            wait_for(lambda: len(self.manager.engine.get("/tasks")) == 3, 60, "the canary's task has ended")

        self.under_load(begin)
        self.assert_share("next", 0.05)
        self.assertEqual([b["canary"] for b in self.one.backends("web") if b["weight"] == 2], ["next"])
        for words, message in ((("--label-add=fairlead.lb.canary-of=next", "web"), "cannot both be a canary"),
                               (("--label-add=fairlead.lb.canary-of=web", "web"), "its own canary"),
                               (("--label-add=fairlead.lb.canary-of=web", "asker"), "have 5% already")):
            self.assertIn(message, self.docker("service", "update", "-d", "--label-add=fairlead.lb.share=96%", *words,
                                               check=False))
        for percent, weights, part in (("100%", [1], 1), ("0%", [1, 1], 0), ("100%", [1], 1)):
            self.under_load(lambda percent=percent, weights=weights: share(percent, weights))
            self.assert_share("next", part)
        self.under_load(remove)
        self.assert_share("next", 0)

    def test_a_canary_that_cannot_work_yet(self):
        labels = ("--label-add=fairlead.lb.share=5%", "asker")
        self.assertIn("add --force", self.docker("service", "update", "-d", "--label-add=fairlead.lb.canary-of=web",
                                                 *labels, check=False))
        said = self.manager.run(["docker", "service", "update", "-d", "--label-add=fairlead.lb.canary-of=wbe", *labels])
        self.assertIn("service wbe does not exist", said.stdout + said.stderr)
        self.update("--lb-canary-of=", "--lb-share=", "asker")

    def test_ejection(self):
        """No program listens on port 81. The task on host2 fails twice: for clients of the port, then of the virtual IP."""
        self.docker("service", "create", "-d", "--name=frail", "--network=net", "--mode=global", "--hostname={{.Node.Hostname}}",
                    "-p8100:80", "-p8101:81", "--label=fairlead.lb.eject=3,1s", *frail.FRAIL)
        self.addCleanup(self.docker, "service", "rm", "frail")
        vip = wait_for(lambda: self.manager.engine.get("/services/frail")["Endpoint"].get("VirtualIPs"), 60, "it has addresses")[-1]
        ways = (self.lab.client, f"{self.one.ip}:8100"), (self.asker, f"{vip['Addr'].split('/')[0]}:80")

        def answers(way):
            flows = run_flows(*way, 40, parallel=4, timeout=120, wait_ms=30000)
            return {*flows.answers, *flows.errors}
        node = self.two.engine.get("/info")["Swarm"]["NodeID"]
        task, = wait_for(lambda: [task for task in self.manager.engine.tasks("frail") if task["NodeID"] == node], 60, "it runs")
        for way in ways:
            wait_for(lambda way=way: answers(way) == {"host1", "host2"}, 60, "both tasks answer")
        since = len(self.two.engine.log())
        scan = run_flows(self.lab.client, f"{self.one.ip}:8101", 200, rate=400, timeout=120, wait_ms=30000)
        self.assertEqual(scan.failed, 200)
        self.assertNotIn(f"{task['ID']} refuses", self.two.engine.log()[since:], "a scan of a closed port ejects no task")
        for way in ways:
            frail.change(self.two, task, "refuse")
            wait_for(lambda way=way: answers(way) == {"host1"}, 60, "no connection fails")
            wait_for(lambda: [b["node"] for b in self.one.backends("frail", "ejected")] == ["host2"], 60, "host1 shows why")
            frail.change(self.two, task, "recover")
            wait_for(lambda way=way: answers(way) == {"host1", "host2"}, 60, "the task is back")
        self.assertIn(f"frail: task {task['ID']} refuses new connections; ejected for ", self.two.engine.log())

    def meet_hung_task(self, scheduler, ignored, rate=0):
        """One of two tasks ignores these SYNs. No client may fail. Returns how many that task has answered."""
        self.docker("service", "create", "-d", "--name=twins", "--replicas=2", "--constraint=node.hostname==host2", "-p8102:80",
                    "--hostname={{.Task.ID}}", "--label=fairlead.lb.eject=3,1s", f"--label=fairlead.lb.scheduler={scheduler}", "nginx")
        self.addCleanup(self.docker, "service", "rm", "twins")

        def ask(rate=0):
            return run_flows(self.lab.client, f"{self.one.ip}:8102", 40, rate=rate, timeout=60, wait_ms=30000)
        hung, _ = wait_for(lambda: len(answers := ask().answers) == 2 and answers, 60, "both tasks answer")
        self.two.run(["nft", f"table inet fault {{ chain input {{ type filter hook input priority 0; {ignored} drop; }}; }}"],
                     net=f"/run/fairlead/netns/{hung}")
        flows = ask(rate)
        self.assertEqual((sum(flows.answers.values()), flows.errors), (40, {}))
        self.assertGreater(flows.late, 0, "some clients have met the hung task")
        return flows.answers.get(hung, 0)

    def test_waiting_clients_leave_an_ejected_task(self):
        """
        The task hangs within a burst, so the node counts its last answer together with the SYNs that it ignores.
        Round robin looks for a SYN's flow at each task of a node, so it still finds those.
        """
        all_but_the_first_syn = "tcp flags == syn limit rate over 1/day burst 1 packets"
        self.assertEqual(self.meet_hung_task("rr", all_but_the_first_syn), 1)

    def test_one_waiting_client_gets_a_task_ejected_under_least_connections(self):
        """That client is load, so the task gets no second one."""
        self.assertEqual(self.meet_hung_task("lc", "tcp flags == syn", rate=20), 0)

    def test_node_weights(self):
        def weigh(weight, weights):
            self.docker("node", "update", "--label-add", f"fairlead.lb.weight={weight}", "host2")
            self.wait_weights(weights)

        self.assertIn("from 0 to 1000", self.docker("node", "update", "--label-add", "fairlead.lb.weight=heavy", "host2",
                                                    check=False))
        self.addCleanup(weigh, 1, [1, 1])
        self.under_load(lambda: weigh(3, [1, 3]))
        self.assert_share("web-host2", 0.75)
        self.under_load(lambda: weigh(0, [1]))
        self.assert_share("web-host2", 0)

    def test_direct_server_return(self):
        def returns(how):
            self.update("--lb-return", how, "web")
            wait_for(lambda: all(services(host)["web"]["return"] == how for host in self.lab.hosts), 60, how)

        self.addCleanup(returns, "symmetric")
        self.under_load(lambda: returns("dsr"))
        before = reasons(self.one)["tunnel_return"]
        self.assertIn("web-host2", self.ask(100)[0])
        self.assertEqual(reasons(self.one)["tunnel_return"], before)

    def test_addresses(self):
        def frontends(host):
            return {row["address"]: row["name"] for row in json.loads(host.fairlead("services", "--json"))}

        words = ("--hostname", "blog", "--constraint", "node.hostname==host1", "-p", f"{WEB}:80")
        self.assertIn("already in use by service 'web'", self.create("blog", *words, check=False))
        self.create("blog", *words, "--label", f"fairlead.lb.address={self.two.ip}")
        wait_for(lambda: all(host.backends("blog") for host in self.lab.hosts), 60, "blog serves")
        self.assertEqual(frontends(self.two), {None: "web", self.two.ip: "blog"})
        self.assertEqual([self.answers(WEB, host)[0][:4] for host in self.lab.hosts], ["web-", "blog"])
        self.assertEqual({self.one.output(f"curl -sSf -m 20 http://localhost:{WEB}/").split()[0] for _ in range(8)},
                         {"web-host1"}, "host2's address leads to blog")
        self.assertIn("already in use by service 'blog'", self.docker(
            "service", "update", "-d", "--label-add", f"fairlead.lb.address={self.two.ip}", "web", check=False))
        self.docker("service", "rm", "blog")
        wait_for(lambda: all(frontends(host) == {None: "web"} for host in self.lab.hosts), 60, "blog is gone")
        self.assertEqual(self.answers(WEB, self.two)[0][:4], "web-")


if __name__ == "__main__":
    unittest.main()
