# SPDX-License-Identifier: BSD-2-Clause
"""
A node that is not as it should be, and says so.

    client1 ---- host1: fairleadd, a manager; what it needs is taken away and given back
"""
import os
import socket
import subprocess
import unittest

from swarm_support import Lab, load_images, wait_for

BPFFS = "/sys/fs/bpf"


class Node(unittest.TestCase):
    """One node for all tests of a class."""

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1, clients=1))
        cls.host = cls.lab.host(1)
        cls.docker = cls.host.docker
        cls.prepare()
        cls.host.engine.start()
        load_images(cls.lab)
        cls.docker("swarm", "init")

    @classmethod
    def prepare(cls):
        """What is special about the machine, before its daemon runs."""

    def answers(self, port):
        return self.lab.client.curl(f"http://{self.host.ip}:{port}/").split()


class RunningTest(Node):
    """A task that is called running is reached by its published ports, from the node's first one on."""

    def test_first_and_next(self):
        for number, port in enumerate((8000, 8001, 8002)):
            self.docker("service", "create", "-d", "--name", f"web{number}", "-p", f"{port}:80", "nginx")
            wait_for(lambda name=f"web{number}": self.host.engine.tasks(name), 30, f"web{number} runs")
            self.assertIn(self.lab.client.ip, self.answers(port))


class NoDataPlaneTest(Node):
    """The mesh cannot be attached, as where a kernel refuses its programs."""

    @classmethod
    def prepare(cls):
        cls.host.run(f"umount {BPFFS}")

    def test_says_why_until_it_works(self):
        engine, reason = self.host.engine, f"{BPFFS} is not a BPF file system"
        self.docker("service", "create", "-d", "--name", "web", "-p", "8000:80", "nginx")
        wait_for(lambda: engine.get("/info")["Warnings"], 30, "the node says that something is wrong")
        self.assertIn(f"WARNING: the routing mesh does not work on this node: {reason}", self.docker("info"))
        wait_for(lambda: reason in self.docker("service", "ps", "--no-trunc", "web"), 30, "its task says why it waits")
        self.assertFalse(engine.tasks("web"), "nobody would reach it")
        self.assertIn(reason, self.docker("node", "inspect", "-f", "{{.Status.Message}}", "self"))
        self.host.run(f"mount -t bpf bpf {BPFFS}")
        wait_for(lambda: not engine.get("/info")["Warnings"], 120, "the node has found its data plane")
        self.assertIn("Routing Mesh: xdp on eth0", self.docker("info"))
        wait_for(lambda: engine.tasks("web"), 30, "the task runs")
        self.assertIn(self.lab.client.ip, self.answers(8000))
        self.assertNotIn(reason, self.docker("service", "ps", "--no-trunc", "web"))
        wait_for(lambda: reason not in self.docker("node", "inspect", "self"), 30, "others hear of it")
        self.assertEqual(engine.log().count(reason), 1, "it is said once")


