# SPDX-License-Identifier: BSD-2-Clause
"""
What outlives the daemon: `fairleadd --cleanup` removes it, and containers with a restart policy come back afterwards, also if
the uplink gets its address late. tests/nightly/machines does the same with the package, systemd and real reboots.

    host1: fairleadd; client1 asks its ports
"""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab import Lab, image, wait_for  # noqa: E402
from lab.tools import BUILD, program  # noqa: E402

PATIENCE_S = 60
FOOTPRINT = """
findmnt -rno TARGET | grep fairlead/
ip -o link | cut -d: -f2
tc filter show dev eth0 ingress
nft list tables
find /sys/fs/bpf /run -maxdepth 1 -name fairlead
pgrep -l 'fairlead|httpd'
sysctl net.ipv4.ip_local_reserved_ports net.ipv4.conf.eth0.forwarding
"""


class Removal(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(hosts=1, clients=1))
        self.host = self.lab.hosts[0]
        self.docker = self.host.docker
        self.host.run("sysctl -qw net.ipv4.ip_forward=0")  # a namespace inherits the value of the machine
        self.before = self.footprint()
        self.host.engine.start()
        self.docker("load", "-i", image.busybox(self.lab.dir / "web.tar", Cmd=["httpd", "-f", "-p", "80"]))

    def footprint(self):
        return self.host.output(FOOTPRINT)

    def cleanup(self):
        return self.host.run([program(BUILD, "fairleadd"), "--cleanup"], check=False)

    def run_web(self, name, port, *options):
        self.docker("run", "-d", "--name", name, "--restart=always", "--stop-timeout=0", "-p", f"{port}:80", *options, "web:1")
        wait_for(lambda: self.answers(port), PATIENCE_S, f"{name} answers")

    def answers(self, port):
        return "404" in self.lab.client.curl(f"http://{self.host.ip}:{port}/", check=False, timeout=2)

    def state(self, name):
        return self.host.engine.get(f"/containers/{name}/json")["State"]

    def comes_back_with_the_uplink(self, **ports):
        """The daemon starts while the node has no address."""
        self.host.run(f"ip address flush dev {self.lab.uplink}")
        self.host.engine.start()
        for name in ports:
            wait_for(lambda name=name: "no interface has this node's address" in self.state(name)["Error"], PATIENCE_S,
                     f"{name} says why it does not run")
        self.host.run(f"ip address add {self.host.ip}/24 brd + dev {self.lab.uplink}")
        for name, port in ports.items():
            wait_for(lambda port=port: self.answers(port), PATIENCE_S, f"{name} answers again")
            wait_for(lambda name=name: self.state(name)["Status"] == "running", PATIENCE_S, f"{name} counts as running")
            self.assertEqual(self.state(name)["Error"], "")

    def test_a_node_of_a_cluster(self):
        self.docker("swarm", "init")
        self.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "data")
        self.run_web("web", 9001, "-v", "data:/data")
        self.docker("run", "-d", "--name=slow", "--stop-signal=USR1", "web:1", "sh", "-c",
                    "trap 'sleep 0.2; exit 7' USR1; echo ready; while :; do sleep 0.05; done")
        wait_for(lambda: self.docker("logs", "slow"), PATIENCE_S, "slow has its trap")

        refused = self.cleanup()
        self.assertEqual(refused.returncode, 1)
        self.assertIn("systemctl stop fairleadd", refused.stderr)
        self.host.engine.stop()
        self.assertTrue(self.answers(9001))

        for _ in range(2):
            done = self.cleanup()
            self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertFalse(self.answers(9001))
        try:  # the kernel deletes a namespace's veths a moment later
            wait_for(lambda: self.footprint() == self.before, 20, "nothing is left")
        except TimeoutError:
            self.assertEqual(self.footprint(), self.before)

        self.comes_back_with_the_uplink(web=9001)
        self.assertEqual(self.state("slow")["ExitCode"], 7)

    def test_a_daemon_that_ended_right_after_its_last_container(self):
        """It has removed the namespace and the data plane, but neither the rules nor the forwarding."""
        self.run_web("web", 9001)
        rules = self.host.output("nft list chain ip fairlead strangers")
        self.host.engine.stop()
        self.cleanup()
        self.host.run(["nft", rules])
        self.host.run(f"ip route add default via {self.lab.client.ip} && sysctl -qw net.ipv4.conf.eth0.forwarding=1")
        self.assertEqual(self.cleanup().returncode, 0)
        self.assertEqual(self.host.output("sysctl -n net.ipv4.conf.eth0.forwarding"), "0")

    def test_a_node_alone(self):
        self.run_web("first", 9001)
        self.run_web("second", 9002)
        self.lab.power_off(self.host)
        self.lab.power_on(self.host)
        self.comes_back_with_the_uplink(first=9001, second=9002)

    def test_a_late_default_route(self):
        """A container without ports starts at once, and gets its way out when the node has one."""
        self.host.run(f"ip address flush dev {self.lab.uplink}")
        self.docker("run", "-d", "--name=early", "web:1")
        self.host.run(f"ip address add {self.host.ip}/24 dev {self.lab.uplink} && ip route add default via {self.lab.client.ip}")
        ping = ("exec", "early", "ping", "-c1", "-W1", self.lab.client.ip)
        wait_for(lambda: "1 packets received" in self.docker(*ping, check=False), PATIENCE_S, "the container reaches the client")


if __name__ == "__main__":
    unittest.main()
