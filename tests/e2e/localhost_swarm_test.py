#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A cluster's published ports for who is on its nodes: their programs, docker exec, the daemon itself.

    host1 (manager) 10.99.0.1      host2 (worker) 10.99.0.2       client1 10.99.0.101
"""
import json
import unittest

from localhost_test import HOOKS
from swarm_support import Swarm, wait_for

TRIES_MAX = 200
EACH_NODE = ("--mode", "global")

OTHERS = """set -e
ip link add docker9 type bridge
ip address add 172.30.0.1/24 dev docker9
ip netns add other
ip link add veth9 type veth peer name eth0 netns other
ip link set veth9 master docker9 up; ip link set docker9 up
ip -n other address add 172.30.0.2/24 dev eth0
ip -n other link set eth0 up
ip -n other route add default via 172.30.0.1
nft 'add table ip other; add chain ip other out { type nat hook postrouting priority 100; };
     add rule ip other out ip saddr 172.30.0.0/24 oifname eth0 masquerade'
"""


class LocalhostSwarmTest(Swarm):
    hosts = 2

    def curl(self, host, address, port, *words):
        return host.run(["curl", "-sSf", "--noproxy", "*", "-m", "20", *words, f"http://{address}:{port}/"]).stdout

    def answering(self, ask, count):
        """Asks until so many tasks have answered: their names."""
        seen = set()
        for _ in range(TRIES_MAX):
            seen.add(ask().split()[0])
            if len(seen) == count:
                return seen
        return self.fail(f"only {seen} of {count}")

    def container(self, host, service):
        """The ID of the service's container on a host."""
        return host.docker("ps", "-q", "--filter", f"label=com.docker.swarm.service.name={service}").split()[0]

    def serve(self, name, *words):
        self.docker("service", "create", "--detach", "--name", name, *words, "nginx")

    def test_routing_mesh(self):
        self.serve("web", *EACH_NODE, "-p", "8000:80")
        self.running("web", 2)
        for host in self.lab.hosts:
            wait_for(lambda host=host: len(host.backends("web")) == 2, 30, "the node knows both")
            for address in ("localhost", "127.0.0.1", "[::1]", host.ip):
                with self.subTest(host=host.name, address=address):
                    self.answering(lambda: self.curl(host, address, 8000), 2)
            container = self.container(host, "web")
            self.answering(lambda: host.docker("exec", container, "busybox", "wget", "-qO-",
                                               f"http://{host.ip}:8000/"), 2)

    def test_containers_of_others(self):
        """dockerd's, say, behind a bridge: what they send to the node comes in by an interface, and is the mesh's."""
        self.serve("web", *EACH_NODE, "-p", "8000:80")
        self.running("web", 2)
        host = self.manager
        wait_for(lambda: len(host.backends("web")) == 2, 30, "the node knows both")
        host.run(OTHERS)
        ask = ["curl", "-sSf", "-m", "20", f"http://{host.ip}:8000/"]
        wait_for(lambda: host.run(ask, net="/run/netns/other", check=False).returncode == 0, 30, "the bridge is seen")
        for _ in range(5):
            self.answering(lambda: host.run(ask, net="/run/netns/other").stdout, 2)

    def test_host_mode(self):
        """The port leads to the node's own task alone."""
        self.serve("here", *EACH_NODE, "--publish", "mode=host,published=8080,target=80")
        self.running("here", 2)
        names = []
        for host in self.lab.hosts:
            wait_for(lambda host=host: "8080" in host.fairlead("services"), 30, "it is published")
            self.curl(host, host.ip, 8080, "--retry", "5", "--retry-connrefused")  # it runs before it listens
            names += {self.curl(host, address, 8080).split()[0] for address in ("localhost", host.ip) for _ in range(10)}
        self.assertEqual(len(set(names)), 2)
        self.assertEqual(len(names), 2)

    def test_update(self):
        """Who asks localhost all the time sees nothing of it."""
        self.serve("web", "--replicas", "2", "-p", "8000:80")
        self.running("web", 2)
        wait_for(lambda: len(self.manager.backends("web")) == 2, 30, "the node knows both")
        loop = ("n=0; while [ ! -e /run/stop ]; do curl -sSf -m 20 http://localhost:8000/ > /dev/null || exit 1; "
                "n=$((n + 1)); done; echo $n")
        asking = self.manager.popen(loop, stdout=-1, stderr=-1, text=True)
        self.docker("service", "update", "--detach=false", "--image", "nginx:1.22.0", "web", timeout=120)
        self.manager.run("touch /run/stop")
        output, errors = asking.communicate(timeout=60)
        self.manager.run("rm /run/stop")
        self.assertEqual((asking.returncode, errors), (0, ""))
        self.assertGreater(int(output), 0)

    def test_leave_takes_the_hooks_off(self):
        self.serve("web", *EACH_NODE, "-p", "8000:80")
        self.running("web", 2)
        worker = self.lab.host(2)
        hooks = "bpftool -j cgroup show /run/fairlead-cgroup2"
        wait_for(lambda: len(json.loads(worker.output(hooks) or "[]")) == HOOKS, 30, "the hooks are there")
        token = self.manager.engine.get("/swarm")["JoinTokens"]["Worker"]
        left = worker.engine.get("/info")["Swarm"]["NodeID"]
        worker.docker("swarm", "leave")
        wait_for(lambda: not json.loads(worker.output(hooks) or "[]"), 30, "the hooks are gone")
        worker.docker("swarm", "join", "--token", token, f"{self.manager.ip}:2377")
        self.docker("node", "rm", "--force", left)


if __name__ == "__main__":
    unittest.main()