class FirewallTest(Node):
    """What tasks open gets out, whatever else filters on the node, and whoever reloads its rules."""
    # The beginning of Debian's /etc/nftables.conf, and an administrator's chain.
    NFTABLES = """
        flush ruleset
        table inet filter {
            chain forward {
                type filter hook forward priority filter; policy drop;
                tcp dport 9 accept
            }
        }
        """
    # As dockerd and ufw leave it, on iptables-nft.
    IPTABLES = """
        iptables -N DOCKER-USER
        iptables -A DOCKER-USER -j RETURN
        iptables -A FORWARD -j DOCKER-USER
        iptables -P FORWARD DROP"""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.docker("service", "create", "-d", "--name", "web", "-p", "8000:80", "nginx")
        wait_for(lambda: cls.host.engine.tasks("web"), 30, "web runs")
        cls.pid = cls.host.engine.tasks("web")[0]["Status"]["ContainerStatus"]["PID"]

    def gets_out(self):
        """One ping from the task's network to a machine outside."""
        return self.host.run(["nsenter", "-t", self.pid, "-n", "ping", "-n", "-q", "-c", 1, "-W", 1,
                              self.lab.client.ip], check=False).returncode == 0

    def wait_out(self, what):
        wait_for(self.gets_out, 20, what)

    def chain(self, *words):
        return self.host.output(["nft", "list", "chain", *words])

    def test_firewalls(self):
        host = self.host
        self.wait_out("the task has a way out")
        host.run(["nft", "-f", "-"], input=self.NFTABLES)
        self.wait_out("it is back after `systemctl restart nftables`, in spite of a policy of drop")
        chain = self.chain("inet", "filter", "forward")
        self.assertLess(chain.index("dport 9"), chain.index("fairlead"), "others' rules come first")
        host.run(self.IPTABLES)
        self.wait_out("it is there beside dockerd's and ufw's policy")
        rules = host.output("iptables -S FORWARD").split("\n")
        self.assertEqual(rules[:2], ["-P FORWARD DROP", "-A FORWARD -j DOCKER-USER"])
        self.assertEqual(len(rules), 4, rules)
        # What iptables saved and loads again is known as ours.
        host.run("iptables-save > /run/rules; iptables-restore < /run/rules")
        host.engine.kill()
        host.run("nft delete table ip fairlead")
        host.engine.start()
        self.wait_out("a daemon that adopts tasks sees to it too")
        self.assertEqual(host.output("iptables -S FORWARD").split("\n"), rules)
        self.assertIn(self.lab.client.ip, self.answers(8000))

    def test_nobody_comes_in_past_the_ports(self):
        address = self.host.output(["nsenter", "-t", self.pid, "-n", "ip", "-4", "-o", "address", "show", "eth0"])
        address = address.split()[3].split("/")[0]
        client = self.lab.client
        local = self.host.output("ip route show root 247.0.0.0/8").split()[0]
        for one in (address, local):
            client.run(["ip", "route", "add", one, "via", self.host.ip])
            self.assertEqual(client.curl(f"http://{one}/", "--connect-timeout", "1", check=False), "")
        self.assertIn("web", self.docker("service", "ls"))
        self.assertTrue(self.host.curl(f"http://{local}/"), "the node itself may")


class LeaveTest(Node):
    def test_no_rules_are_left(self):
        host = self.host
        host.run(["nft", "-f", "-"], input=FirewallTest.NFTABLES)
        before = host.output("nft list ruleset")
        self.docker("service", "create", "-d", "--name", "web", "nginx")
        wait_for(lambda: host.engine.tasks("web"), 30, "web runs")
        wait_for(lambda: host.output("nft list ruleset").count("fairlead") == 3, 20, "tasks are let out")
        self.docker("swarm", "leave", "--force")
        wait_for(lambda: host.output("nft list ruleset") == before, 30, "all is as it was")


class NoNftTest(Node):
    """A node without the package nftables."""

    @classmethod
    def prepare(cls):
        path = cls.host.output("command -v nft")
        cls.host.run(f"touch /run/none; mount --bind /run/none {path}")

    def test_says_what_is_missing(self):
        self.docker("service", "create", "-d", "--name", "web", "nginx")
        wait_for(lambda: "nft is not installed (Debian: nftables)" in self.docker("info"), 30, "it is said by name")


