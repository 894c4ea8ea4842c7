# SPDX-License-Identifier: BSD-2-Clause
"""One balancer of the site: its machine, its disk, its daemon, and what it says of itself."""
import json
import re
import signal

from lab.announced import announced, filter_macs
from lab.disk import Disk
from lab.members import START_S
from lab.tools import program

METRICS = "127.0.0.1:9323"
ARGUMENTS = ("--metrics-addr", METRICS)
BUFFER_FRAMES = 8192
POLL_IN_BATCHES = "set -e; cd /sys/class/net/eth0; echo 2 > napi_defer_hard_irqs; echo 250000 > gro_flush_timeout"


class Node:
    """daemon: the lab's Daemon or Engine. address: the one by which its peers know it."""

    def __init__(self, host, daemon, plan):
        self.host = host
        self.name = host.name
        self.daemon = daemon
        self.address = plan.node_address(host.ip)
        self.disk = Disk(host)
        self._polls_in_batches = plan.batches
        self._has_rush = plan.rush > 0
        host.use_build(plan.build_of(host.name))
        self._equip()

    def __str__(self):
        return self.name

    def _equip(self):
        filter_macs([self.host])
        self.disk.mount()
        if self._polls_in_batches:
            self.host.run(POLL_IN_BATCHES)
        if self._has_rush:  # a veth's ring has 256 frames, and overflows while another node boots on the same CPU
            self.host.lab.switch.run(f"tc qdisc add dev {self.name} root pfifo limit {BUFFER_FRAMES}")
            self.host.run(f"tc qdisc add dev eth0 root pfifo limit {BUFFER_FRAMES}")

    def stop(self, number):
        self.daemon.kill(number, START_S)

    def power_off(self):
        """The caller has pulled the cable, so that the kernel says goodbye to no peer."""
        self.stop(signal.SIGKILL)
        self.disk.lose_cache()
        self.host.lab.switch.run(["ip", "link", "delete", self.name])
        self.host.lab.power_off(self.host)

    def power_on(self):
        self.host.lab.power_on(self.host)
        self._equip()

    def command(self, *words, **options):
        """Runs `fairlead`, which may fail."""
        return self.host.run([program(self.daemon.build, "fairlead"), *words], check=False, timeout=START_S, **options)

    def role(self, address):
        return announced(self.host).get(address, {}).get("state")

    def _count_true(self, metric):
        metrics = self.host.curl(f"http://{METRICS}/metrics", check=False)
        return len(re.findall(rf"^{metric}\S* 1$", metrics, re.MULTILINE))

    def peers_up(self):
        return self._count_true("fairlead_sync_peer_up")

    def sees_obstacle(self):
        """Does the node say that its connections would not survive it? 9bc188d2 says nothing."""
        return self._count_true("fairlead_failover_obstacle") > 0

    def leads(self):
        return self._count_true("swarm_manager_leader") > 0

    def finds_servers_up(self):
        rows = json.loads(self.command("backends", "--json").stdout or "[]")
        if any(row["state"] == "ejected" for row in rows):
            return False
        return {row["health"]["state"] for row in rows if row["state"] != "removed" and row["health"]} == {"up"}
