# SPDX-License-Identifier: BSD-2-Clause
"""Three managers without containers, before two servers. Only `fairlead` drives them."""
import json

from failover import FRONT, METRICS, SOURCES, Balancers
from premises import WAIT_S, Premises
from support import wait_for
from lab.announced import announced
from lab.members import START_S
from lab.servers import HTTP, LINES, service
from lab.tools import BUILD, program


class Cluster(Premises):
    hosts, managers, mode = 3, 3, "tc"
    metric, cut_power = staticmethod(Balancers.metric), staticmethod(Balancers.cut_power)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.revive()

    @classmethod
    def start(cls, host):
        host.link()
        host.run("mkdir -p /run/checks")
        host.daemon.start(args=("--metrics-addr", METRICS, "--check-commands", "/run/checks/"))

    @classmethod
    def revive(cls):
        for host in cls.lab.hosts:
            if not host.daemon.running:
                cls.start(host)
        wait_for(lambda: all(host.daemon.is_ready() for host in cls.lab.hosts), START_S, "all nodes are ready")

    @staticmethod
    def wipe(host):
        """What a reboot does to the kernel and the run directory."""
        host.fairlead("detach")
        host.run("cd /run/fairlead; rm -rf checks* names resolved director")

    def setUp(self):
        self.revive()
        self.apply([], "--prune")

    def run_on(self, host, *words, **options):
        return (host or self.node).run([program(BUILD, "fairlead"), *words], check=False, timeout=START_S, **options)

    def apply(self, services, *flags, host=None, refused=False, **keys):
        """Returns all that it prints."""
        done = self.run_on(host, "apply", "-f", "-", *flags, input=json.dumps({"services": services, **keys}))
        self.assertEqual(done.returncode, refused, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def web(self, *servers, name="web", port=8000, **keys):
        return service(name, port, HTTP, servers or (self.one, self.two), **keys)

    def lines(self, *servers, name="lines", **keys):
        """It outlives a node, in a file with floating=SOURCES[:1]."""
        return service(name, LINES, LINES, servers or (self.one, self.two), addresses=[FRONT], announce="arp", sources=SOURCES[:1], **keys)

    def answers(self, port=8000):
        """The servers that each node uses."""
        return [set(self.names(host.ip, 24, port)) for host in self.lab.hosts]

    def export(self, host=None):
        return json.loads((host or self.node).fairlead("export"))

    def holder(self):
        def found():
            holders = [host for host in self.lab.hosts if host.daemon.running and {row["state"] for row in announced(host).values()} == {"holder"}]
            return len(holders) == 1 and holders[0]
        return wait_for(found, START_S, "one node holds the addresses")

    def wait_copied(self, hosts=None):
        def active(host):
            return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if row["service"] == "lines")
        try:
            wait_for(lambda: len({active(host) for host in hosts or self.lab.hosts}) == 1, WAIT_S, "all nodes have all flows")
        except TimeoutError:
            self.fail("".join(host.fairlead("backends") for host in self.lab.hosts))