class DockerSocketTest(Node):
    """docker's own socket is the node's while it is nobody else's."""
    PATH = "/var/run/docker.sock"
    # As dockerd: it puts a socket of its own in the old one's place.
    DOCKERD = r"""
import os, socket, sys
path = sys.argv[1]
if os.path.exists(path): os.unlink(path)
server = socket.socket(socket.AF_UNIX); server.bind(path); server.listen(); print("ready", flush=True)
while True:
    client = server.accept()[0]; client.recv(4096)
    client.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 7\r\n\r\ndockerd"); client.close()
"""

    def ask(self, path=PATH):
        """What GET /_ping says there."""
        return self.host.run(["curl", "-s", "-m", 10, "--unix-socket", path, "http://x/_ping"], check=False).stdout

    def dockerd(self):
        child = self.host.popen(["python3", "-c", self.DOCKERD, self.PATH], stdout=subprocess.PIPE, text=True)
        self.assertEqual(child.stdout.readline(), "ready\n")
        return child

    def start(self, *arguments):
        """The daemon again, and its log since."""
        since = self.host.engine.log_path.stat().st_size
        self.host.engine.start(*arguments)
        return self.host.engine.log(since)

    def test_a_task_that_mounts_it(self):
        """Also while another has taken the path: the file that was mounted is still the node's."""
        engine = self.host.engine
        self.assertEqual(self.host.output(f"stat -c '%a %F' {self.PATH}"), "660 socket")
        self.docker("service", "create", "-d", "--name", "proxy", "--mount",
                    f"type=bind,source={self.PATH},target={self.PATH}", "nginx")
        wait_for(lambda: engine.tasks("proxy"), 30, "the task runs")
        pid = engine.tasks("proxy")[0]["Status"]["ContainerStatus"]["PID"]
        inside = f"/proc/{pid}/root{self.PATH}"
        self.assertEqual(self.ask(inside), "OK")
        with self.dockerd() as dockerd:
            wait_for(lambda: "is docker's, or somebody else's" in engine.log(), 30, "it is left alone")
            self.assertEqual((self.ask(), self.ask(inside)), ("dockerd", "OK"))
            dockerd.kill()
        wait_for(lambda: self.ask() == "OK", 30, "what a dead daemon left is taken")
        self.docker("service", "rm", "proxy")

    def test_whose_it_is(self):
        engine, unit = self.host.engine, "/etc/systemd/system/sockets.target.wants/docker.socket"
        wait_for(lambda: self.ask() == "OK", 30, "it is ours")
        engine.stop()
        self.host.run(f"test ! -e {self.PATH}")
        with self.dockerd() as dockerd:
            self.assertIn("is docker's", self.start())
            engine.stop()
            self.assertEqual(self.ask(), "dockerd")
            dockerd.kill()
        self.host.run(f"mkdir -p $(dirname {unit}); ln -s /lib/systemd/system/docker.socket {unit}")
        self.assertIn("is docker's", self.start(), "it is docker's although docker does not run")
        engine.stop()
        self.host.run(f"rm {unit}")
        self.start("--docker-socket", "none")
        self.assertEqual(self.ask(), "", "the file is still the dead daemon's")
        engine.stop()
        self.start("--docker-socket", self.PATH)
        self.assertEqual(self.ask(), "OK")

    def test_a_restart_under_systemd(self):
        """It keeps the socket meanwhile, so that a task which has mounted it is answered by the next daemon."""
        engine, path = self.host.engine, str(self.host.folder / "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(path)
            systemd.settimeout(20)
            engine.stop()
            engine.environment = {"NOTIFY_SOCKET": path}
            engine.start()
            message, (kept,), *_ = socket.recv_fds(systemd, 1000, 1)
            name = message.decode().split("FDNAME=")[1]
            self.docker("service", "create", "-d", "--name", "proxy", "--mount",
                        f"type=bind,source={self.PATH},target={self.PATH}", "nginx")
            wait_for(lambda: engine.tasks("proxy"), 30, "the task runs")
            pid = engine.tasks("proxy")[0]["Status"]["ContainerStatus"]["PID"]
            for end in (engine.stop, engine.kill):
                end()
                engine.environment |= {"LISTEN_FDS": "1", "LISTEN_FDNAMES": name}
                engine.starter = ("bash", "-c", f'LISTEN_PID=$$ exec "$@" 3<&{kept} {kept}<&-', "sh")
                engine.descriptors = (kept,)
                engine.start()
                self.assertEqual((self.ask(f"/proc/{pid}/root{self.PATH}"), self.ask()), ("OK", "OK"))
            engine.environment, engine.starter, engine.descriptors = {}, (), ()
            os.close(kept)
        self.docker("service", "rm", "proxy")


if __name__ == "__main__":
    unittest.main()
