# SPDX-License-Identifier: BSD-2-Clause
"""A cluster in the lab: daemons, nginx images, init and joins."""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab import Lab, image, wait_for  # noqa: E402


def load_images(lab, hosts=None):
    """nginx:latest and nginx:1.22.0, which say in each answer which of the two they are."""
    rootfs = lab.tools / "rootfs"
    archives = [image.nginx(lab.dir / "latest.tar", rootfs),
                image.nginx(lab.dir / "old.tar", rootfs, ["nginx:1.22.0"], "1.22.0")]
    for host in hosts or lab.hosts:
        for archive in archives:
            host.docker("load", "-i", archive)


class Swarm(unittest.TestCase):
    """hosts, managers: how many; the first is a manager. init: flags of `swarm init`; options: of the lab."""
    hosts, managers, clients, init, options = 3, 1, 1, (), {}

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=cls.hosts, clients=cls.clients, **cls.options))
        cls.prepare()
        for host in cls.lab.hosts:
            host.engine.start()
        load_images(cls.lab)
        cls.manager = cls.lab.hosts[0]
        cls.founded = cls.manager.docker("swarm", "init", *cls.init)
        tokens = cls.manager.engine.get("/swarm")["JoinTokens"]
        for number, host in enumerate(cls.lab.hosts[1:], 2):
            token = tokens["Manager" if number <= cls.managers else "Worker"]
            host.docker("swarm", "join", "--token", token, f"{cls.manager.ip}:2377")
        cls.docker = cls.manager.docker

    @classmethod
    def prepare(cls):
        """What is special about the machines of a subclass."""

    def tearDown(self):
        for service in self.manager.engine.get("/services"):
            self.docker("service", "rm", service["ID"])
        wait_for(lambda: not self.manager.engine.get("/tasks"), 30, "the services' tasks are gone")

    def running(self, service, count, timeout=30):
        """Waits until so many of a service's tasks run, and returns them."""
        def fits():
            tasks = self.manager.engine.tasks(service)
            return tasks if len(tasks) == count else None
        return wait_for(fits, timeout, f"{count} tasks of {service} run") if count else []

    @classmethod
    def serving(cls, service):
        """
        A task of the service, once it listens on port 80. One that has neither a published port nor a health check counts as
        running before that.
        """
        task = wait_for(lambda: cls.manager.engine.tasks(service), 60, f"{service} runs")[0]
        host = cls.lab.host(cls.manager.engine.get(f"/nodes/{task['NodeID']}")["Description"]["Hostname"])
        wait_for(lambda: host.output("ss -Hltn sport = :80", net=f"/run/fairlead/netns/{task['ID']}"), 30, f"{service} listens")
        return task

    def answers(self, port, host=None):
        """The words of one answer: host name of the task, client's address, version."""
        return self.lab.client.curl(f"http://{(host or self.manager).ip}:{port}/").split()
