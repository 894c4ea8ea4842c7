#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The life of one node in front of ordinary servers, started as plain `fairleadd --static FILE`.

    client1 -- switch --+-- host1 (eth0)
                        +-- web1, web2
"""
import signal
import unittest

from support import WEB, Http, start_lab, wait_for

from lab.servers import HTTP, Farm, service
from lab.tools import BUILD, program

PATIENCE_S = 20
CHECK = {"type": "tcp", "interval": "100ms", "timeout": "100ms", "rise": 1, "fall": 3}


class OneNodeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1)
        cls.host, farm = cls.lab.host(1), Farm(cls.lab)
        cls.web1, cls.web2 = (farm.add(name).start(echo=(), lines=()) for name in ("web1", "web2"))
        cls.start({"services": []})  # so that the first server comes by a reload

    @classmethod
    def start(cls, mesh):
        daemon = cls.host.daemon
        daemon.write_mesh(mesh)
        since = daemon.log_path.stat().st_size
        with open(daemon.log_path, "ab") as log:
            daemon.process = cls.host.popen([program(BUILD, "fairleadd"), "--static", daemon.mesh_path,
                                             *cls.lab.uplink_arguments], stdout=log, stderr=log)
        daemon.wait_line("ready", since, 3 * PATIENCE_S)

    def load(self, *servers, **keys):
        mesh = {"services": [service("web", WEB, HTTP, servers, scheduler="wrr", **keys)]}
        self.host.daemon.write_mesh(mesh)
        self.host.fairlead("reload")
        return mesh

    def setUp(self):
        self.load()  # ends all overrides and verdicts

    def answers(self, count=4, address=None, timeout=PATIENCE_S):
        text = self.lab.client.curl(f"http://{address or self.host.ip}:{WEB}/whoami?[1-{count}]", "-H", "Connection: close",
                                    check=False, timeout=timeout)
        return sorted(line.split()[0] for line in text.splitlines())

    def test_a_second_daemon_is_refused(self):
        self.load(self.web1)
        second = self.host.run([program(BUILD, "fairleadd"), "--static", self.host.daemon.mesh_path], check=False)
        self.assertEqual(second.returncode, 1)
        self.assertIn("another fairleadd", second.stderr)
        self.assertIn("state drain", self.host.fairlead("drain", "web", self.web1.ip))

    def test_overrides_verdicts_and_the_key_outlive_a_restart(self):
        self.load(self.web1, self.web2)
        with Http(self.lab.client, self.host.ip) as one, Http(self.lab.client, self.host.ip) as two:
            self.assertEqual({one.whoami()[0], two.whoami()[0]}, {"web1", "web2"})
            self.assertIn("state drain", self.host.fairlead("drain", "web", self.web1.ip))
            self.assertEqual(self.answers(), 4 * ["web2"])
            self.host.fairlead("weight", "web", f"{self.web1.ip}:{HTTP}", "3")
            self.host.fairlead("enable", "web", self.web1.ip)
            self.assertEqual(self.answers(8), 6 * ["web1"] + 2 * ["web2"])
            self.load()
            self.assertEqual({one.whoami()[0], two.whoami()[0]}, {"web1", "web2"})

        # The check's port stays closed while the server itself answers, so a restart that put it back would show.
        failing = {"address": self.web2.ip, "check": {"port": 81, "interval": "1h", "timeout": "1h"}}
        spare = {"address": self.web2.ip, "port": 82, "check": {"type": "none"}}
        mesh = self.load(self.web1, failing, spare, check=CHECK)
        self.host.fairlead("drain", "web", f"{self.web2.ip}:82")
        wait_for(lambda: f"server {self.web2.ip} is down" in self.host.daemon.log(), PATIENCE_S, "web2 fails")
        key = self.host.output("od -x /run/fairlead/key")
        self.host.kill_daemon(signal.SIGINT)
        self.web2.run("nft 'add table quiet; add chain quiet in { type filter hook input priority 0; }; "
                      "add rule quiet in tcp dport 81 drop'")
        self.addCleanup(self.web2.run, "nft delete table quiet")
        self.start(mesh)
        self.assertEqual(self.answers(), 4 * ["web1"])
        self.assertEqual(self.host.output("od -x /run/fairlead/key"), key)

    def test_a_backup_serves_while_the_server_fails(self):
        self.load(self.web1, self.web2.backend(backup=True), check=CHECK)
        wait_for(lambda: self.answers() == 4 * ["web1"], PATIENCE_S, "web1 serves")
        self.web1.programs.stop()
        wait_for(lambda: self.answers() == 4 * ["web2"], PATIENCE_S, "the backup serves")
        self.web1.start(echo=(), lines=())
        wait_for(lambda: self.answers() == 4 * ["web1"], PATIENCE_S, "web1 serves again")

    def test_ports_follow_the_addresses(self):
        self.load(self.web1)
        self.host.run(f"ip address add 10.99.0.200/24 dev {self.lab.uplink}")
        wait_for(lambda: self.answers(1, "10.99.0.200", 1) == ["web1"], PATIENCE_S, "the new address is published")
        self.host.run(f"ip address delete 10.99.0.200/24 dev {self.lab.uplink}")
        # The client still has the node's MAC for it.
        wait_for(lambda: not self.answers(1, "10.99.0.200", 0.5), PATIENCE_S, "the address is no longer published")

    def test_refusals_change_nothing(self):
        mesh = self.load(self.web1)
        mesh["services"][0]["sources"] = ["10.99.0.77"]
        self.host.daemon.write_mesh(mesh)
        fairlead = program(BUILD, "fairlead")
        for words, said in ((["reload"], "10.99.0.77 is not an address of this node"),
                            (["drain", "web", self.web2.ip], f"service web has no backend {self.web2.ip}")):
            done = self.host.run([fairlead, *words], check=False)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(said, done.stderr)
        self.assertEqual(self.answers(2), 2 * ["web1"])


if __name__ == "__main__":
    unittest.main()
