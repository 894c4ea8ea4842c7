#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
docker run --network: containers of no service on an attachable overlay network, beside services.

    host1 (manager)      host2 (manager)      host3 (manager)      host4 (worker)
      web  "app"           box  "app"
      far  "other"                                                    box2 "app"
"""
import os
import pathlib
import unittest

from swarm_support import Swarm, wait_for

from lab import CommandError, debian


class AttachedTest(Swarm):
    hosts, managers = 4, 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for host in cls.lab.hosts:
            host.docker("load", "-i", debian.web(cls.lab.dir / "web.tar"))
        for name in ("app", "other"):
            cls.docker("network", "create", "-d", "overlay", "--attachable", name)
            cls.docker("service", "create", "-d", "--name", {"app": "web", "other": "far"}[name], "--network", name,
                       "--hostname", name, "--constraint", "node.hostname==host1", "web:1")
        cls.docker("network", "create", "-d", "overlay", "shut")
        cls.tasks = {name: cls.serving(name) for name in ("web", "far")}
        cls.host = cls.lab.hosts[1]

    def tearDown(self):
        """The services stay."""
        for name in self.host.docker("ps", "-aq", "--filter", "name=box").split():
            self.host.docker("rm", "-f", name)

    def refused(self, *words):
        with self.assertRaises(CommandError) as caught:
            self.host.docker(*words)
        self.assertEqual(caught.exception.code, 125)
        return str(caught.exception)

    def run_box(self, *words):
        self.host.docker("run", "-d", "--name", "box", "--network", "app", *words, "web:1")
        return self.address("box")

    def address(self, name):
        return self.host.docker("inspect", "-f", "{{.NetworkSettings.Networks.app.IPAddress}}", name)

    def from_service(self, *words, service="web"):
        """What a command says in the service's task; "" if it fails."""
        container = self.tasks[service]["Status"]["ContainerStatus"]["ContainerID"]
        return self.manager.run(["docker", "exec", container, *words], check=False, timeout=30).stdout.strip()

    def asks_box(self, name="box"):
        return self.from_service("curl", "-s", "-m", "5", f"http://{name}/").partition(" ")[0]

    def from_box(self, *words):
        return self.host.run(["docker", "exec", "box", *words], check=False, timeout=30).stdout.strip()

    def box_asks(self, name="web"):
        return self.from_box("curl", "-s", "-m", "5", f"http://{name}/").partition(" ")[0]

    def test_both_ways(self):
        address = self.run_box("--hostname", "boxed", "--network-alias", "crate")
        for name in ("web", "tasks.web", "web.app", self.tasks["web"]["NetworksAttachments"][0]["Addresses"][0][:-3]):
            self.assertEqual(self.box_asks(name), "app", name)
        for name in ("box", "crate", "box.app", address):
            wait_for(lambda name=name: self.asks_box(name) == "boxed", 5, f"it is reached by {name}")
        self.assertEqual(self.from_service("dig", "+short", "-x", address), "box.")
        self.assertEqual(self.from_service("dig", "+short", "box", service="far"), "")
        self.assertEqual(self.from_service("curl", "-s", "-m", "2", f"http://{address}/", service="far"), "")
        self.assertEqual(self.box_asks("far"), "")

    def test_what_is_shown(self):
        address = self.run_box("--ip", "10.0.1.200")
        self.assertEqual(address, "10.0.1.200")
        self.assertIn("box", self.host.docker("network", "inspect", "-f", "{{range .Containers}}{{.Name}} {{end}}", "app"))
        self.assertNotIn("box", self.docker("node", "ps", "host2"))
        worker = self.lab.hosts[3]
        worker.docker("run", "-d", "--name", "box2", "--network", "app", "web:1")
        self.addCleanup(worker.docker, "rm", "-f", "box2")
        self.assertEqual(worker.docker("network", "inspect", "-f", "{{range .Containers}}{{.Name}}{{end}}", "app"), "box2")
        tasks = self.manager.engine.get('/tasks?filters={"runtime":["attachment"],"node":["host2"]}')
        self.assertEqual([task["Spec"]["NetworkAttachmentSpec"]["ContainerID"] for task in tasks],
                         [self.host.docker("inspect", "-f", "{{.Id}}", "box")])
        self.assertEqual(self.manager.engine.get(f"/tasks/{tasks[0]['ID']}")["Spec"]["Runtime"], "attachment")
        self.assertIn("Address already in use", self.refused("run", "-d", "--name", "box3", "--network", "app", "--ip",
                                                             address, "web:1"))
        self.assertIn("network nosuch not found", self.refused("run", "-d", "--network", "nosuch", "web:1"))
        self.assertIn("network shut not manually attachable", self.refused("run", "-d", "--network", "shut", "web:1"))

    def test_compose(self):
        """The refusal's last line makes an ordinary file work. COMPOSE names another program than Debian's."""
        file = pathlib.Path(self.host.folder) / "compose.yaml"
        file.write_text('services:\n  site: {image: "web:1", hostname: composed, stop_grace_period: 1s}\n'
                        '  client: {image: "web:1", stop_grace_period: 1s}\n')

        def compose(*words, check=True):
            return self.host.run([os.environ.get("COMPOSE", "docker-compose"), "-p", "box", "-f", file, *words], check=check,
                                 timeout=120, env={"PATH": os.environ["PATH"], "HOME": str(self.host.folder),
                                                   "DOCKER_HOST": "unix:///run/fairlead/fairlead.sock"})
        line = compose("up", "-d", check=False).stderr.strip().splitlines()[-1]
        self.assertRegex(line, "^networks: ")
        self.assertIn(f"\n{line}\n", (pathlib.Path(__file__).resolve().parents[2] / "docs/docker-differences.md").read_text())
        file.write_text(f"{file.read_text()}{line}\n")
        compose("up", "-d")
        client = self.host.docker("ps", "-q", "--filter", "label=com.docker.compose.service=client")
        wait_for(lambda: self.host.docker("exec", client, "curl", "-s", "-m", "5", "http://site/", check=False).startswith("composed"),
                 30, "one service reaches the other by name")
        compose("down")
        self.assertNotIn("box_default", self.host.docker("network", "ls"))

    def test_a_network_in_use_stays(self):
        self.docker("network", "create", "-d", "overlay", "--attachable", "used")
        self.host.docker("run", "-d", "--name", "box", "--network", "used", "web:1")
        with self.assertRaises(CommandError) as caught:
            self.docker("network", "rm", "used")
        self.assertIn("is in use by task", str(caught.exception))
        self.host.docker("stop", "-t", "0", "box")
        wait_for(lambda: self.manager.run(["docker", "network", "rm", "used"], check=False).returncode == 0, 5, "it goes")

        def is_refused():
            """Its node hears of that a moment after the manager who was asked."""
            self.host.docker("stop", "-t", "0", "box")
            return "not found" in self.host.run(["docker", "start", "box"], check=False).stderr
        wait_for(is_refused, 10, "it has no network to start on")

    def test_its_life(self):
        """The daemon restarts, another manager leads, the container ends, starts again, and is removed."""
        address = self.run_box("--hostname", "boxed")
        self.host.engine.kill()
        self.host.engine.start()
        wait_for(lambda: self.asks_box() == "boxed", 10, "it is reached after the daemon's restart")
        self.assertEqual(self.box_asks(), "app")
        leader = next(host for host in self.lab.hosts
                      if "Leader" in self.manager.docker("node", "ls", "--filter", f"name={host.name}"))
        leader.engine.kill()
        wait_for(lambda: "Leader" in next(h for h in self.lab.hosts if h is not leader).docker("node", "ls", check=False), 20,
                 "another one leads")
        leader.engine.start()
        self.assertEqual(self.box_asks(), "app")
        wait_for(lambda: self.asks_box() == "boxed", 10, "it is reached under another leader")
        self.host.docker("stop", "-t", "0", "box")
        wait_for(lambda: not self.from_service("dig", "+short", "box"), 5, "its name is gone")
        self.host.docker("start", "box")
        wait_for(lambda: self.asks_box() == "boxed", 5, "it is reached again")
        self.assertEqual(self.address("box"), address)
        self.host.docker("rename", "box", "box9")
        wait_for(lambda: self.asks_box("box9") == "boxed", 5, "it is reached by its new name")
        self.host.docker("rm", "-f", "box9")
        wait_for(lambda: not self.manager.engine.get('/tasks?filters={"runtime":["attachment"]}'), 5, "its place is free")

    def test_who_leaves_the_swarm(self):
        """The last, because its node stays away. The container itself goes on."""
        leaver = self.lab.hosts[3]
        leaver.docker("run", "-d", "--name", "stays", "--network", "app", "web:1")
        wait_for(lambda: self.from_service("dig", "+short", "stays"), 5, "it is found")
        leaver.docker("swarm", "leave")
        wait_for(lambda: not self.from_service("dig", "+short", "stays"), 5, "it is found no more")
        self.assertEqual(self.manager.engine.get('/tasks?filters={"runtime":["attachment"],"node":["host4"]}'), [])
        self.assertEqual(leaver.docker("inspect", "-f", "{{.State.Status}}", "stays"), "running")
        with self.assertRaises(CommandError) as caught:
            leaver.docker("restart", "-t", "0", "stays")
        self.assertIn("this node has left the swarm", str(caught.exception))


if __name__ == "__main__":
    unittest.main()
