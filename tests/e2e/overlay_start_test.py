#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Tasks that need another node's while they start, as an application needs its database.

    host1 (manager)      host2       host3
                           db          who asks
"""
import unittest

from swarm_support import Swarm, wait_for

from lab import debian

# Fails unless the first SYN was answered: the task's namespace is new, and counts those that were sent again.
ASK_ONCE = """curl -sS -m 20 http://db/ || exit
column=$(grep -m 1 ^TcpExt /proc/net/netstat | tr ' ' '\\n' | grep -nx TCPSynRetrans | cut -d : -f 1)
test "$(grep ^TcpExt /proc/net/netstat | tail -n 1 | cut -d ' ' -f "$column")" = 0"""


class StartTest(Swarm):
    @classmethod
    def prepare(cls):
        host = cls.lab.hosts[2]
        cls.hold = host.folder / "hold"
        host.engine.environment = {"LD_PRELOAD": str(cls.lab.tools / "held_threads.so"), "LAB_HOLD": str(cls.hold)}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for host in cls.lab.hosts[1:]:
            host.docker("load", "-i", debian.web(cls.lab.dir / "web.tar"))
        cls.docker("network", "create", "-d", "overlay", "--attachable", "app")
        cls.docker("service", "create", "-d", "--name=db", "--hostname=db", "--network=app", "--constraint=node.hostname==host2",
                   "web:1")
        cls.db = cls.serving("db")
        cls.host = cls.lab.hosts[2]

    def tearDown(self):
        """The database stays."""

    def create(self, name, *words):
        self.docker("service", "create", "-d", "--name", name, "--network=app", "--constraint=node.hostname==host3", *words)
        self.addCleanup(self.docker, "service", "rm", name)

    def in_db(self, *words):
        return self.lab.hosts[1].docker("exec", self.db["Status"]["ContainerStatus"]["ContainerID"], *words)

    def found_by_db(self, name):
        return self.in_db("dig", "+short", name).split()

    def test_health_check_that_needs_the_database(self):
        """It is answered from the start, and found only when it is healthy."""
        self.create("api", "--hostname=box", "--health-cmd=curl -sS -m 5 http://db/ > /tmp/said && test -e /tmp/well",
                    "--health-interval=100ms", "--health-retries=1000", "web:1")
        container = wait_for(lambda: self.host.docker("ps", "-q", "--filter", "name=api"), 30, "its container runs")
        wait_for(lambda: self.host.docker("exec", container, "cat", "/tmp/said", check=False).startswith("db "), 30,
                 "the database answers it")
        self.assertEqual(self.found_by_db("tasks.api") + self.found_by_db("box"), [])
        self.host.docker("exec", container, "touch", "/tmp/well")
        [task] = self.running("api", 1)
        address = task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
        wait_for(lambda: self.found_by_db("tasks.api") == self.found_by_db("box") == [address], 10, "it is found")

    def test_address_that_it_gives_to_peers(self):
        """Members of a cluster say where they are by `hostname -i`. One with a published port has another address first."""
        self.create("member", "--hostname=member", "--publish=8000:80", "web:1")
        container = self.serving("member")["Status"]["ContainerStatus"]["ContainerID"]
        address = self.host.docker("exec", container, "hostname", "-i")
        self.assertRegex(self.in_db("curl", "-sS", "-m", "10", f"http://{address}/"), "^member ")

    def test_first_packet_of_a_job(self):
        self.create("migrate", "--mode=replicated-job", "--replicas=4", "--max-concurrent=2", "--restart-condition=none", "web:1",
                    "sh", "-c", ASK_ONCE)

        def ends():
            states = [task["Status"]["State"] for task in self.manager.engine.get('/tasks?filters={"service":["migrate"]}')]
            return states if "failed" in states or states.count("complete") == 4 else None
        self.assertEqual(wait_for(ends, 60, "all have ended"), ["complete"] * 4)

    def test_first_packet_of_docker_run(self):
        self.host.docker("create", "--name=box", "--network=app", "web:1", "sh", "-c", ASK_ONCE)
        self.addCleanup(self.host.docker, "rm", "-f", "box")
        self.assertRegex(self.host.docker("start", "-a", "box"), "^db ")

    def test_first_query_while_the_data_plane_hangs(self):
        self.host.docker("run", "--rm", "--network=app", "web:1", "true")  # starts the name server's thread
        self.hold.touch()
        self.addCleanup(self.hold.unlink)
        self.create("fresh", "--restart-condition=none", "web:1", "dig", "+short", "+tries=1", "fresh")
        container = wait_for(lambda: self.host.docker("ps", "-aq", "-f", "name=fresh", "-f", "status=exited"), 60, "it has asked")
        [vip] = self.manager.engine.get("/services/fresh")["Endpoint"]["VirtualIPs"]
        self.assertEqual(self.host.docker("logs", container), vip["Addr"].split("/")[0])

    def test_first_query_of_what_an_earlier_daemon_prepared(self):
        self.host.docker("create", "--name=early", "--network=app", "web:1", "dig", "+short", "+tries=1", "db")
        self.addCleanup(self.host.docker, "rm", "-f", "early")
        self.host.engine.stop()
        self.host.engine.start()
        [vip] = self.manager.engine.get("/services/db")["Endpoint"]["VirtualIPs"]
        self.assertEqual(self.host.docker("start", "-a", "early", check=False), vip["Addr"].split("/")[0])


if __name__ == "__main__":
    unittest.main()
