# SPDX-License-Identifier: BSD-2-Clause
"""
Backup, restore and removal, typed as docs/maintenance.md has it. Where it says systemctl, the lab starts and
stops the daemon itself.

    host1: the manager      host2: a worker      host3: a machine that takes the manager's place
"""
import sys
import unittest

from swarm_support import Swarm, load_images, wait_for

STATE = "/var/lib/fairlead"


class BackupTest(Swarm):
    """A manager's machine is lost with its disk; a backup of its part in the cluster is there."""
    hosts = 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.worker, cls.spare = cls.lab.hosts[1:]
        cls.spare.docker("swarm", "leave")
        cls.docker("node", "rm", "--force", "host3")
        cls.backup = cls.lab.dir / "manager.tar"
        cls.docker("secret", "create", "word", "-", input="open sesame")
        cls.docker("service", "create", "--name=web", "--replicas=2", "--secret=word", "-p", "8000:80", "nginx")

    def tearDown(self):
        pass

    def save(self):
        before = {task["ID"] for task in self.running("web", 2)}
        self.manager.engine.stop()
        self.manager.run(f"tar -C {STATE} -cf {self.backup} node.json certificates raft")
        self.manager.engine.start()
        wait_for(lambda: self.ready(self.manager, 2), 20, "the manager is back")
        self.assertEqual({task["ID"] for task in self.running("web", 2)}, before, "a backup costs no task")

    def restore(self, host):
        if host.engine.running:
            host.engine.stop()
        host.run(f"find {STATE} -mindepth 1 -delete; tar -C {STATE} -xf {self.backup}")
        host.engine.start()
        load_images(self.lab, [host])

    def ready(self, manager, count):
        return manager.docker("node", "ls", "--format", "{{.Status}}", check=False).split().count("Ready") == count

    def serves(self, manager):
        self.assertEqual(manager.docker("secret", "ls", "--format", "{{.Name}}"), "word")
        wait_for(lambda: len(manager.engine.tasks("web")) == 2, 60, "the service runs")
        for host in (manager, self.worker):
            wait_for(lambda host=host: self.lab.client.curl(f"http://{host.ip}:8000/", check=False, timeout=3), 20,
                     f"{host.name} answers")

    def test_1_at_the_same_address(self):
        """Workers find it by themselves."""
        self.save()
        self.lab.power_off(self.manager)
        self.lab.power_on(self.manager)
        self.restore(self.manager)
        wait_for(lambda: self.ready(self.manager, 2), 40, "both nodes are back")
        self.serves(self.manager)

    def test_2_at_another_address(self):
        """Workers leave, and join it."""
        self.save()
        self.lab.power_off(self.manager)
        self.restore(self.spare)
        self.spare.docker("swarm", "init", "--force-new-cluster", "--advertise-addr", self.spare.ip)
        token = self.spare.docker("swarm", "join-token", "-q", "worker")
        self.worker.docker("swarm", "leave", "--force")
        self.worker.docker("swarm", "join", "--token", token, f"{self.spare.ip}:2377")
        self.serves(self.spare)


class RemovalTest(Swarm):
    hosts = 1
    # Links, filters, firewall rules, forwarding, pins, processes.
    TRACES = """ip -o link | cut -d: -f2; nft list ruleset; tc filter show dev eth0 ingress
                cat /proc/sys/net/ipv4/conf/eth0/forwarding; ls /sys/fs/bpf; ps -eo comm"""

    @classmethod
    def prepare(cls):
        """A machine as Debian installs it forwards nothing."""
        cls.lab.host(1).run("echo 0 > /proc/sys/net/ipv4/ip_forward")
        cls.before = cls.lab.host(1).output(cls.TRACES)

    def tearDown(self):
        pass

    def test_nothing_is_left(self):
        host = self.manager
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        self.running("web", 2)
        self.assertNotEqual(host.output(self.TRACES), self.before)
        self.docker("swarm", "leave", "--force")
        wait_for(lambda: not self.docker("ps", "-aq"), 30, "the containers are removed")
        wait_for(lambda: " fl" not in host.output("ip -o link | cut -d: -f2 | grep -v flcut"), 30, "their links are gone")
        host.engine.stop()
        host.fairlead("detach")
        self.assertEqual(host.output(self.TRACES), self.before)


if __name__ == "__main__":
    sys.exit(unittest.main())
